/** The commands of the cluster port: those of the main port, with working cluster commands. Every node is a master without replicas. */
import { latin1Bytes } from '../../../base/bytes.ts';
import { splitAddress } from '../../../ports/network.ts';
import { REDIS_SLOT_COUNT, redisSlotOf, type Shard } from '../../../service/routing/slot-map.ts';
import type { ReplyValue } from '../../../wire/resp/reply-value.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { asReached } from '../../own-address.ts';
import { CommandTable } from '../catalog/command-table.ts';
import { compileCommands } from '../catalog/compile.ts';
import { endpointOf, NOT_SERVING } from '../clients/cluster-view.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK } from '../replies.ts';
import { COMMANDS } from './all.ts';
import { containerCommand, helpCommand, type Subcommand } from './container.ts';

const NO_SLOT_INDEX = 'ERR keys are not stored by Redis Cluster slot; use SCAN';

const SUBCOMMANDS: readonly Subcommand[] = [
  text('info', 'Returns the state of the slot map.', info),
  onMap(text('nodes', 'Returns the serving nodes and their slots, one on each line.', nodes)),
  onMap(value('slots', '', 'Returns the ranges of slots and their nodes.', slots)),
  onMap(value('shards', '', 'Returns the serving nodes and their slots.', shards)),
  value('myid', '', "Returns this node's id.", ownId),
  value('myshardid', '', "Returns this node's id, because each node is a shard.", ownId),
  value('keyslot', 'key:string', "Returns a key's slot.", (_, args) => redisSlotOf(args.view(2))),
  value('links', '', 'Returns an empty list, because there is no cluster bus.', () => []),
  value('replicas', 'node-id', 'Returns an empty list, because every node is a master.', () => []),
  value('slaves', 'node-id', 'The older name of REPLICAS.', () => []),
  refused('countkeysinslot', 'slot'),
  refused('getkeysinslot', 'slot count'),
];

const OWN_COMMANDS = compileCommands<CommandContext>([
  containerCommand({
    name: 'cluster',
    group: 'cluster',
    summary: 'Tells cluster clients which nodes to use.',
    since: '3.0.0',
    shared: { flags: ['loading', 'stale'], isForAllUsers: true },
    subcommands: [
      ...SUBCOMMANDS,
      helpCommand(
        'cluster',
        '5.0.0',
        SUBCOMMANDS.map(({ name, summary }) => [name.toUpperCase(), summary]),
      ),
    ],
  }),
  ...['asking', 'readonly', 'readwrite'].map(withoutEffect),
]);

export const CLUSTER_PORT_COMMANDS = new CommandTable([
  ...COMMANDS.commands.filter(({ group }) => group !== 'cluster'),
  ...OWN_COMMANDS.commands,
]);

function value(
  name: string,
  syntax: string,
  summary: string,
  describe: (context: CommandContext, args: RequestArguments) => ReplyValue,
): Subcommand {
  const begin: Command['begin'] = (context, args) => {
    const described = describe(context, args);
    context.reply((reply) => reply.value(described));
  };
  return { name, syntax, summary, begin };
}

function text(name: string, summary: string, describe: (context: CommandContext) => string): Subcommand {
  const begin: Command['begin'] = (context) => {
    const described = describe(context);
    context.reply((reply) => reply.verbatim(described));
  };
  return { name, summary, begin };
}

/** For a command that gives the client the map. After the error, a client asks its next node. */
function onMap(command: Subcommand): Subcommand {
  const begin: Command['begin'] = (context, args) => {
    if (context.session.clusterView!.read().shards.length === 0) context.fail(NOT_SERVING);
    else command.begin(context, args);
  };
  return { ...command, begin };
}

function refused(name: string, syntax: string): Subcommand {
  const summary = 'Not supported, because keys are not stored by these slots.';
  return { name, syntax, summary, begin: (context) => context.fail(NO_SLOT_INDEX) };
}

function withoutEffect(name: string): Command {
  return {
    name,
    flags: ['loading', 'stale', 'fast'],
    categories: ['connection'],
    isForAllUsers: true,
    group: 'cluster',
    summary: 'Has no effect, because every node serves every key.',
    since: '3.0.0',
    begin: (context) => context.reply(OK),
  };
}

/** 40 hex digits, which stay the same when the node restarts. */
function idOf({ host }: CommandContext, name: string): string {
  return host.scripts.engine.shaOf(latin1Bytes(name));
}

function ownId(context: CommandContext): string {
  return idOf(context, context.host.name);
}

function shardsOf({ host, session }: CommandContext): Shard[] {
  return host.clusterMap.map.shards.map((shard) => asReached(shard, host.name, session.connection.local));
}

function slots(context: CommandContext): ReplyValue {
  return shardsOf(context).map(({ name, address, redisSlots: { first, end } }) => {
    const { host, port } = splitAddress(address);
    return [first, end - 1, [host, port, idOf(context, name), {}]];
  });
}

function shards(context: CommandContext): ReplyValue {
  return shardsOf(context).map(({ name, address, redisSlots: { first, end } }) => {
    const { host, port } = splitAddress(address);
    const node = {
      id: idOf(context, name),
      port,
      ip: host,
      endpoint: host,
      role: 'master',
      'replication-offset': 0,
      health: 'online',
    };
    return { slots: [first, end - 1], nodes: [node] };
  });
}

/** Clients require a line for the node that they ask, so a leaving node lists itself without slots. */
function nodes(context: CommandContext): string {
  const { host, session } = context;
  const all = shardsOf(context);
  const line = (name: string, address: string, range = ''): string => {
    const flags = name === host.name ? 'myself,master' : 'master';
    return `${idOf(context, name)} ${endpointOf(address)}@0 ${flags} - 0 0 ${host.clusterMap.map.id} connected${range}\n`;
  };
  const lines = all.map(({ name, address, redisSlots: { first, end } }) =>
    line(name, address, ` ${first}-${end - 1}`),
  );
  if (host.clusterMap.own === undefined) lines.push(line(host.name, session.clusterView!.address));
  return lines.join('');
}

/** The epochs are the map's id. They change with the map, but need not grow. */
function info({ host: { clusterMap } }: CommandContext): string {
  clusterMap.refresh();
  const { shards, id } = clusterMap.map;
  const slotCount = shards.length === 0 ? 0 : REDIS_SLOT_COUNT;
  const fields = {
    state: slotCount === 0 ? 'fail' : 'ok',
    slots_assigned: slotCount,
    slots_ok: slotCount,
    slots_pfail: 0,
    slots_fail: 0,
    known_nodes: shards.length + (clusterMap.own === undefined ? 1 : 0),
    size: shards.length,
    current_epoch: id,
    my_epoch: id,
  };
  return Object.entries(fields)
    .map(([name, field]) => `cluster_${name}:${field}\r\n`)
    .join('');
}
