/** Runs MSET, DEL or UNLINK on several keys as the connection's mode says: as a transaction, or key by key. */

import { storedKey, storedLengthProblem } from '../../../base/databases.ts';
import { hasReason, indefinite, isHeldError, KvError } from '../../../base/errors.ts';
import { allOf } from '../../../base/key-window.ts';
import { VALUE_BYTES_MAX } from '../../../base/limits.ts';
import { OutOfMemory } from '../../../ports/worker.ts';
import type { CallContext } from '../../../service/call-context.ts';
import type { Reply } from '../replies.ts';
import type { Session, ViewRequest } from './command-context.ts';
import { asTransaction, type KeyWrite, type KeyWrites, writeAll, writeKey } from './key-writes.ts';
import { isRefusal } from './refusal.ts';

export interface ManyWrites {
  readonly session: Session;
  readonly call: CallContext;
  /** @param isWhole it is the whole command, which another node or the worker may then run. Only before the first wait. */
  transact(request: ViewRequest<Reply>, isWhole: boolean): Promise<Reply>;
}

export function writeMany(parts: ManyWrites, request: KeyWrites): Promise<Reply> {
  const { multiKeyMode: mode, host, store } = parts.session;
  if (mode === 'atomic') return parts.transact(asTransaction(request), true);
  const isDelete = request.writes[0]!.value === undefined;
  if (isDelete && mode !== 'independent' && host.service.writesToMajority(store))
    return deleteAtomically(parts, request);
  if (!isDelete && mode === 'auto' && host.service.mayWriteAtomically(store))
    return setAtomically(parts, request);
  return writeEach(parts, request);
}

function writeEach({ session, call }: ManyWrites, { writes, replyOf }: KeyWrites): Promise<Reply> {
  return writeAll(writes, (write) => writeKey(session.store, write, call).then(Boolean)).then(replyOf);
}

function deleteAtomically(parts: ManyWrites, request: KeyWrites): Promise<Reply> {
  const { session, transact } = parts;
  return transact({ ...asTransaction(request), isSplittableDelete: true }, true).catch((error: unknown) => {
    // After an indeterminate error, a second delete could remove values that were written after the first. After a wait that
    // was cut short, single deletes would remove only the keys that are not locked.
    if (!isRefusal(session, error) || isHeldError(error)) throw error;
    session.host.service.transactionCounters.splitDeletes++;
    return writeEach(parts, request);
  });
}

/**
 * Unlike DEL, it falls back only where plain writes can all succeed although no transaction can. Without room or a quorum for one key,
 * they would leave the others behind.
 */
function setAtomically(parts: ManyWrites, request: KeyWrites): Promise<Reply> {
  const { session, call, transact } = parts;
  return transact(asTransaction(request), true).catch((error: unknown) => {
    if (!isRefusal(session, error)) throw error;
    if (hasReason(error, 'corruptRecord')) return overwriteCorrupt(parts, request, error);
    const isTooLarge = error.code === 'TOO_LARGE' || error instanceof OutOfMemory;
    if (!isTooLarge || !request.writes.every((write) => isValid(write, call))) throw error;
    session.host.service.transactionCounters.splitSets++;
    return writeEach(parts, request);
  });
}

/**
 * A key that is corrupt on too many replicas cannot be locked, but a plain write replaces it. That write comes last: until then no
 * reader gets the old value, and if the transaction on the other keys fails, nothing is written.
 */
async function overwriteCorrupt(
  parts: ManyWrites,
  { writes, replyOf }: KeyWrites,
  cause: KvError,
): Promise<Reply> {
  const areCorrupt = await allOf(writes, ({ key }) => isCorrupt(parts, key));
  const [corrupt, sound] = [writes.filter((_, i) => areCorrupt[i]), writes.filter((_, i) => !areCorrupt[i])];
  // Otherwise the transaction's own record may be the corrupt one, and each try would fail again.
  if (corrupt.length === 0) throw cause;
  parts.session.host.service.transactionCounters.splitSets++;
  if (sound.length > 0) await parts.transact(asTransaction({ writes: sound, replyOf }), false);
  try {
    await writeEach(parts, { writes: corrupt, replyOf });
  } catch (error) {
    throw error instanceof KvError && sound.length > 0 ? indefinite(error.code, error.message, error) : error;
  }
  return replyOf(writes.length);
}

/** An atomic operation that changes nothing needs no permission to read. */
function isCorrupt({ session, call }: ManyWrites, key: Uint8Array): Promise<boolean> {
  return session.store.transact({ keys: [key], run() {} }, call).then(
    () => false,
    (error: unknown) => hasReason(error, 'corruptRecord'),
  );
}

function isValid({ key, value }: KeyWrite, { database }: CallContext): boolean {
  const { length } = storedKey(database, key);
  return storedLengthProblem(database, length) === undefined && value!.length <= VALUE_BYTES_MAX;
}
