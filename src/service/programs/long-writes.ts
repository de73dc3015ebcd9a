/**
 * A write to one key that is too long for an atomic operation runs again as a transaction, which may lock the key, run on the worker and
 * become large (`src/docs/large-transactions.md`).
 */
import { copyBytes } from '../../base/bytes.ts';
import { hasReason, KvError } from '../../base/errors.ts';
import { UNKNOWN_VERSION } from '../../ops/key-view.ts';
import { type Operation, parseOperation } from '../../ops/table.ts';
import { hasGivenUp } from '../../replication/atomic/operation.ts';
import { LimitError } from '../../transactions/limits.ts';
import { resultOf } from '../../transactions/request.ts';
import type { Body } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';
import type { CallContext } from '../call-context.ts';
import type { Executed } from '../execution/executor.ts';
import type { ServiceSession } from '../session.ts';
import { programOf } from './encoding.ts';
import { loaderOf } from './host.ts';

export { hasGivenUp };

const OPERATION_PROGRAM = {
  name: 'operation',
  input: s.map({ key: s.bytes, operation: s.opaqueMap }),
  result: s.opaqueMap,
};

export const OPERATION_LOADER = loaderOf(OPERATION_PROGRAM, ({ key, operation }) => {
  // The sender has turned every TTL into an expiry, so parsing needs no time.
  const parsed = parseOperation(operation, 0);
  return (view): Body => view.execute(key, parsed);
});

/** Whether a transaction may succeed where an atomic operation has failed. No transaction lifts the limit on a collection's size. */
export function isTooLong(error: unknown): error is KvError {
  if (!(error instanceof KvError && error.definite && error.code === 'TOO_LARGE')) return false;
  return !hasReason(error, 'collectionTooLarge');
}

/**
 * Executes a write whose caller needs neither its version nor its order among other writes in flight.
 * The key is copied.
 */
export function executeAnyLength(
  store: ServiceSession,
  { key: given, operation }: Pick<LongWrite, 'key' | 'operation'>,
  context: CallContext,
): Promise<Executed> {
  const key = copyBytes(given);
  return store.execute(key, operation, { context, givesUp: 'early' }).catch((error: unknown) => {
    if (!isTooLong(error)) throw error;
    return executeAsTransaction(store, { key, operation, startsOnWorker: hasGivenUp(error) }, context);
  });
}

interface LongWrite {
  /** It must not change. */
  readonly key: Uint8Array;
  readonly operation: Operation;
  readonly startsOnWorker: boolean;
  /** By default, the session's. */
  readonly timeoutMs?: number;
}

/** The caller has authorized the write. @throws KvError */
export async function executeAsTransaction(
  store: ServiceSession,
  { key, operation, startsOnWorker, timeoutMs = store.timeoutMs }: LongWrite,
  context: CallContext,
): Promise<Executed> {
  try {
    const outcome = await store.transact(
      {
        keys: [key],
        program: programOf(store, OPERATION_PROGRAM, () => ({ key, operation }), context.database),
        startsOnWorker,
        timeoutMs,
        run: (view) => view.execute(key, operation),
      },
      context,
    );
    return { result: resultOf(outcome), version: UNKNOWN_VERSION };
  } catch (error) {
    // An atomic operation has no limit on the bytes that it writes.
    if (!(startsOnWorker && error instanceof LimitError)) throw error;
    return store.execute(key, operation, { context, timeoutMs });
  }
}
