/** The pub/sub commands. The sharded forms behave like the others, in a namespace of their own. */
import { latin1Bytes } from '../../../base/bytes.ts';
import { Glob } from '../../../base/glob.ts';
import { type ChannelKind, requireNameLength, type TopicKind } from '../../../service/channels.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { type Confirmation, Subscriptions } from '../clients/subscriptions.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { containerCommand, helpCommand } from './container.ts';

const FLAGS = ['pubsub', 'loading', 'stale'] as const;
const PER_NAME = 'O(N) where N is the number of channels or patterns';

interface Form {
  readonly prefix: string;
  readonly noun: string;
  readonly argument: string;
  readonly since: string;
}

const FORMS: Readonly<Record<TopicKind, Form>> = {
  channel: { prefix: '', noun: 'channels', argument: 'channel', since: '2.0.0' },
  pattern: { prefix: 'p', noun: 'channel patterns', argument: 'pattern', since: '2.0.0' },
  shard: { prefix: 's', noun: 'shard channels', argument: 'shardchannel', since: '7.0.0' },
};

export const PUBSUB_COMMANDS: readonly Command[] = [
  publishCommand('channel'),
  ...subscriptionCommands('channel'),
  ...subscriptionCommands('pattern'),
  publishCommand('shard'),
  ...subscriptionCommands('shard'),
  containerCommand({
    name: 'pubsub',
    group: 'pubsub',
    summary: 'Describes the subscriptions in the cluster.',
    since: '2.8.0',
    subcommands: [
      ...channelQueries('channel', '', '2.8.0'),
      query({
        name: 'numpat',
        summary: 'Returns the number of distinct patterns that have a subscriber in the cluster.',
        since: '2.8.0',
        begin: countPatterns,
      }),
      ...channelQueries('shard', 'shard', '7.0.0'),
      helpCommand('pubsub', '6.2.0', [
        [
          'CHANNELS [<pattern>]',
          'Return the channels that have a subscriber and match the pattern (default: *).',
        ],
        ['NUMSUB [<channel> ...]', "Return each channel's number of subscribers, without those of patterns."],
        ['NUMPAT', 'Return the number of distinct patterns that have a subscriber.'],
        ['SHARDCHANNELS [<pattern>]', 'Like CHANNELS, for shard channels.'],
        ['SHARDNUMSUB [<shardchannel> ...]', 'Like NUMSUB, for shard channels.'],
      ]),
    ],
  }),
];

function publishCommand(kind: ChannelKind): Command {
  const { prefix, argument, since } = FORMS[kind];
  return {
    name: `${prefix}publish`,
    syntax: `${argument} message`,
    flags: [...FLAGS, 'fast'],
    topics: { kind, last: 1 },
    group: 'pubsub',
    summary: `Sends a message to a ${kind === 'shard' ? 'shard ' : ''}channel's subscribers on all nodes, and returns their number.`,
    since,
    complexity: 'O(N+M) where N is the number of receivers and M the number of patterns',
    order: 'publish',
    runsInScripts: true,
    begin(context, args) {
      context.host.notify.pubsub.requirePublishable(kind, args.length(1), args.length(2));
      context.publish({ kind, channel: args.text(1), payload: args.copy(2) });
    },
  };
}

function subscriptionCommands(kind: TopicKind): Command[] {
  const { prefix, noun, argument, since } = FORMS[kind];
  const common = {
    flags: ['pubsub', 'noscript', 'loading', 'stale'],
    group: 'pubsub',
    since,
    complexity: PER_NAME,
    order: 'alone',
  } as const;
  return [
    {
      ...common,
      name: `${prefix}subscribe`,
      syntax: `<${argument} ...>`,
      topics: { kind, last: -1 },
      summary: `Subscribes to ${noun}.`,
      begin: (context, args) => subscribe(context, kind, namesIn(args, kind, 1)),
    },
    {
      ...common,
      name: `${prefix}unsubscribe`,
      syntax: `[${argument} ...]`,
      summary: `Unsubscribes from the given ${noun}, or from all.`,
      begin: (context, args) => unsubscribe(context, kind, namesIn(args, kind, 1)),
    },
  ];
}

/** @throws KvError if a name is too long. */
function namesIn(args: RequestArguments, kind: TopicKind, first: number): string[] {
  return Array.from({ length: args.count - first }, (_, i) => {
    requireNameLength(kind, args.length(first + i));
    return args.text(first + i);
  });
}

function subscriptionsOf({ session }: CommandContext): Subscriptions {
  session.subscriptions ??= new Subscriptions(session);
  return session.subscriptions;
}

function subscribe(context: CommandContext, kind: TopicKind, names: readonly string[]): void {
  const subscriptions = subscriptionsOf(context);
  // The held messages are part of the reply, because its end starts the next command.
  subscriptions.add(kind, names, (confirmations) =>
    confirm(context, confirmations, () => subscriptions.release()),
  );
}

function unsubscribe(context: CommandContext, kind: TopicKind, names: readonly string[]): void {
  subscriptionsOf(context)
    .remove(kind, names)
    .then((confirmations) => confirm(context, confirmations))
    .catch(context.session.faults.onFault);
}

/** Confirmations are push messages, which CLIENT REPLY does not suppress. */
function confirm(context: CommandContext, confirmations: readonly Confirmation[], after?: () => void): void {
  context.setSilent(false);
  context.reply((reply) => {
    for (const [name, count] of confirmations) {
      reply.push(3);
      reply.latin1(context.command.name);
      if (name === undefined) reply.nil();
      else reply.latin1(name);
      reply.integer(count);
    }
    after?.();
  });
}

function query(parts: Pick<Command, 'name' | 'summary' | 'since' | 'begin' | 'syntax'>): Command {
  return {
    flags: FLAGS,
    group: 'pubsub',
    complexity: PER_NAME,
    ...parts,
    begin(context, args) {
      context.host.notify.pubsub.requireAvailable();
      parts.begin(context, args);
    },
  };
}

function channelQueries(kind: ChannelKind, prefix: string, since: string): Command[] {
  const { noun, argument } = FORMS[kind];
  return [
    query({
      name: `${prefix}channels`,
      syntax: '[pattern]',
      summary: `Returns the ${noun} that have a subscriber in the cluster.`,
      since,
      begin: (context, args) => listChannels(context, kind, args),
    }),
    query({
      name: `${prefix}numsub`,
      syntax: `[${argument} ...]`,
      summary: `Returns the number of subscribers in the cluster for each of the given ${noun}.`,
      since,
      begin: (context, args) => countSubscribers(context, kind, namesIn(args, kind, 2)),
    }),
  ];
}

/** Cluster clients add up the replies of all masters, so on their port only the node of a name's slot reports on it. */
function reportsOn({ session }: CommandContext, name: string): boolean {
  return session.clusterView?.owns(latin1Bytes(name)) !== false;
}

/** Like SCAN, it shows only what the user may access. */
function listChannels(context: CommandContext, kind: ChannelKind, args: RequestArguments): void {
  if (args.count > 3)
    return context.fail(
      `ERR unknown subcommand or wrong number of arguments for '${args.text(1)}'. Try PUBSUB HELP.`,
    );
  const [pattern = '*'] = namesIn(args, 'pattern', 2);
  const glob = new Glob(latin1Bytes(pattern));
  const { grants } = context.session.store.access.principal;
  const { work } = context.host.service;
  const { pubsub } = context.host.notify;
  const listing = work.filter(
    pubsub.topics(kind),
    (name) =>
      glob.matches(latin1Bytes(name)) && grants?.allowsTopic(kind, name) === true && reportsOn(context, name),
  );
  context.replyWith(
    listing.then((names) => (reply) => {
      reply.array(names.length);
      for (const name of names) reply.latin1(name);
    }),
  );
}

function countPatterns(context: CommandContext): void {
  const { work } = context.host.service;
  const { pubsub } = context.host.notify;
  const listing = work.filter(pubsub.topics('pattern'), (name) => reportsOn(context, name));
  context.replyWith(
    listing.then(
      ({ length }) =>
        (reply) =>
          reply.integer(length),
    ),
  );
}

function countSubscribers(context: CommandContext, kind: ChannelKind, names: readonly string[]): void {
  context.reply((reply) => {
    reply.array(2 * names.length);
    for (const name of names) {
      reply.latin1(name);
      reply.integer(reportsOn(context, name) ? context.host.notify.pubsub.subscriberCount(kind, name) : 0);
    }
  });
}
