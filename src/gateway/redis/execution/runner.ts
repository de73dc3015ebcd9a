/**
 * A runner takes a command to its keys, and replies through its context:
 *
 * - `pipeline/direct-runner.ts` runs it alone, with the fast path of GET and SET.
 * - `operation-runner.ts` turns it into an operation, usually for a sequence.
 * - `view-runner.ts` runs it synchronously on a transaction's view.
 */

import type { Operation, ResultOf } from '../../../ops/table.ts';
import type { Message } from '../../../service/channels.ts';
import type { Body } from '../../../wire/body.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { type Reply, replyEntry } from '../replies.ts';
import type { Counters } from '../statistics/statistics.ts';
import type { CommandContext, ViewRequest } from './command-context.ts';
import type { KeyWrites } from './key-writes.ts';
import type { ManyValues } from './many-values.ts';

export interface Runner {
  readonly nowMs: number;
  readonly counters: Counters;
  /** Holds the selected database. */
  readonly scope: { database: number };
  readonly view?: CommandContext['view'];
  readonly isInScript?: boolean;
  get(context: CommandContext, r: number): void;
  /** The parameters are positional, so that SET allocates nothing. */
  put(
    context: CommandContext,
    value: Uint8Array | undefined,
    start: number,
    length: number,
    expiryMs: number,
    w: number,
  ): void;
  /** Executes an operation, and either calls `onResult` or fails the command. */
  perform<O extends Operation>(
    context: CommandContext,
    key: Uint8Array,
    operation: O,
    onResult: (result: ResultOf<O>) => void,
  ): void;
  readKeys(context: CommandContext, values: ManyValues, reply: Reply): void;
  /** @param args as for {@link transact}. */
  writeKeys(context: CommandContext, request: KeyWrites, args: RequestArguments | undefined): void;
  /** @param args the command's, valid during the call. Undefined if it has had to wait for its `prepare` step. */
  transact(context: CommandContext, request: ViewRequest<Reply>, args: RequestArguments | undefined): void;
  publish(context: CommandContext, message: Message): void;
}

export function getByOperation(context: CommandContext): void {
  context.execute({ op: 'get' }, (reply, { entry }) => replyEntry(reply, entry));
}

/** A read, or a write that returns the previous value, counts as a hit or a miss. */
export function countLookUp(counters: Counters, { exists, before }: Body): void {
  if (exists !== undefined || before !== undefined) counters.onLookUp(exists === false || before === null);
}
