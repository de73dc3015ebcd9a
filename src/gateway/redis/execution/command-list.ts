/** Runs commands one after another on a view: those of an EXEC, or of a pipeline. */

import { equalBytes } from '../../../base/bytes.ts';
import { definite } from '../../../base/errors.ts';
import { currentMeter } from '../../../base/work-meter.ts';
import { SEQUENCE_BYTES_MAX, TOO_MUCH_COPIED } from '../../../ops/sequence.ts';
import { PROGRAM_BYTES_MAX } from '../../../transactions/program.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { ScriptCall } from '../catalog/command.ts';
import type { BufferedReply } from './buffered-exchange.ts';
import type { RunnableCommand, Session } from './command-context.ts';
import { runOnView } from './view-runner.ts';

/** For the requests of a pipelined list, and for its output. It leaves room in a program and its result. */
export const PIPELINED_BYTES_MAX = PROGRAM_BYTES_MAX / 2;

const SHORT_REPLY_BYTES = 16;

/** By the commands of a pipelined list: how many may run before the waiters of their keys must be served. */
const countsMax = new WeakMap<object, number>();

export interface ListedCommand {
  /** If it has a `prepare` step, its `begin` is the result of that. */
  readonly command: RunnableCommand;
  readonly args: RequestArguments;
  readonly database: number;
  /** An error to reply with instead of running the command. */
  readonly refusal?: string | undefined;
  /** The script that it calls, if its `begin` does not say so. */
  readonly script?: ScriptCall | undefined;
  /** In a pipelined list: its place among the commands of an EXEC, which together are one request. */
  readonly inExec?: 'inner' | 'last' | undefined;
  /** The view may keep a value in the buffer of `args` without a copy. */
  readonly lendsArguments?: boolean;
}

export interface CommandList<Commands = readonly ListedCommand[]> {
  readonly commands: Commands;
  /** The commands are separate requests, which their pipeline counts. Each has its own limits, and a run may end after any request. */
  readonly isPipelined: boolean;
}

/** @throws KvError */
export function runList(
  session: Session,
  view: TransactionView,
  { commands, isPipelined }: CommandList<Iterable<ListedCommand>>,
): readonly BufferedReply[] {
  const replies: BufferedReply[] = [];
  const meter = currentMeter()!;
  const stepsMax = meter.steps + session.host.service.work.limits.turnSteps;
  let bytes = 0;
  /** The commands of the requests before the present one. */
  let endedCount = 0;
  let followsMessage = false;
  for (const { command, args, database, refusal, lendsArguments, inExec } of commands) {
    if (view.hasExceededLimit) break;
    view.database = database;
    if (followsMessage) session.runStatistics!.messages.precedesWrites = true;
    const lent = lendsArguments === true ? args.bytes : undefined;
    const options = { refusal, isPipelined: isPipelined && inExec === undefined, lent };
    const reply = runOnView(session, view, command, args, session.protocol, options);
    bytes += reply.bytes.length;
    if (bytes > SEQUENCE_BYTES_MAX) throw definite('TOO_LARGE', TOO_MUCH_COPIED);
    view.keepResult(0);
    view.keep(reply.bytes.length);
    replies.push(isSameShortReply(reply, replies.at(-1)) ? replies.at(-1)! : reply);
    if (!isPipelined || inExec === 'inner') continue;
    if (view.waited?.hasOvertaken === true) {
      countsMax.set(commands, endedCount);
      view.discard();
      break;
    }
    endedCount = replies.length;
    if (endedCount === countsMax.get(commands)) break;
    view.waited?.onNextRequest();
    bytes += session.runStatistics!.messages.renewLimit();
    if (bytes > PIPELINED_BYTES_MAX || meter.steps > stepsMax) break;
    view.allowMoreMissing();
    followsMessage = session.runStatistics!.messages.list.length > 0;
  }
  return replies;
}

/** Most replies of a long list are alike, and each object takes over 200 bytes. */
function isSameShortReply({ bytes, hasFailed }: BufferedReply, other: BufferedReply | undefined): boolean {
  return (
    bytes.length <= SHORT_REPLY_BYTES && hasFailed === other?.hasFailed && equalBytes(bytes, other.bytes)
  );
}
