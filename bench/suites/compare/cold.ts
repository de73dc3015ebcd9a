/** `npm run bench -- compare cold` */
import type { Host } from '../../harness/host.ts';
import { decimal, integer, type Values } from '../../harness/options.ts';
import { keyCount, nodeCount, turnTimes } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { grouped } from '../../harness/table.ts';
import { Monitor } from '../healing/monitor.ts';
import {
  CONNECTIONS,
  type ColdLoad,
  type ColdStore,
  type ColdTurn,
  coldLoads,
  measureColdTurn,
  PIPELINE,
} from './cold-turn.ts';
import { Contest, inTurns, orderOf, runRounds } from './contest.ts';
import { clusterContestant } from './contestants.ts';
import { GET_SET_LOADS } from './loads.ts';
import { loadOptions, PROTOCOL } from './options.ts';
import { buildOptions, buildsLine, otherBuild, startBuilds } from './other-build.ts';
import { errorWarning, type MetricRow, mediansLine, methodLine, metricTable, TITLES } from './report.ts';
import type { Pair, Series } from './result.ts';

const RELEASE = '0.4.0';

const OPTIONS = {
  Load: {
    ...loadOptions(GET_SET_LOADS),
    keys: keyCount(300_000),
    durationS: turnTimes(1.2, 0).durationS,
    warmupS: decimal('warmup SECONDS', 2, [0], 'length of each turn in the warm-up round'),
    protocol: PROTOCOL,
  },
  Servers: {
    ...buildOptions(RELEASE),
    nodes: nodeCount(3),
    cacheMb: integer('cache-mb', 6, [0, 2048], "each node's record cache in MiB"),
  },
};

type ColdSeries = Series<ColdLoad, 'other', ColdTurn>;

const METRICS: readonly MetricRow<'cpuUs' | 'timesHot' | 'readCalls' | 'diskBytes'>[] = [
  ['server µs/op', 'cpuUs', (us) => us.toFixed(1)],
  ['÷ hot', 'timesHot', (ratio) => ratio.toFixed(2)],
  ['read calls/op', 'readCalls', (calls) => calls.toFixed(2)],
  ['disk bytes/op', 'diskBytes', grouped],
];

export const coldSuite = defineSuite({
  name: 'compare cold',
  summary: `keys beyond the record cache, beside release ${RELEASE}`,
  about: `
Runs gets and sets on a cluster of this build and on one of another, in alternating turns: on hot
keys, and on keys beyond the record cache, with the data files in the page cache and evicted from it.
Takes about three minutes. Needs Linux, and --data on a disk rather than in memory.`,
  options: OPTIONS,

  async run(settings, host) {
    const kvd = await otherBuild(RELEASE, settings, host);
    const stores = await startStores({ ...settings, kvd }, host);
    const loads: ColdSeries[] = [];
    let { seed } = settings;
    const runRound = (load: ColdLoad, round: number) => {
      // Each round draws other keys, so that it does not find those of the last in the record cache.
      seed += 2;
      const turn = { ...settings, seed, durationS: round === 0 ? settings.warmupS : settings.durationS };
      return inTurns(round, 'other', (side) => measureColdTurn(stores[side], load, turn, host.shell));
    };
    // All gets come first, because sets leave merges behind.
    for (const workload of ['get', 'set'] as const)
      if (settings.loads.some((load) => load.workload === workload))
        loads.push(...(await runRounds(coldLoads(workload), settings.rounds, host.shell, runRound)));
    return { kvd: kvd ?? null, loads };
  },

  isComplete: ({ loads }) =>
    loads.every(({ rounds }) =>
      rounds.every(({ quoral, other }) => quoral.operations > 0 && other.operations > 0),
    ),

  report: ({ kvd, loads }, settings) => [
    `${buildsLine(kvd)} ${settings.nodes} nodes each, ${settings.protocol} protocol.`,
    methodLine(settings),
    `${CONNECTIONS}×${PIPELINE}, with a record cache of ${settings.cacheMb} MiB`,
    ...loads.flatMap((series) => ['', ...formatSeries(series, loads)]),
    '',
    mediansLine('other'),
    'Costs cover all nodes. ÷ hot: CPU time relative to hot keys in the same round.',
    'read calls: syscr of /proc/PID/io, which counts sockets too, as the hot loads show. disk bytes: its read_bytes.',
  ],
});

async function startStores(settings: Values<typeof OPTIONS>, host: Host): Promise<Pair<'other', ColdStore>> {
  const { shell } = host;
  shell.say(`starting ${settings.nodes} nodes of each build`);
  const clusters = await startBuilds({ ...settings, flags: ['--cache-mb', `${settings.cacheMb}`] }, host);
  const stores = await inTurns(0, 'other', (side) => ({
    ...clusterContestant(clusters[side], settings, shell),
    directories: clusters[side].nodes.map(({ data }) => data),
  }));
  await new Contest('other', stores, settings, shell).preload(0);
  await Promise.all(Object.values(clusters).map((cluster) => new Monitor(cluster, shell).untilLowCpu()));
  return stores;
}

function formatSeries({ load, rounds }: ColdSeries, all: readonly ColdSeries[]): string[] {
  const hot = all.find((each) => each.load.workload === load.workload && each.load.place === 'hot')!;
  const withRatio = (turn: ColdTurn, { cpuUs: hotUs }: ColdTurn) => ({
    ...turn,
    timesHot: turn.cpuUs && hotUs && turn.cpuUs / hotUs,
  });
  const related = rounds.map(({ quoral, other }, i) => ({
    quoral: withRatio(quoral, hot.rounds[i]!.quoral),
    other: withRatio(other, hot.rounds[i]!.other),
  }));
  return [
    ...metricTable(load.name, related, 'other', METRICS),
    ...orderOf(0, 'other').flatMap((side) =>
      errorWarning(
        TITLES[side],
        rounds.map((round) => round[side]),
      ),
    ),
  ];
}
