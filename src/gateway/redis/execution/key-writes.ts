/** The writes of a command on several keys, either as independent requests or on a transaction's view. */
import { KvError } from '../../../base/errors.ts';
import { forEachKey, PARALLEL } from '../../../base/key-window.ts';
import type { Operation, ResultOf } from '../../../ops/table.ts';
import type { CallContext } from '../../../service/call-context.ts';
import { isUnreadable } from '../../../service/execution/exact-delete.ts';
import type { Executed } from '../../../service/execution/executor.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { Reply } from '../replies.ts';

/** The target of a command's operations: the service or, in a transaction, its key sequence. */
export interface Keys {
  execute<O extends Operation>(
    key: Uint8Array,
    operation: O,
    options?: { context: CallContext },
  ): Promise<Executed<ResultOf<O>>>;
  /** A plain write; `value` undefined deletes the key. */
  write(
    key: Uint8Array,
    value: Uint8Array | undefined,
    expiryMs: number,
    context: CallContext,
  ): Promise<unknown>;
}

export interface KeyWrite {
  readonly key: Uint8Array;
  /** Undefined deletes the key. */
  readonly value: Uint8Array | undefined;
}

export interface KeyWrites {
  readonly writes: readonly KeyWrite[];
  readonly replyOf: (changedCount: number) => Reply;
}

/**
 * Runs `write` for each item. `write` returns whether it changed the key.
 * @param width the maximum number of concurrent writes.
 * @returns the number of keys changed.
 * @throws the first error, marked indeterminate if any key was or may have been changed.
 */
export async function writeAll<T>(
  items: readonly T[],
  write: (item: T) => Promise<boolean>,
  width = PARALLEL,
): Promise<number> {
  if (items.length === 1) return Number(await write(items[0]!));
  const { results, errors } = await forEachKey(items, write, width, false);
  const changed = results.filter((isChanged) => isChanged).length;
  const [first] = errors;
  if (errors.length === 0) return changed;
  if (!(first instanceof KvError)) throw first;
  const indeterminate = errors.filter((error) => !(error instanceof KvError && error.definite)).length;
  const done = `${results.length - errors.length} of ${results.length} keys done`;
  const message = `${first.message} (${done}${indeterminate === 0 ? '' : `, ${indeterminate} unknown`})`;
  throw new KvError(first.code, message, { definite: changed + indeterminate === 0, cause: first });
}

/**
 * A value is a plain write. A deletion is an atomic operation, so that DEL returns an exact count and writes no
 * tombstone for a missing key.
 * @returns the number of keys changed.
 */
export function writeKey(keys: Keys, { key, value }: KeyWrite, context: CallContext): Promise<number> {
  if (value !== undefined) return keys.write(key, value, 0, context).then(() => 1);
  return keys.execute(key, { op: 'delete' }, { context }).then(
    ({ result }) => (result.done ? 1 : 0),
    (error: unknown) => {
      if (!isUnreadable(error)) throw error;
      return keys.write(key, undefined, 0, context).then(() => 1);
    },
  );
}

/** @returns whether the key was changed. */
export function writeKeyOnView(view: TransactionView, { key, value }: KeyWrite): boolean {
  return view.execute(key, writeOperation(value, 0)).done;
}

export function asTransaction({ writes, replyOf }: KeyWrites) {
  return {
    keys: writes.map(({ key }) => key),
    run: (view: TransactionView) => replyOf(writes.filter((write) => writeKeyOnView(view, write)).length),
  };
}

/** A plain write as an operation. `value` must not change afterwards. */
export function writeOperation(value: Uint8Array | undefined, expiryMs: number) {
  if (value === undefined) return { op: 'delete' } as const;
  return { op: 'set', value, expiry: expiryMs || undefined } as const;
}
