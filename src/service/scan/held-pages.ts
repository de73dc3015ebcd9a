/** A page of a scan or listing that has met a held key starts over, so that it keeps no memory for as long as the key is held. */
import { isHeldError } from '../../base/errors.js';
import { isPatient, type Requester } from '../../scheduling/memory/account.js';

/** Each failed read has waited for a request timeout. @throws KvError */
export async function repeatWhileHeld<Page>(requester: Requester, read: () => Promise<Page>): Promise<Page> {
  const presence = requester.account?.presence;
  if (presence === undefined || !isPatient(requester)) return read();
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
