/**
 * An EXEC that enters the line of a `strict` connection, so that it can share a transaction with its neighbours (`transaction-batches.ts`).
 * It takes its queued commands along, because the connection may open its next MULTI before this one begins.
 */
import { discardedBecause, type EndedTransaction, type Transaction } from '../clients/transaction.ts';
import { execute } from '../commands/exec.ts';
import type { CommandContext, RunnableCommand } from '../execution/command-context.ts';
import { PIPELINED_BYTES_MAX } from '../execution/command-list.ts';
import { PIPELINE_DEPTH_MAX } from './pipeline-rule.ts';

export type Queued = EndedTransaction<CommandContext>;

/** @returns what EXEC would run, unless that is large, or has a command that could not enter the line by itself. */
export function holdableIn(transaction: Transaction<CommandContext>): Queued | undefined {
  if (transaction.count === 0 || transaction.count > PIPELINE_DEPTH_MAX) return undefined;
  const { queued } = transaction;
  const isSmall = queued.input.bytes <= PIPELINED_BYTES_MAX;
  return isSmall && queued.commands.every(({ command }) => command.sharesLine) ? queued : undefined;
}

/** EXEC for these commands. It no longer looks at the connection's transaction. */
export function heldExec(exec: RunnableCommand, queued: Queued): RunnableCommand {
  return {
    ...exec,
    sharesLine: true,
    needsView: true,
    kind: queued.commands.every(({ command }) => command.kind === 'get') ? 'get' : 'atomic',
    begin: (context) => context.replyWith(execute(context, queued)),
    abort: (context, _args, error) => context.fail(discardedBecause(error)),
  };
}

/** Whether it is one atomic operation when it runs alone. */
export function isOnOneKey({ commands }: Queued): boolean {
  return commands.every(({ keys }) => keys.length === 1 && keys[0] === commands[0]!.keys[0]);
}
