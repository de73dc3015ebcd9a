/** QUORAL: extensions for quorums, connection modes, replica lookup and node status. */

import { REPLICAS_MAX } from '../../../membership/config/cluster-config.ts';
import { MULTI_KEY_MODES, PIPELINE_MODES } from '../../../options/redis-modes.ts';
import { WRITE } from '../../../service/access/key-access.ts';
import type { Body } from '../../../wire/body.ts';
import type { ReplyValue } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { asReached } from '../../own-address.ts';
import { integerAt, keywordAt } from '../arguments.ts';
import { SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK, type Reply } from '../replies.ts';
import { containerCommand, helpCommand } from './container.ts';
import { QUORAL_TRACKING, QUORAL_TRACKING_HELP } from './quoral-tracking.ts';
import { EXPIRY_SYNTAX, set } from './set.ts';

const QUORUM_ERROR = `ERR a quorum must be an integer from 1 to ${REPLICAS_MAX}, or 0 for the cluster default`;

export const QUORAL_COMMANDS: readonly Command[] = [
  containerCommand({
    name: 'quoral',
    flags: ['readonly'],
    group: 'quoral',
    summary: 'Quoral extensions: quorums, connection modes, replicas and status.',
    since: '1.0.0',
    subcommands: [
      {
        name: 'level',
        syntax: '[r:integer] [w:integer]',
        categories: ['connection'],
        flags: ['fast'],
        summary:
          'Sets or returns the read and write quorums of this connection. 0 selects the cluster default.',
        order: 'alone',
        begin: level,
      },
      {
        name: 'pipeline',
        syntax: `[mode: ${PIPELINE_MODES.join('|').toUpperCase()}]`,
        categories: ['connection'],
        flags: ['fast'],
        summary: 'Sets or returns the ordering mode for pipelined commands on this connection.',
        order: 'alone',
        begin: (context, args) =>
          modeCommand(context, args, PIPELINE_MODES, context.session.pipelineMode, (mode) => {
            context.session.chosenPipelineMode = mode;
          }),
      },
      {
        name: 'multikey',
        syntax: `[mode: ${MULTI_KEY_MODES.join('|').toUpperCase()}]`,
        categories: ['connection'],
        flags: ['fast'],
        summary:
          'Sets or returns whether MSET, DEL and UNLINK on several keys are atomic on this connection.',
        order: 'alone',
        begin: (context, args) =>
          modeCommand(context, args, MULTI_KEY_MODES, modeOfMset(context), (mode) => {
            context.session.multiKeyMode = mode;
          }),
      },
      QUORAL_TRACKING,
      {
        name: 'get',
        syntax: 'key <R r:integer>',
        categories: ['string'],
        flags: ['readonly', 'fast'],
        summary: 'Like GET, with an explicit read quorum.',
        hasOwnQuorum: true,
        begin: getWith,
      },
      {
        name: 'set',
        syntax: `key value [expiration: ${EXPIRY_SYNTAX}] <W w:integer>`,
        categories: ['string'],
        flags: ['write', 'denyoom'],
        keyAccess: WRITE,
        summary: 'Like SET, with an explicit write quorum.',
        hasOwnQuorum: true,
        begin: setWith,
      },
      {
        name: 'owners',
        syntax: 'key',
        order: 'immediate',
        flags: ['readonly'],
        summary: 'Returns the name, address and liveness of each replica of a key.',
        begin: owners,
      },
      {
        name: 'status',
        flags: ['readonly', 'loading', 'stale'],
        summary: 'Returns the status of this node and its view of the cluster.',
        begin: (context) => context.reply(replyMap(context.session.store.monitor().status())),
      },
      helpCommand('quoral', '1.0.0', [
        [
          'LEVEL [<r> <w>]',
          'Set or return the read and write quorums of this connection. 0 selects the cluster default.',
        ],
        ['PIPELINE [FENCED | STRICT]', 'Set or return the pipeline mode of this connection.'],
        [
          'MULTIKEY [INDEPENDENT | ATOMIC]',
          'Set or return whether MSET, DEL and UNLINK are atomic on this connection.',
        ],
        ...QUORAL_TRACKING_HELP,
        ['GET <key> R <n>', 'Like GET, with a read quorum of n.'],
        [
          'SET <key> <value> [EX seconds | PX ms | EXAT time | PXAT ms-time] W <n>',
          'Like SET, with a write quorum of n.',
        ],
        ['OWNERS <key>', 'Return the replicas of a key.'],
        ['STATUS', 'Return the status of this node and its view of the cluster.'],
      ]),
    ],
  }),
];

function level(context: CommandContext, args: RequestArguments): void {
  const { store } = context.session;
  if (args.count === 2) {
    return context.reply((reply) => {
      reply.array(2);
      reply.integer(store.r);
      reply.integer(store.w);
    });
  }
  if (args.count !== 4) return context.fail(SYNTAX_ERROR);
  const [r, w] = [quorumAt(args, 2), quorumAt(args, 3)];
  if (r === undefined || w === undefined) return context.fail(QUORUM_ERROR);
  store.r = r;
  store.w = w;
  context.reply(OK);
}

/** Replies with the current mode, or selects the one that the argument names. */
function modeCommand<Mode extends string>(
  context: CommandContext,
  args: RequestArguments,
  modes: readonly Mode[],
  current: Mode,
  select: (mode: Mode) => void,
): void {
  if (args.count === 2) return context.reply((reply) => reply.text(current));
  const mode = modes.find((each) => each.toUpperCase() === keywordAt(args, 2));
  if (mode === undefined || args.count > 3) return context.fail(SYNTAX_ERROR);
  select(mode);
  context.reply(OK);
}

/** Released programs know only these two modes. */
function modeOfMset({ session }: CommandContext): 'independent' | 'atomic' {
  return session.multiKeyMode === 'atomic' || session.multiKeyMode === 'auto' ? 'atomic' : 'independent';
}

function getWith(context: CommandContext, args: RequestArguments): void {
  if (keywordAt(args, 3) !== 'R') return context.fail(SYNTAX_ERROR);
  const r = quorumAt(args, 4);
  if (r === undefined) return context.fail(QUORUM_ERROR);
  context.get(r);
}

function setWith(context: CommandContext, args: RequestArguments): void {
  if (keywordAt(args, args.count - 2) !== 'W') return context.fail(SYNTAX_ERROR);
  const w = quorumAt(args, args.count - 1);
  if (w === undefined) return context.fail(QUORUM_ERROR);
  set(context, args, 2, args.count - 2, w);
}

function owners(context: CommandContext, args: RequestArguments): void {
  const { session, host } = context;
  const { local } = session.connection;
  context.replyWith(
    session.store
      .owners(args.copy(2), context.callContext())
      .then((view) =>
        replyMap({ ...view, owners: view.owners.map((owner) => asReached(owner, host.name, local)) }),
      ),
  );
}

function replyMap(body: Body): Reply {
  return (reply) => reply.value(body as ReplyValue);
}

function quorumAt(args: RequestArguments, i: number): number | undefined {
  const quorum = integerAt(args, i);
  return quorum !== undefined && quorum >= 0 && quorum <= REPLICAS_MAX ? quorum : undefined;
}
