/**
 * The one way to run an operation from outside this folder: on the result of a read, in an atomic batch, or on a
 * transaction's view.
 *
 * An evaluation has no effect; the caller stores `next`. One that lacks a resource, such as work or memory, therefore just
 * throws, and its caller waits and evaluates again (`src/docs/waits.md`).
 */
import type { FoundKey } from './key-view.ts';
import type { Outcome } from './operation-type.ts';
import { encodedBytesMax } from './sequence.ts';
import { applyOperation, type Operation, type ResultOf } from './table.ts';

export interface ResultBudget {
  /** Pays for a result of at most this size. @throws KvError to discard the evaluation. */
  cover(bytes: number): void;
}

/**
 * The parameters are positional, so that a call allocates nothing.
 * @param budget without one, the result is not measured.
 * @throws KvError if the key's value is invalid for the operation, or a budget is exceeded.
 */
export function evaluate<O extends Operation>(
  operation: O,
  found: FoundKey,
  nowMs: number,
  budget?: ResultBudget,
  listsEvents = false,
): Outcome<ResultOf<O>> {
  const outcome = applyOperation(operation, found, nowMs, listsEvents);
  // The results of a sequence are all encoded before the first is freed.
  budget?.cover(encodedBytesMax(outcome.result) * (operation.op === 'sequence' ? 2 : 1));
  return outcome;
}
