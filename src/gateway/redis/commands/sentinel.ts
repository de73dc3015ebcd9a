/**
 * The commands with which Sentinel clients find a node. Every node is a sentinel. Its master is the target of
 * `service/routing/client-routing.ts` or of `service/routing/common-master.ts`.
 */
import { NO_REACH } from '../../../membership/reach.ts';
import { splitAddress } from '../../../ports/network.ts';
import type { RoutedNode } from '../../../service/routing/client-routing.ts';
import { type ReplyValue, typedReply } from '../../../wire/resp/reply-value.ts';
import { asReached } from '../../own-address.ts';
import { needsCommonMaster } from '../clients/failover.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { containerCommand, helpCommand, type Subcommand } from './container.ts';

interface Topology {
  readonly serviceName: string;
  readonly master: RoutedNode;
  readonly replicas: readonly RoutedNode[];
  /** Without this node. */
  readonly sentinels: readonly RoutedNode[];
}

const SINCE = '2.8.4';
const UNKNOWN_NAME = 'ERR No such master with that name';
export const NO_MASTER = 'this node is starting, leaving or cut off from its cluster; ask another sentinel';
const NIL = typedReply({ type: 'nilArray' });

/** Undefined if the client should ask another sentinel. */
export function topologyOf({ host, session }: CommandContext): Topology | undefined {
  const { sentinelName: serviceName, commonMaster } = host;
  const { routing } = host.service;
  routing.update();
  const target = needsCommonMaster(session) ? commonMaster.ask() : routing.target;
  if (target === undefined) return undefined;
  const { local } = session.connection;
  const master = asReached(target, host.name, local);
  const nodes = routing.nodes.map((node) => asReached(node, host.name, local));
  const peers = nodes.slice(1);
  if (session.sentinelAddress === undefined)
    return {
      serviceName,
      master,
      replicas: nodes.filter(({ name }) => name !== master.name),
      sentinels: peers,
    };
  const sentinels = peers.flatMap((peer) => {
    const address = commonMaster.sentinelAddressOf(peer.name);
    return address === undefined ? [] : { ...peer, address };
  });
  // StackExchange.Redis would connect to each replica, find several masters, and ignore every switch between them.
  return { serviceName, master, replicas: [], sentinels };
}

/**
 * @param fallback the reply if the name is unknown or there is no master, instead of an error. After either, a client asks its next sentinel.
 */
function query(
  name: string,
  syntax: string,
  summary: string,
  describe: (topology: Topology) => ReplyValue,
  fallback?: ReplyValue,
): Subcommand {
  const refuse = (context: CommandContext, error: string): void =>
    fallback === undefined ? context.fail(error) : context.reply((reply) => reply.value(fallback));
  return {
    name,
    syntax,
    summary,
    begin(context, args) {
      const { sentinelName: serviceName } = context.host;
      if (args.count > 2 && (args.length(2) !== serviceName.length || args.text(2) !== serviceName))
        return refuse(context, `${UNKNOWN_NAME}; this node's --sentinel-name is ${serviceName}`);
      const topology = topologyOf(context);
      if (topology === undefined) return refuse(context, `MASTERDOWN ${NO_MASTER}`);
      context.reply((reply) => reply.value(describe(topology)));
    },
  };
}

const QUERIES: readonly Subcommand[] = [
  query(
    'get-master-addr-by-name',
    'master-name',
    'Returns the host and port of a node that can reach a quorum.',
    ({ master }) => Object.values(addressFields(master)),
    NIL,
  ),
  query('master', 'master-name', 'Describes a node that can reach a quorum.', describeMaster),
  query(
    'masters',
    '',
    'Returns the reply of MASTER in a list.',
    (topology) => [describeMaster(topology)],
    [],
  ),
  query('sentinels', 'master-name', 'Describes the members other than this node.', ({ sentinels }) =>
    sentinels.map((node) => describeMember(node, 'sentinel')),
  ),
  query('replicas', 'master-name', 'Describes the members other than the master.', describeReplicas),
  query('slaves', 'master-name', 'The older name of REPLICAS.', describeReplicas),
];

export const SENTINEL_COMMANDS: readonly Command[] = [
  containerCommand({
    name: 'sentinel',
    group: 'sentinel',
    summary: 'Tells Sentinel clients which node to use.',
    since: SINCE,
    shared: { flags: ['noscript', 'loading', 'stale'], isForAllUsers: true },
    subcommands: [
      ...QUERIES,
      helpCommand(
        'sentinel',
        '6.2.0',
        QUERIES.map(({ name, syntax, summary }) => [
          name.toUpperCase() + (syntax && ` <${syntax}>`),
          summary,
        ]),
      ),
    ],
  }),
  {
    name: 'role',
    flags: ['noscript', 'loading', 'stale', 'fast'],
    categories: ['admin', 'dangerous'],
    isForAllUsers: true,
    group: 'sentinel',
    summary: 'Returns master, because every node accepts writes.',
    since: '2.8.12',
    begin: (context) => context.reply((reply) => reply.value(['master', 0, []])),
  },
];

function addressFields({ address }: RoutedNode) {
  const { host, port } = splitAddress(address);
  return { ip: host, port: String(port) };
}

/** All values are strings, as in Redis. */
function describeMember(node: RoutedNode, role: string) {
  const flags = node.reach === NO_REACH ? `s_down,${role},disconnected` : role;
  return { name: node.address, ...addressFields(node), runid: node.name, flags };
}

function describeMaster({ serviceName, master, replicas, sentinels }: Topology): ReplyValue {
  return {
    name: serviceName,
    ...addressFields(master),
    runid: master.name,
    flags: 'master',
    'role-reported': 'master',
    'config-epoch': '0',
    'num-slaves': String(replicas.length),
    'num-other-sentinels': String(sentinels.length),
    quorum: '1',
  };
}

function describeReplicas({ master, replicas }: Topology): ReplyValue {
  const { ip, port } = addressFields(master);
  return replicas.map((node) => ({
    ...describeMember(node, 'slave'),
    'role-reported': 'slave',
    'master-link-status': node.reach === NO_REACH ? 'err' : 'ok',
    'master-host': ip,
    'master-port': port,
  }));
}
