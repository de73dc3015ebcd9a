/**
 * What MONITOR shows of a Redis command. Only known, authorized commands get here, and their arguments are hidden unless this file
 * lists them as data. A mistyped command or a new administrative one therefore cannot reveal a password.
 */
import { type MonitoredCommand, WORDS_SHOWN_MAX, type Word } from '../../../wire/resp/monitor-line.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { CommandGroup, KnownCommand } from '../catalog/command.ts';
import { databaseAt } from '../databases.ts';
import type { Session } from '../execution/command-context.ts';

const SHOWN_GROUPS: ReadonlySet<CommandGroup> = new Set<CommandGroup>([
  'generic',
  'string',
  'hyperloglog',
  'hash',
  'set',
  'sorted-set',
  'list',
  'stream',
  'geo',
  'pubsub',
  'transactions',
  'scripting',
]);
const SHOWN_COMMANDS: ReadonlySet<string> = new Set([
  'select',
  'ping',
  'echo',
  'client|setname',
  'memory|usage',
  'quoral|get',
  'quoral|set',
]);

export function showsArguments({ group, fullName }: KnownCommand): boolean {
  return SHOWN_GROUPS.has(group) || SHOWN_COMMANDS.has(fullName);
}

/** Call it once the pipeline has admitted the command. As in Redis, queued commands appear with their EXEC. */
export function feedCommand(session: Session, started: KnownCommand, startedArgs: RequestArguments): void {
  const { host, store, connection, transaction } = session;
  let { database } = store;
  const add = (command: KnownCommand, args: RequestArguments): void => {
    const selected = command.fullName === 'select' ? databaseAt(args, 1) : undefined;
    if (typeof selected === 'number') database = selected;
    host.notify.feed.add(connection.remote, () => describe(command, args, database));
  };
  if (started.fullName === 'exec') for (const { command, args } of transaction.commands) add(command, args);
  add(started, startedArgs);
}

function describe(command: KnownCommand, args: RequestArguments, database: number): MonitoredCommand {
  const isShown = showsArguments(command);
  const length = isShown ? Math.min(args.count, WORDS_SHOWN_MAX) : command.fullName.split('|').length;
  const words: Word[] = [];
  for (let i = 0; i < length; i++) words.push(args.view(i));
  if (isShown) return { database, words, count: args.count };
  return { database, words: args.count > length ? [...words, '(redacted)'] : words };
}
