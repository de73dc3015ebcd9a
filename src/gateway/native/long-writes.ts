/**
 * A CHANGE with a command that is too long for an atomic operation. A transaction leaves no receipt, so the node cannot start one for a
 * request that its client may retry. It replies `tooLong`, and the client sends the write again, with `long` in place of an id.
 */
import { hasReason } from '../../base/errors.ts';
import type { Operation } from '../../ops/table.ts';
import type { GiveUp } from '../../scheduling/work-budget.ts';
import type { CallContext } from '../../service/call-context.ts';
import { executeAsTransaction, hasGivenUp, isTooLong } from '../../service/programs/long-writes.ts';
import { authorizeStep, type KeyOperation } from '../../service/programs/transaction-steps.ts';
import type { Body } from '../../wire/body.ts';
import type { NativeCall } from './call.ts';

const FEW_ARGUMENTS_MAX = 16;

/** A write keeps its request id up to the limits if its caller has chosen its timeout, or could split it. */
export function whenToGiveUp({ terms }: CallContext, operation: Operation): GiveUp | undefined {
  const isIndivisible = operation.op === 'changeCollection' && operation.args.length <= FEW_ARGUMENTS_MAX;
  return !terms.counts('long work') && isIndivisible ? 'late' : undefined;
}

/** Whether no attempt of the failed write can take effect, and a transaction may succeed. Its reply must still fit in a frame. */
export function needsTransaction(error: unknown, isRetry: boolean): boolean {
  return isRetry ? hasGivenUp(error) : isTooLong(error) && !hasReason(error, 'replyTooLarge');
}

/** @returns the reply. @throws KvError */
export async function longWrite(
  { store, context }: NativeCall,
  write: KeyOperation,
  budgetMs: number,
): Promise<Body> {
  authorizeStep(store, write);
  // The client extends its default timeout meanwhile.
  const endWait = context.terms.account.presence.beginWait(() => {});
  try {
    const timeoutMs = context.terms.counts('long work') ? budgetMs : 0;
    return (await executeAsTransaction(store, { ...write, startsOnWorker: true, timeoutMs }, context)).result;
  } finally {
    endWait();
  }
}
