/** A page of a scan or listing that has met a held key starts over, so that it keeps no memory for as long as the key is held. */

import { isHeldError } from '../../../base/errors.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';

/** Each failed read has waited for a request timeout. @throws KvError */
export async function repeatWhileHeld<Page>(terms: Payer, read: () => Promise<Page>): Promise<Page> {
  if (terms.counts('held key')) return read();
  const { presence } = terms.account;
  let end: (() => void) | undefined;
  try {
    for (;;) {
      try {
        return await read();
      } catch (error) {
        if (!isHeldError(error) || presence.hasLeft) throw error;
        end ??= presence.beginWait(() => {});
      }
    }
  } finally {
    end?.();
  }
}
