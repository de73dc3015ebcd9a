/** Connection commands: protocol negotiation, authentication, PING and the like. */
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { CommandFlag } from '../catalog/command.ts';
import { databaseAt } from '../databases.ts';
import { wrongArguments } from '../errors.ts';
import type { Command, CommandContext, Session } from '../execution/command-context.ts';
import { OK } from '../replies.ts';
import { auth, hello } from './login.ts';

const NO_CLUSTER = 'ERR This instance has cluster support disabled';
const FAST_FLAGS: readonly CommandFlag[] = ['noscript', 'loading', 'stale', 'fast'];
const BEFORE_AUTH: readonly CommandFlag[] = [...FAST_FLAGS, 'no_auth', 'allow_busy'];

export const CONNECTION_COMMANDS: readonly Command[] = [
  {
    name: 'ping',
    syntax: '[message]',
    runsInScripts: true,
    flags: ['fast'],
    group: 'connection',
    summary: 'Returns PONG, or the given message.',
    since: '1.0.0',
    begin: ping,
  },
  {
    name: 'echo',
    syntax: 'message',
    runsInScripts: true,
    flags: ['loading', 'stale', 'fast'],
    group: 'connection',
    summary: 'Returns the given message.',
    since: '1.0.0',
    begin: (context, args) => echo(context, args, 1),
  },
  {
    name: 'hello',
    syntax: '[arguments: protover:integer [auth: AUTH username password] [SETNAME clientname]]',
    isForbiddenInMulti: true,
    flags: BEFORE_AUTH,
    group: 'connection',
    summary: 'Selects the protocol version and returns server information.',
    since: '6.0.0',
    order: 'alone',
    begin: hello,
  },
  {
    name: 'auth',
    syntax: '[username] password',
    flags: BEFORE_AUTH,
    group: 'connection',
    summary: 'Logs the connection in as a user, or as the default user.',
    since: '1.0.0',
    order: 'alone',
    begin: auth,
  },
  {
    name: 'select',
    syntax: 'index',
    runsInScripts: true,
    flags: ['loading', 'stale', 'fast'],
    group: 'connection',
    summary: 'Selects the database of the connection, from 0 to 15.',
    since: '1.0.0',
    order: 'alone',
    begin: select,
  },
  {
    name: 'quit',
    arity: -1,
    flags: BEFORE_AUTH,
    group: 'connection',
    summary: 'Closes the connection after all pending replies.',
    since: '1.0.0',
    begin: (context) => {
      context.reply(OK);
      context.session.closeAfterReplies();
    },
  },
  {
    name: 'reset',
    flags: BEFORE_AUTH,
    group: 'connection',
    summary: 'Resets the connection to its initial state, and logs it out.',
    since: '6.2.0',
    order: 'alone',
    begin: (context) => {
      reset(context.session);
      context.setSilent(false);
      context.reply((reply) => reply.status('RESET'));
    },
  },
  replicaMode('readonly', 'Enables reads from Redis Cluster replicas.'),
  replicaMode('readwrite', 'Disables reads from Redis Cluster replicas.'),
];

function replicaMode(name: string, summary: string): Command {
  return {
    name,
    flags: ['loading', 'stale', 'fast'],
    group: 'cluster',
    categories: ['connection'],
    summary: `${summary} Not supported, because every node accepts every command.`,
    since: '3.0.0',
    begin: (context) => context.fail(NO_CLUSTER),
  };
}

function reset(session: Session): void {
  session.store.access.logOut();
  session.store.database = 0;
  session.store.r = 0;
  session.store.w = 0;
  session.chosenPipelineMode = undefined;
  session.multiKeyMode = session.host.multiKeyMode;
  session.protocol = 2;
  session.name = '';
  session.replyMode = 'on';
  session.isNoEvict = false;
  session.isNoTouch = false;
  session.transaction.end();
  session.subscriptions?.clear();
  session.monitor?.close();
  session.tracker?.close();
}

function ping(context: CommandContext, args: RequestArguments): void {
  if (args.count > 2) return context.fail(wrongArguments('ping'));
  if (context.session.subscriptions?.isRestricted === true)
    return context.reply((reply) => reply.value(['pong', args.count === 2 ? args.view(1) : '']));
  if (args.count === 2) return echo(context, args, 1);
  context.reply((reply) => reply.status('PONG'));
}

function echo(context: CommandContext, args: RequestArguments, i: number): void {
  context.reply((reply) => reply.bulk(args.bytes, args.start(i), args.length(i)));
}

function select(context: CommandContext, args: RequestArguments): void {
  const database = databaseAt(args, 1);
  if (typeof database === 'string') return context.fail(database);
  context.session.store.requireDatabase(database);
  context.select(database);
  context.reply(OK);
}
