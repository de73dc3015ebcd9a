/** Connection commands: protocol negotiation, authentication, PING and the like. */
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import type { Command, CommandFlag } from '../catalog/command.js';
import { databaseAt } from '../databases.js';
import { wrongArguments } from '../errors.js';
import { type CommandContext, OK } from '../execution/command-context.js';
import { auth, hello } from './login.js';

const NO_CLUSTER = 'ERR This instance has cluster support disabled';
const FAST_FLAGS: readonly CommandFlag[] = ['noscript', 'loading', 'stale', 'fast'];
const BEFORE_AUTH: readonly CommandFlag[] = [...FAST_FLAGS, 'no_auth', 'allow_busy'];

export const CONNECTION_COMMANDS: readonly Command[] = [
  {
    name: 'ping',
    arity: -1,
    flags: ['fast'],
    group: 'connection',
    summary: 'Returns PONG, or the given message.',
    since: '1.0.0',
    complexity: 'O(1)',
    arguments: [{ name: 'message', type: 'string', optional: true }],
    order: 'immediate',
    begin: ping,
  },
  {
    name: 'echo',
    arity: 2,
    flags: ['loading', 'stale', 'fast'],
    group: 'connection',
    summary: 'Returns the given message.',
    since: '1.0.0',
    complexity: 'O(1)',
    arguments: [{ name: 'message', type: 'string' }],
    order: 'immediate',
    begin: (context, args) => echo(context, args, 1),
  },
  {
    name: 'hello',
    arity: -1,
    flags: BEFORE_AUTH,
    group: 'connection',
    summary: 'Selects the protocol version and returns server information.',
    since: '6.0.0',
    complexity: 'O(1)',
    arguments: [
      {
        name: 'arguments',
        type: 'block',
        optional: true,
        arguments: [
          { name: 'protover', type: 'integer' },
          {
            name: 'auth',
            type: 'block',
            token: 'AUTH',
            optional: true,
            arguments: [
              { name: 'username', type: 'string' },
              { name: 'password', type: 'string' },
            ],
          },
          { name: 'clientname', type: 'string', token: 'SETNAME', optional: true },
        ],
      },
    ],
    order: 'alone',
    begin: hello,
  },
  {
    name: 'auth',
    arity: -2,
    flags: BEFORE_AUTH,
    group: 'connection',
    summary: 'Logs the connection in as a user, or as the default user.',
    since: '1.0.0',
    complexity: 'O(1)',
    arguments: [
      { name: 'username', type: 'string', optional: true },
      { name: 'password', type: 'string' },
    ],
    order: 'alone',
    begin: auth,
  },
  {
    name: 'select',
    arity: 2,
    flags: ['loading', 'stale', 'fast'],
    group: 'connection',
    summary: 'Selects the database of the connection, from 0 to 15.',
    since: '1.0.0',
    complexity: 'O(1)',
    arguments: [{ name: 'index', type: 'integer' }],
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
    complexity: 'O(1)',
    order: 'immediate',
    begin: (context) => {
      context.reply(OK);
      context.session.closeAfterReplies();
    },
  },
  {
    name: 'reset',
    arity: 1,
    flags: BEFORE_AUTH,
    group: 'connection',
    summary: 'Resets the connection to its initial state, and logs it out.',
    since: '6.2.0',
    complexity: 'O(1)',
    order: 'alone',
    begin: (context) => {
      context.session.reset();
      context.isSilent = false;
      context.reply((reply) => reply.status('RESET'));
    },
  },
  replicaMode('readonly', 'Enables reads from Redis Cluster replicas.'),
  replicaMode('readwrite', 'Disables reads from Redis Cluster replicas.'),
];

function replicaMode(name: string, summary: string): Command {
  return {
    name,
    arity: 1,
    flags: ['loading', 'stale', 'fast'],
    group: 'cluster',
    summary: `${summary} Not supported, because every node accepts every command.`,
    since: '3.0.0',
    complexity: 'O(1)',
    order: 'immediate',
    begin: (context) => context.fail(NO_CLUSTER),
  };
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
