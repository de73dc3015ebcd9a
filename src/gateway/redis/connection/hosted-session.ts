/** Stands in for a Redis connection, while this node runs another node's commands as a program, or a native client's script. */

import { definite } from '../../../base/errors.ts';
import type { Connection } from '../../../ports/network.ts';
import type { Caller } from '../../../service/access/principal.ts';
import type { FaultBoundary } from '../../../service/fault-boundary.ts';
import { type Loader, loaderOf, malformedProgram } from '../../../service/programs/host.ts';
import { Flusher } from '../../../wire/outbox.ts';
import { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { takesArguments } from '../catalog/command.ts';
import { Client } from '../clients/client.ts';
import { Transaction } from '../clients/transaction.ts';
import { COMMANDS } from '../commands/all.ts';
import type { CommandContext, RunnableCommand, Session } from '../execution/command-context.ts';
import { type ListedCommand, runList } from '../execution/command-list.ts';
import { isForwardable, LIST_PROGRAM, libraryOf } from '../execution/list-program.ts';
import { MessageOrder } from '../execution/message-order.ts';
import { type RunStatistics, runCounted } from '../execution/run-statistics.ts';
import type { RedisHost } from '../host.ts';

const NO_CONNECTION: Connection = {
  remote: '',
  bufferedBytes: 0,
  write: () => true,
  pause() {},
  resume() {},
  end() {},
  destroy() {},
};

/** The sender has authorized the listed commands. The user's rules decide on their keys, and on the calls of scripts. */
export function listLoader(host: RedisHost): Loader<Caller> {
  const flusher = new Flusher(host.clock);
  return loaderOf(LIST_PROGRAM, async (input, caller: Caller) => {
    if (input.collectionBytesMax !== host.service.collections.bytesMax)
      throw definite('BAD_REQUEST', 'the nodes differ in --max-collection-size');
    const session = new HostedSession(host, flusher, caller);
    session.protocol = input.protocol;
    const commands: ListedCommand[] = [];
    for (const { words, database, refusal, library, inExec } of input.commands) {
      const args = RequestArguments.of(words);
      let command = COMMANDS.resolve(args, 0);
      if (command === undefined || !isForwardable(command) || !takesArguments(command, args.count))
        throw malformedProgram();
      if (command.prepare !== undefined && refusal === undefined)
        command = await prepared(session, command, args, library);
      commands.push({ command, args, database, refusal, inExec });
    }
    const list = { commands, isPipelined: input.isPipelined };
    return (view) => {
      // Scripts may guess. If wrong guesses exceed a limit, the sender runs the transaction again.
      view.onGuess = () => {};
      const counted = runCounted(session, () => runList(session, view, list));
      caller.forwarded!.messages = counted.statistics.messages.list;
      caller.forwarded!.precedesWrites = counted.statistics.messages.precedesWrites;
      return counted;
    };
  });
}

/** The step has succeeded on the sender, so a failure here, such as NOSCRIPT, is not the command's reply. */
async function prepared(
  session: Session,
  command: RunnableCommand,
  args: RequestArguments,
  library: string | undefined,
): Promise<RunnableCommand> {
  const begin = await command.prepare!({ session }, args);
  if (begin.errorText !== undefined) throw definite('BAD_REQUEST', begin.errorText);
  if (libraryOf(begin.script) !== library)
    throw definite('BAD_REQUEST', 'the nodes differ in a function library');
  return { ...command, begin };
}

export class HostedSession extends Client implements Session {
  readonly host: RedisHost;
  readonly id = 0;
  readonly pendingBytes = 0;
  readonly unreadBytes = 0;
  readonly commands = COMMANDS;
  readonly transaction = new Transaction<CommandContext>();
  readonly messageOrder = new MessageOrder();
  readonly pipelineMode = 'strict';
  readonly multiKeyMode = 'atomic';
  runStatistics: RunStatistics | undefined;

  constructor(host: RedisHost, flusher: Flusher, caller: Caller, faults?: FaultBoundary) {
    super(NO_CONNECTION, flusher, host, caller, faults);
    this.host = host;
  }

  closeAfterReplies(): void {}

  kill(): void {}
}
