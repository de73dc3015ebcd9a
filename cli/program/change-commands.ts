/** Defines `kvcli cluster` and `kvcli dev`. One table of changes serves both `cluster` and `cluster plan`. */

import { formatBytes, parseBytes } from '../../src/base/quantity.ts';
import { REPLICAS_MAX, WEIGHT_MAX } from '../../src/membership/config/cluster-config.ts';
import type { ClusterChange, ImaginedJoin } from '../client.ts';
import { type Command, Option } from '../command-line.ts';
import {
  changeCluster,
  controlRebalance,
  deadMembers,
  moves,
  planChange,
  type WaitFlags,
} from '../commands/change-cluster.ts';
import { addDevNode, removeDevNode } from '../commands/dev.ts';
import { quorum } from '../commands/quorum.ts';
import type { WordTree } from '../prompt/completer.ts';
import type { Session } from '../session.ts';
import { UsageError } from '../usage-error.ts';
import type { ActionMaker } from './action.ts';

interface ChangeFlags {
  readonly force?: true;
  readonly dead?: true;
  readonly acceptLoss?: true;
}

interface ChangeCommand {
  readonly usage: string;
  readonly description: string;
  readonly options: readonly (readonly [flag: string, description: string])[];
  readonly change: (
    words: readonly string[],
    flags: ChangeFlags,
    session: Session,
  ) => ClusterChange | Promise<ClusterChange>;
}

const FORCE = ['--force', 'proceed even if fewer members than replicas would remain'] as const;
const ACCEPT_LOSS = ['--accept-loss', 'accept permanent loss of writes stored only on dead nodes'] as const;

const CHANGES: readonly ChangeCommand[] = [
  {
    usage: 'leave <name>',
    description: "move a member's data to the others, then remove it",
    options: [FORCE],
    change: ([name], { force }) => ({ change: 'leave', name: name!, ...(force && { force }) }),
  },
  {
    usage: 'remove [names...]',
    description: 'permanently remove dead members and re-replicate their data',
    options: [['--dead', 'remove all dead members'], ACCEPT_LOSS, FORCE],
    change: async (words, { dead, acceptLoss, force }, session) => {
      if (words.length === 0 && !dead) throw new UsageError('specify the members to remove, or use --dead');
      const names = words.length > 0 ? words : await deadMembers(session);
      return { change: 'remove', names, ...(acceptLoss && { acceptLoss }), ...(force && { force }) };
    },
  },
  {
    usage: 'replace <name> <by>',
    description: "move a member's share to a new node that was started with --weight 0",
    options: [['--dead', 'the old member is permanently dead'], ACCEPT_LOSS, FORCE],
    change: ([name, by], { dead, acceptLoss, force }) => ({
      change: 'replace',
      name: name!,
      by: by!,
      ...(dead && { dead }),
      ...(acceptLoss && { acceptLoss }),
      ...(force && { force }),
    }),
  },
  {
    usage: 'weight <name> <weight>',
    description: `set a member's relative share of the data, 0 to ${WEIGHT_MAX} (normally 1)`,
    options: [FORCE],
    change: ([name, weight], { force }) => ({
      change: 'weight',
      name: name!,
      weight: numberOf('weight', weight!, WEIGHT_MAX),
      ...(force && { force }),
    }),
  },
  {
    usage: 'zone <name> <zone>',
    description: "set a member's zone; replicas of a key are placed in different zones",
    options: [],
    change: ([name, zone]) => ({ change: 'zone', name: name!, zone: zone! }),
  },
  {
    usage: 'replicas <n>',
    description: `set the number of replicas per key, 1 to ${REPLICAS_MAX}`,
    options: [],
    change: ([replicas]) => ({
      change: 'replicas',
      replicas: numberOf('replica count', replicas!, REPLICAS_MAX),
    }),
  },
  {
    usage: 'abort',
    description: 'cancel unfinished changes, except the removal of dead members',
    options: [FORCE],
    change: (_, { force }) => ({ change: 'abort', ...(force && { force }) }),
  },
];

const HELP = `
The cluster keeps serving during a change. Once a change is accepted, the members complete it on their own, even
if kvcli exits; only "quorum" needs kvcli until it is done. To add a node, start it with --join.

Examples:
  kvcli cluster plan leave n2
  kvcli cluster leave n2
  kvcli cluster remove --dead
  kvcli cluster moves --wait`;

export function addChangeCommands(program: Command, action: ActionMaker): void {
  const cluster = program
    .command('cluster')
    .description('resize or reconfigure the cluster online')
    .addHelpText('after', HELP);
  const plan = cluster.command('plan').description('show what a change would move, without applying it');
  for (const { usage, description, options, change } of CHANGES) {
    const [doing, planning] = [cluster.command(usage), plan.command(usage)];
    for (const command of [doing, planning]) {
      command.description(description);
      for (const [flag, meaning] of options) command.option(flag, meaning);
    }
    for (const option of waitOptions()) doing.addOption(option);
    doing.action(
      action<ChangeFlags & WaitFlags>('changes', async (session, words, flags) =>
        changeCluster(session, await change(words, flags, session), flags),
      ),
    );
    planning.action(
      action<ChangeFlags>('reads', async (session, words, flags) =>
        planChange(session, await change(words, flags, session)),
      ),
    );
  }
  addQuorumCommand(cluster, action, false);
  addQuorumCommand(plan, action, true);
  addJoinPlan(plan, action);
  addRebalanceControls(cluster, action);
  cluster
    .command('moves')
    .description('show unfinished changes and rebalance progress')
    .option('--wait', 'wait until the rebalance has finished')
    .action(action<WaitFlags>('reads', (session, _, flags) => moves(session, flags)));
}

function addQuorumCommand(parent: Command, action: ActionMaker, isPlan: boolean): void {
  type Flags = { read?: string; write?: string; force?: true };
  const isChange = ({ read, write }: Flags) => !isPlan && (read ?? write) !== undefined;
  parent
    .command('quorum')
    .description('show or change the default read and write quorums')
    .option('--read <n>', 'replicas that a read needs, or "majority"')
    .option('--write <n>', 'replicas that a write needs, or "majority"')
    .option('--force', 'change in one step, even with members down; reads may then miss earlier writes')
    .action(
      action<Flags>(
        (flags) => (isChange(flags) ? 'changes' : 'reads'),
        (session, _, { read, write, force = false }) => {
          const given = {
            ...(read !== undefined && { readQuorum: quorumOf('read', read) }),
            ...(write !== undefined && { writeQuorum: quorumOf('write', write) }),
          };
          return quorum(session, { given, force, isPlan });
        },
      ),
    );
}

/** 0 means a majority, as in kvd's options. */
function quorumOf(what: 'read' | 'write', text: string): number {
  if (text === 'majority') return 0;
  if (/^\d+$/.test(text) && Number(text) <= REPLICAS_MAX) return Number(text);
  throw new UsageError(`invalid ${what} quorum "${text}": expected 1 to ${REPLICAS_MAX}, or "majority"`);
}

function addRebalanceControls(cluster: Command, action: ActionMaker): void {
  cluster
    .command('pause')
    .description('pause rebalancing')
    .action(
      action('changes', (session) =>
        controlRebalance(
          session,
          { change: 'pause' },
          'rebalancing paused; continue with "kvcli cluster resume"',
        ),
      ),
    );
  cluster
    .command('resume')
    .description('resume rebalancing')
    .action(
      action('changes', (session) => controlRebalance(session, { change: 'resume' }, 'rebalancing resumed')),
    );
  cluster
    .command('throttle <rate>')
    .description('limit each member\'s copy rate, such as 20MB/s; "off" removes the limit')
    .action(
      action('changes', (session, [text]) => {
        if (text === 'off')
          return controlRebalance(session, { change: 'throttle' }, 'rebalance rate limit removed');
        const bytesPerSecond = parseBytes(text!);
        if (bytesPerSecond === undefined)
          throw new UsageError(`invalid rate "${text}": expected bytes per second, such as 20MB/s, or "off"`);
        const effect = `rebalance rate limited to ${formatBytes(bytesPerSecond)}/s per receiving member`;
        return controlRebalance(session, { change: 'throttle', bytesPerSecond }, effect);
      }),
    );
}

export function addDevCommands(program: Command, action: ActionMaker): void {
  const dev = program.command('dev').description('resize the local cluster of "kvd dev" or "npm start"');
  const add = dev.command('add').description('start another node and add it to the cluster');
  const remove = dev
    .command('remove [name]')
    .description('remove a node (by default the last one) and stop it');
  remove.option(...FORCE);
  for (const option of waitOptions()) for (const command of [add, remove]) command.addOption(option);
  add.action(action<WaitFlags>('unknown', (session, _, flags) => addDevNode(session, flags)));
  remove.action(
    action<WaitFlags & { force?: true }>('changes', (session, [name], flags) =>
      removeDevNode(session, name, flags),
    ),
  );
}

/** The subcommand names, for completion. */
export function subcommandNames(): readonly [string, WordTree][] {
  const names = [...CHANGES.map(({ usage }) => usage.replace(/ .*/, '')), 'quorum'];
  const leaves = (words: readonly string[]): WordTree => new Map(words.map((word) => [word, new Map()]));
  const cluster = new Map([
    ...leaves([...names, 'moves', 'pause', 'resume', 'throttle']),
    ['plan', leaves([...names, 'join'])],
  ]);
  return [
    ['cluster', cluster],
    ['dev', leaves(['add', 'remove'])],
  ];
}

function addJoinPlan(plan: Command, action: ActionMaker): void {
  plan
    .command('join <name>')
    .description('show the share that a new node with this name would receive')
    .option('--weight <n>', 'weight of the new node')
    .option('--zone <zone>', 'zone of the new node')
    .action(
      action<{ weight?: string; zone?: string }>('reads', (session, [name], { weight, zone }) => {
        const join: ImaginedJoin = {
          change: 'join',
          name: name!,
          ...(weight === undefined ? {} : { weight: numberOf('weight', weight, WEIGHT_MAX) }),
          ...(zone === undefined ? {} : { zone }),
        };
        return planChange(session, join);
      }),
    );
}

function waitOptions(): Option[] {
  return [
    new Option('--wait', 'show progress until the change is complete (default on a terminal)'),
    new Option('--no-wait', 'return as soon as the change is accepted'),
  ];
}

/** Checks only the syntax. The node checks the range. */
function numberOf(what: string, text: string, max: number): number {
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text);
  throw new UsageError(`invalid ${what} "${text}": expected a number up to ${max}`);
}
