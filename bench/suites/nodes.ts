/** `npm run bench -- nodes` */
import type { Host } from '../harness/host.ts';
import { integers, type Values } from '../harness/options.ts';
import { DATA, KVD, keyCount, turnTimes } from '../harness/shared-options.ts';
import { allKnown, growthPer, median } from '../harness/statistics.ts';
import { defineSuite } from '../harness/suite.ts';
import { shown, table } from '../harness/table.ts';
import { preloadOver } from '../load/preload.ts';
import { measureWindow } from '../load/turn.ts';
import { Workload } from '../load/workload.ts';
import type { Cluster } from '../servers/cluster.ts';
import { preciseGroupCpuUs } from '../servers/process-cpu.ts';
import { runRounds } from './compare/contest.ts';
import { redisContestant } from './compare/contestants.ts';
import { GET_SET_LOADS } from './compare/loads.ts';
import { loadOptions } from './compare/options.ts';
import type { Load } from './compare/result.ts';

/** The loads' numbers of connections are for this many nodes. */
const BASE_NODES = 3;
const WARM_UP_TURNS = 3;

const OPTIONS = {
  Load: { ...loadOptions(GET_SET_LOADS), keys: keyCount(20_000), ...turnTimes(1.5, 0.3) },
  Servers: {
    sizes: integers('sizes LIST', '5,9', [4, 20], 'cluster sizes to compare with three nodes'),
    kvd: KVD,
    dataParent: DATA,
  },
};
type Settings = Values<typeof OPTIONS>;

interface Layout {
  readonly name: string;
  readonly clusters: readonly Cluster[];
  /** Each cluster's storage nodes, and the members of weight 0 that follow them. If there are any, clients connect only to those. */
  readonly nodes: number;
  readonly fronts: number;
}

/** CPU per operation; null if unknown. */
interface Cost {
  readonly allUs: number | null;
  readonly storageUs: number | null;
  readonly errors: number;
}

export const nodesSuite = defineSuite({
  name: 'nodes',
  summary: 'the CPU per operation of larger clusters',
  about: `
Runs gets and sets over the Redis protocol, whose clients do not route, on clusters of several sizes
in alternating turns. Each node gets the same number of connections. Smaller clusters run side by side,
so that about equally many nodes take requests. The last layout has three members of weight 0
in front of three storage nodes. Needs Linux.`,
  options: OPTIONS,

  async run(settings, host) {
    const layouts = await startLayouts(settings, host);
    const loads = await runRounds(settings.loads, settings.rounds, host.shell, async (load, round) => {
      const costs: Cost[] = [];
      const order = [...layouts.keys()];
      for (const i of round % 2 === 0 ? order : order.reverse())
        costs[i] = await measure(layouts[i]!, load, round, settings, host);
      return costs;
    });
    return { layouts: layouts.map(({ name }) => name), loads };
  },

  isComplete: ({ loads }) =>
    loads.every(({ rounds }) => rounds.flat().every(({ allUs, errors }) => allUs !== null && errors === 0)),

  report: ({ layouts, loads }) => [
    'CPU per operation: medians of the rounds. Ratios to three nodes are taken per round.',
    ...loads.flatMap(({ load, rounds }) => {
      const inUs = (i: number, cost: 'allUs' | 'storageUs') =>
        shown(median(rounds.map((round) => round[i]![cost])), (us) => us.toFixed(1));
      const ratios = (i: number) =>
        rounds.map((round) => round[i]!.allUs && round[0]!.allUs && round[i]!.allUs / round[0]!.allUs);
      const range = (i: number) => allKnown(ratios(i))?.sort((a, b) => a - b) ?? [];
      return [
        '',
        ...table(
          [...layouts.keys()],
          [
            [load.name, (i) => `  ${layouts[i]}`],
            ['µs', (i) => inUs(i, 'allUs')],
            ['on storage nodes', (i) => inUs(i, 'storageUs')],
            ['÷ three', (i) => shown(median(ratios(i)), (ratio) => ratio.toFixed(2))],
            ['range', (i) => `${range(i)[0]?.toFixed(2)}–${range(i).at(-1)?.toFixed(2)}`],
          ],
        ),
      ];
    }),
  ],
});

async function startLayouts(settings: Settings, host: Host): Promise<Layout[]> {
  const { shell } = host;
  const start = async (name: string, nodes: number, fronts = 0): Promise<Layout> => {
    const clusters: Cluster[] = [];
    shell.say(`starting clusters of ${name}`);
    while (clusters.length < Math.round(Math.max(...settings.sizes) / nodes)) {
      const cluster = await host.startCluster({ ...settings, nodes });
      const { connect } = redisContestant(cluster, 0, settings, shell);
      await preloadOver(() => connect(nodes, 64, 'set'), settings.keys, shell.clock);
      for (let i = 1; i <= fronts; i++) await cluster.add(`front${i}`, ['--weight', '0']);
      clusters.push(cluster);
    }
    return { name, clusters, nodes, fronts };
  };
  const layouts: Layout[] = [];
  for (const nodes of [BASE_NODES, ...settings.sizes]) layouts.push(await start(`${nodes} nodes`, nodes));
  return [...layouts, await start('3 nodes behind 3 of weight 0', BASE_NODES, BASE_NODES)];
}

async function measure(
  layout: Layout,
  load: Load,
  round: number,
  settings: Settings,
  { shell }: Host,
): Promise<Cost> {
  const { clusters, nodes, fronts } = layout;
  const storagePids = clusters.flatMap((cluster) => cluster.pids.slice(0, nodes));
  const pids = clusters.flatMap((cluster) => cluster.pids);
  const addresses = clusters.flatMap((cluster) => cluster.addresses.slice(fronts > 0 ? nodes : 0));
  const count = addresses.length * Math.round(load.connections / BASE_NODES);
  const { connect } = redisContestant({ addresses, pids }, 0, settings, shell);
  const { warmupS, durationS, keys, seed } = settings;
  const { measurement, before, after } = await measureWindow(
    {
      connections: await connect(count, load.pipeline, load.workload),
      source: new Workload({ workload: load.workload, keys, seed: seed + round }),
      times: { warmupS, durationS: round === 0 ? WARM_UP_TURNS * durationS : durationS },
      sample: () => [preciseGroupCpuUs(pids), preciseGroupCpuUs(storagePids)],
    },
    shell,
  );
  return {
    allUs: growthPer(before[0], after[0], measurement.operations),
    storageUs: growthPer(before[1], after[1], measurement.operations),
    errors: [...measurement.errors.values()].reduce((sum, errors) => sum + errors, 0),
  };
}
