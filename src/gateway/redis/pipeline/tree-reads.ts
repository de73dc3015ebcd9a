/**
 * Answers the commands that share the root of a paged collection. One of them may have to read the key again, and no later
 * one may then have seen the older state. So they are answered in order, while their pages load together.
 */
import { copyBytes } from '../../../base/bytes.js';
import { OperationRead } from '../../../service/operation-read.js';
import type { Responder } from '../../../service/session.js';
import { holdsRoot } from '../../../version/record.js';

/** @returns the same as {@link OperationRead.offer}, for any responder and record. The record must not change. */
export function offerRecord(responder: Responder, record: Uint8Array): Promise<boolean> | undefined {
  if (readsTree(responder, record)) return responder.offer(record);
  responder.onRead(0, record, 0, record.length);
  return undefined;
}

export function runAhead(responder: Responder, record: Uint8Array): void {
  if (readsTree(responder, record)) responder.runAhead(record);
}

/** @param found copied. @returns the responders that need a newer record. */
export async function answerInOrder(
  responders: readonly Responder[],
  found: Uint8Array,
): Promise<Responder[]> {
  const record = copyBytes(found);
  let hasWaited = false;
  for (const [i, responder] of responders.entries()) {
    const answered = offerRecord(responder, record);
    if (answered === undefined) continue;
    if (!hasWaited) for (const later of responders.slice(i + 1)) runAhead(later, record);
    hasWaited = true;
    if (!(await answered)) return responders.slice(i);
  }
  return [];
}

function readsTree(responder: Responder, record: Uint8Array): responder is OperationRead {
  return record.length > 0 && holdsRoot(record) && responder instanceof OperationRead;
}
