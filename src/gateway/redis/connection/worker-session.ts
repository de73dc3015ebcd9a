/** Stands in for a Redis connection and its node, while the worker runs commands (`execution/worker-programs.ts`). */
import type { LuaEngine } from '../../../scripting/lua-engine.ts';
import type { Script } from '../../../scripting/script.ts';
import { type Loader, loaderOf } from '../../../service/programs/host.ts';
import type { WorkerService } from '../../../service/programs/worker-host.ts';
import { COMMANDS } from '../commands/all.ts';
import { preparedScript } from '../commands/scripts.ts';
import { ReplyError } from '../errors.ts';
import type { Session } from '../execution/command-context.ts';
import { type ListedCommand, runList } from '../execution/command-list.ts';
import { runCounted } from '../execution/run-statistics.ts';
import { limitedReply, scriptRequest } from '../execution/script-request.ts';
import { LONG_LIST_PROGRAM, LONG_SCRIPT_PROGRAM, unpacked } from '../execution/worker-programs.ts';
import { bytesOfReply } from '../replies.ts';

type Part<T> = { readonly [Name in keyof T]?: T[Name] | Part<T[Name]> };

export function workerLoaders(engine: LuaEngine): Loader<WorkerService>[] {
  return [listLoader(engine), scriptLoader(engine)];
}

function listLoader(engine: LuaEngine): Loader<WorkerService> {
  return loaderOf(LONG_LIST_PROGRAM, (input, service: WorkerService) => {
    const session = sessionOf(service, engine, input.protocol);
    const scripts = input.sources.map((source) => scriptOf(engine, source));
    return (view) => {
      const commands = commandsOf(session, scripts, unpacked(input, service.lent));
      return runCounted(session, () => runList(session, view, { commands, isPipelined: input.isPipelined }));
    };
  });
}

function* commandsOf(
  session: Session,
  scripts: readonly Script[],
  list: ReturnType<typeof unpacked>,
): Iterable<ListedCommand> {
  for (const { args, script, database, refusal } of list) {
    let command = COMMANDS.resolve(args, 0)!;
    if (script !== undefined) {
      const called = { ...scripts[script.sourceIndex]!, functionName: script.functionName };
      command = { ...command, begin: preparedScript(session, called, script) };
    }
    yield { command, args, database, refusal, lendsArguments: true };
  }
}

function scriptLoader(engine: LuaEngine): Loader<WorkerService> {
  return loaderOf(LONG_SCRIPT_PROGRAM, ({ script, protocol, replyBytesMax }, service: WorkerService) => {
    const session = sessionOf(service, engine, protocol);
    const called = { ...scriptOf(engine, script.source), functionName: script.functionName };
    const { run } = scriptRequest(session, called, script);
    return (view) =>
      runCounted(session, () => {
        const savepoint = view.savepoint();
        try {
          let reply = run(view);
          if (replyBytesMax !== undefined) reply = limitedReply(reply, view, protocol, replyBytesMax);
          const { errorText } = reply;
          return errorText === undefined ? { bytes: bytesOfReply(reply, protocol) } : { errorText };
        } catch (error) {
          if (!(error instanceof ReplyError)) throw error;
          view.rollBack(savepoint);
          return { stopped: error.message };
        }
      });
  });
}

/** The node has checked its flags, and has compiled it once. */
function scriptOf(engine: LuaEngine, source: Uint8Array): Script {
  return { sha: engine.shaOf(source), source, flags: undefined };
}

/** It has only what commands use on a view. `test/transactions/long/commands.long.test.ts` runs them all. */
function sessionOf(service: WorkerService, engine: LuaEngine, protocol: 2 | 3): Session {
  const { origin, access, checks, collections, pubsub, random, settings } = service;
  const requireDatabase = (database: number): void => {
    const problem = checks.databaseProblem(database);
    if (problem !== undefined) throw problem;
  };
  const session: Part<Session> = {
    protocol,
    commands: COMMANDS,
    store: { origin, access, requireDatabase, r: 0, w: 0 },
    host: {
      random,
      clock: { doubtMs: settings.doubtMs },
      scripts: { engine },
      notify: { pubsub },
      service: {
        copiesPerTransaction: settings.copiesPerTransaction,
        collections,
        work: { limits: settings.workLimits },
        memory: { ledger: { requestBytesMax: settings.requestBytesMax } },
      },
    },
  };
  return session as Session;
}
