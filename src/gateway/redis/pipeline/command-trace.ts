/** Traces a script, an EXEC or a command on several keys when it starts, because its arguments are gone by the time of its reply. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { parseDatabase } from '../../../base/databases.ts';
import { RequestTrace } from '../../../features/load/request-trace.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { firstKeyIndex, lastKeyIndex } from '../catalog/command.ts';
import type { RunnableCommand, Session } from '../execution/command-context.ts';

const SCRIPT_NAME_BYTES_MAX = 128;
/** The keys of an EXEC come from this many of its first commands. */
const TRACED_COMMANDS_MAX = 1024;

export function traceCommand(
  session: Session,
  command: RunnableCommand,
  args: RequestArguments,
): RequestTrace {
  if (command.fullName === 'exec') return traceExec(session);
  const trace = new RequestTrace(command.fullName, command.kind);
  const { keys } = command;
  if (keys === undefined) return trace;
  if (isScriptCall(command)) trace.script = scriptOf(session, command, args);
  const first = firstKeyIndex(keys, args);
  const count = Math.floor((lastKeyIndex(keys, args) - first) / keys.step) + 1;
  return trace.setKeys(session.store.database, count, (i) => {
    const at = first + i * keys.step;
    return at === keys.countAt ? undefined : args.view(at);
  });
}

/** It has the first key of each queued command, up to a SELECT that follows a key. */
function traceExec(session: Session): RequestTrace {
  const { commands } = session.transaction;
  const writes = commands.some(({ command: { kind } }) => kind !== 'get' && kind !== 'other');
  const reads = writes || commands.some(({ command }) => command.kind === 'get');
  const trace = new RequestTrace('exec', writes ? 'atomic' : reads ? 'get' : 'other');
  const names: string[] = [];
  let { database } = session.store;
  for (const { command, args, keys } of commands.slice(0, TRACED_COMMANDS_MAX)) {
    if (command.fullName === 'select') {
      if (names.length > 0) break;
      database = parseDatabase(args.text(1)) ?? database;
    }
    if (isScriptCall(command)) trace.script ??= scriptOf(session, command, args);
    if (keys.length > 0) names.push(keys[0]!);
  }
  // A key counts once, however many commands use it.
  const distinct = [...new Set(names)];
  return trace.setKeys(database, distinct.length, (i) => latin1Bytes(distinct[i]!));
}

function isScriptCall({ group, keys }: RunnableCommand): boolean {
  return group === 'scripting' && keys !== undefined;
}

function scriptOf({ host }: Session, { name }: RunnableCommand, args: RequestArguments): string | undefined {
  if (name === 'eval' || name === 'eval_ro') return host.scripts.shaOf(args.view(1));
  const given = latin1(args.bytes, args.start(1), Math.min(args.length(1), SCRIPT_NAME_BYTES_MAX));
  return name.startsWith('fcall') ? given : given.toLowerCase();
}
