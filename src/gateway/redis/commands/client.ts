/** CLIENT: names, lists, unblocks and closes connections. */
import { ResultMemory } from '../../../scheduling/result-memory.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt, keywordAt, userNameAt } from '../arguments.ts';
import type { CommandFlag } from '../catalog/command.ts';
import type { Client } from '../clients/client.ts';
import {
  type ClientContext,
  type ClientType,
  clientLine,
  clientTypeOf,
  type KillFilter,
  type ListFilter,
  matchesFilter,
  typeOfClient,
} from '../clients/client-list.ts';
import { CLIENT_NAME_ERROR, fieldTextError, isFieldText } from '../clients/client-text.ts';
import { NOT_AN_INTEGER, ReplyError, SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK, type Reply } from '../replies.ts';
import { TRACKING_HELP, TRACKING_SUBCOMMANDS } from './client-tracking.ts';
import { containerCommand, helpCommand } from './container.ts';

const PLAIN: readonly CommandFlag[] = ['noscript', 'loading', 'stale'];
const ADMIN: readonly CommandFlag[] = ['admin', ...PLAIN];
const CLIENT_TYPE = '[client-type: TYPE NORMAL|MASTER|REPLICA|PUBSUB]';
const KILL_FILTERS =
  `[ID client-id:integer] | ${CLIENT_TYPE} | [USER username] | ` +
  '[ADDR addr] | [LADDR laddr] | [SKIPME skipme] | [MAXAGE maxage:integer]';

export const CLIENT_COMMANDS: readonly Command[] = [
  containerCommand({
    name: 'client',
    group: 'connection',
    summary: 'Manages client connections.',
    since: '2.4.0',
    shared: { flags: PLAIN },
    subcommands: [
      {
        name: 'id',
        summary: 'Returns the id of this connection, which is unique in the cluster.',
        since: '5.0.0',
        begin: (context) => context.reply((reply) => reply.integer(context.session.id)),
      },
      {
        name: 'getname',
        summary: 'Returns the name of this connection.',
        since: '2.6.9',
        begin: (context) =>
          context.reply((reply) =>
            context.session.name === '' ? reply.nil() : reply.text(context.session.name),
          ),
      },
      {
        name: 'setname',
        syntax: 'connection-name',
        summary: 'Sets the connection name shown by CLIENT LIST and the slow log.',
        since: '2.6.9',
        begin: setName,
      },
      {
        name: 'setinfo',
        syntax: '<attr: LIB-NAME libname | LIB-VER libver>',
        summary: 'Sets the client library name or version of this connection.',
        since: '7.2.0',
        begin: setInfo,
      },
      {
        name: 'info',
        summary: 'Returns the CLIENT LIST entry of this connection.',
        since: '6.2.0',
        begin: (context) => {
          const line = clientLine(context.session, clientContextOf(context));
          context.reply((reply) => reply.verbatim(line));
        },
      },
      {
        name: 'list',
        syntax: `${CLIENT_TYPE} [ID client-id:integer ...]`,
        flags: ADMIN,
        summary: 'Lists the Redis clients of all nodes.',
        complexity: 'O(N) where N is the number of connections',
        begin: list,
      },
      {
        name: 'kill',
        syntax: `<filter: old-format | <new-format: ${KILL_FILTERS} ...>>`,
        flags: ADMIN,
        summary: 'Closes connections on all nodes, by address or by filter.',
        complexity: 'O(N) where N is the number of connections',
        begin: kill,
      },
      {
        name: 'unblock',
        syntax: 'client-id:integer [timeout-error: TIMEOUT|ERROR]',
        flags: ADMIN,
        summary: 'Ends the wait of a connection, as if it had timed out or with an error.',
        since: '5.0.0',
        begin: unblock,
      },
      {
        name: 'reply',
        syntax: '<on-off-skip: ON|OFF|SKIP>',
        isForbiddenInMulti: true,
        summary: 'Turns replies on or off, or skips the next reply.',
        since: '3.2.0',
        begin: replyMode,
      },
      {
        name: 'no-evict',
        syntax: '<enabled: ON|OFF>',
        flags: ADMIN,
        summary: 'Only sets a flag in CLIENT LIST: Quoral does not evict clients.',
        since: '7.0.0',
        begin: (context, args) => onOff(context, args, (session, isOn) => (session.isNoEvict = isOn)),
      },
      {
        name: 'no-touch',
        syntax: '<enabled: ON|OFF>',
        summary: 'Only sets a flag in CLIENT LIST: Quoral does not track key access times.',
        since: '7.2.0',
        begin: (context, args) => onOff(context, args, (session, isOn) => (session.isNoTouch = isOn)),
      },
      ...TRACKING_SUBCOMMANDS,
      helpCommand('client', '5.0.0', [
        ['ID', 'Return the id of this connection.'],
        ['GETNAME', 'Return the name of this connection.'],
        ['SETNAME <name>', 'Set the name of this connection.'],
        ['SETINFO (LIB-NAME|LIB-VER) <value>', 'Set the client library name or version.'],
        ['INFO', 'Return the CLIENT LIST entry of this connection.'],
        ['LIST [TYPE <type>] [ID <id> [<id> ...]]', 'List the connected Redis clients.'],
        ['KILL <address>', 'Close the connection from an address.'],
        [
          'KILL <filter> <value> [<filter> <value> ...]',
          'Close matching connections. Filters: ID, TYPE, ADDR, LADDR, USER, MAXAGE, SKIPME (default: yes).',
        ],
        ['UNBLOCK <id> [TIMEOUT|ERROR]', 'End the wait of a blocking command.'],
        ['REPLY (ON|OFF|SKIP)', 'Turn replies on or off, or skip the next reply.'],
        ['NO-EVICT (ON|OFF)', 'Set a flag in CLIENT LIST. It has no other effect.'],
        ['NO-TOUCH (ON|OFF)', 'Set a flag in CLIENT LIST. It has no other effect.'],
        ...TRACKING_HELP,
      ]),
    ],
  }),
];

function clientContextOf({ host }: CommandContext): ClientContext {
  return { nowMs: host.clock.monotonicMs(), localAddress: host.address() };
}

function setName(context: CommandContext, args: RequestArguments): void {
  const name = args.text(2);
  if (!isFieldText(name)) return context.fail(CLIENT_NAME_ERROR);
  context.session.name = name;
  context.reply(OK);
}

function setInfo(context: CommandContext, args: RequestArguments): void {
  const option = keywordAt(args, 2);
  if (option !== 'LIB-NAME' && option !== 'LIB-VER') {
    return context.fail(`ERR Unrecognized option '${args.text(2)}'`);
  }
  const value = args.text(3);
  if (!isFieldText(value)) return context.fail(fieldTextError(option.toLowerCase()));
  if (option === 'LIB-NAME') context.session.libraryName = value;
  else context.session.libraryVersion = value;
  context.reply(OK);
}

function list(context: CommandContext, args: RequestArguments): void {
  const filter = listFilter(args);
  if (typeof filter === 'string') return context.fail(filter);
  const { clients, clusterClients } = context.host;
  const replyOf =
    (lines: string): Reply =>
    (reply) =>
      reply.verbatim(lines);
  if (clients.isClusterWide)
    return context.replyWith(
      clusterClients.list(filter, new ResultMemory(context.callContext().terms)).then(replyOf),
    );
  const { type, ids } = filter;
  const sessions =
    ids?.flatMap((id) => clients.find(id) ?? []) ??
    clients.all().filter((session) => type === undefined || typeOfClient(session) === type);
  const clientContext = clientContextOf(context);
  context.reply(replyOf(sessions.map((session) => clientLine(session, clientContext)).join('')));
}

/** Returns the filter, or an error text. */
function listFilter(args: RequestArguments): ListFilter | string {
  if (args.count === 2) return {};
  const filter = keywordAt(args, 2);
  if (filter === 'TYPE' && args.count === 4) {
    const type = clientTypeOf(args.text(3));
    return type === undefined ? unknownType(args.text(3)) : { type };
  }
  if (filter !== 'ID' || args.count === 3) return SYNTAX_ERROR;
  const ids: number[] = [];
  for (let i = 3; i < args.count; i++) {
    const id = integerAt(args, i);
    if (id === undefined) return 'ERR Invalid client ID';
    ids.push(id);
  }
  return { ids };
}

function mayBeOnPeer({ host }: CommandContext, id: number): boolean {
  return host.clients.isClusterWide && host.clients.find(id) === undefined;
}

function countReply(count: number): Reply {
  return (reply) => reply.integer(count);
}

function unknownType(keyword: string): string {
  return `ERR Unknown client type '${keyword}'`;
}

function kill(context: CommandContext, args: RequestArguments): void {
  const isOldForm = args.count === 3;
  const filter: KillFilter | string = isOldForm ? { address: args.text(2), skipMe: false } : killFilter(args);
  if (typeof filter === 'string') return context.fail(filter);
  const { session: me, host } = context;
  const clientContext = clientContextOf(context);
  const sessions = host.clients.all().filter((session) => matchesFilter(session, filter, me, clientContext));
  for (const session of sessions) if (session !== me) session.kill();
  // An id, or an address in the old form, selects at most one client.
  const isFound =
    filter.id === undefined ? isOldForm && sessions.length > 0 : !mayBeOnPeer(context, filter.id);
  const asksPeers = host.clients.isClusterWide && !isFound;
  const replyOf = async (): Promise<Reply> => {
    let count = sessions.length;
    try {
      if (asksPeers) count += await host.clusterClients.kill(filter);
    } catch (error) {
      // The silent node may still close connections.
      context.audit();
      throw error;
    }
    if (count > 0) context.audit({ connections: count });
    if (count === 0 && isOldForm) throw new ReplyError('ERR No such client');
    if (count === 0 && filter.user !== undefined) await requireUser(context, filter.user);
    return isOldForm ? OK : countReply(count);
  };
  context.replyWith(replyOf());
  // A client that kills its own connection still receives the reply.
  if (sessions.includes(me)) me.closeAfterReplies();
}

/** The users are loaded only if nothing matched, so that closing connections needs no quorum. */
async function requireUser({ session }: CommandContext, name: string): Promise<void> {
  const users = await session.store.users().list();
  if (!users.some((user) => user.name === name)) throw new ReplyError(`ERR No such user '${name}'`);
}

/** Parses the `<filter> <value>` form. Returns the filter, or an error text. */
function killFilter(args: RequestArguments): KillFilter | string {
  const filter: {
    id?: number;
    type?: ClientType;
    address?: string;
    localAddress?: string;
    user?: string;
    ageMinSeconds?: number;
    skipMe: boolean;
  } = { skipMe: true };
  for (let i = 2; i < args.count; i += 2) {
    if (i + 1 === args.count) return SYNTAX_ERROR;
    const value = args.text(i + 1);
    switch (keywordAt(args, i)) {
      case 'ID': {
        const id = integerAt(args, i + 1);
        if (id === undefined || id < 1) return 'ERR client-id should be greater than 0';
        filter.id = id;
        break;
      }
      case 'TYPE': {
        const type = clientTypeOf(value);
        if (type === undefined) return unknownType(value);
        filter.type = type;
        break;
      }
      case 'ADDR':
        filter.address = value;
        break;
      case 'LADDR':
        filter.localAddress = value;
        break;
      case 'USER':
        filter.user = userNameAt(args, i + 1);
        break;
      case 'MAXAGE': {
        const seconds = integerAt(args, i + 1);
        if (seconds === undefined || seconds < 1) return 'ERR maxage is not an integer or out of range';
        filter.ageMinSeconds = seconds;
        break;
      }
      case 'SKIPME': {
        const keyword = value.toLowerCase();
        if (keyword !== 'yes' && keyword !== 'no') return SYNTAX_ERROR;
        filter.skipMe = keyword === 'yes';
        break;
      }
      default:
        return SYNTAX_ERROR;
    }
  }
  return filter;
}

function unblock(context: CommandContext, args: RequestArguments): void {
  if (args.count > 4)
    return context.fail(
      `ERR unknown subcommand or wrong number of arguments for '${args.text(1)}'. Try CLIENT HELP.`,
    );
  const mode = args.count === 3 ? 'timeout' : args.text(3).toLowerCase();
  if (mode !== 'timeout' && mode !== 'error')
    return context.fail('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
  const id = integerAt(args, 2);
  if (id === undefined) return context.fail(NOT_AN_INTEGER);
  if (mayBeOnPeer(context, id))
    return context.replyWith(context.host.clusterClients.unblock(id, mode).then(countReply));
  const waiting = context.host.clients.find(id)?.waiting;
  waiting?.unblock(mode);
  context.reply((reply) => reply.integer(waiting === undefined ? 0 : 1));
}

function replyMode(context: CommandContext, args: RequestArguments): void {
  const { session } = context;
  const mode = keywordAt(args, 2);
  if (mode !== 'ON' && mode !== 'OFF' && mode !== 'SKIP') return context.fail(SYNTAX_ERROR);
  // SKIP has no effect while replies are off.
  if (mode === 'ON') session.replyMode = 'on';
  else if (mode === 'OFF' || session.replyMode === 'off') session.replyMode = 'off';
  else session.replyMode = 'skip';
  context.setSilent(mode !== 'ON');
  context.reply(OK);
}

function onOff(
  context: CommandContext,
  args: RequestArguments,
  set: (session: Client, isOn: boolean) => void,
): void {
  const keyword = keywordAt(args, 2);
  if (keyword !== 'ON' && keyword !== 'OFF') return context.fail(SYNTAX_ERROR);
  set(context.session, keyword === 'ON');
  context.reply(OK);
}
