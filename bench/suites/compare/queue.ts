/** `npm run bench -- compare queue` */
import type { Host } from '../../harness/host.ts';
import { decimal, integer, integers, type Values } from '../../harness/options.ts';
import { maxWarmup, turnTimes } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { duration, grouped } from '../../harness/table.ts';
import type { Cluster } from '../../servers/cluster.ts';
import { writeBacklog } from '../queue/backlog.ts';
import { type BulkStep, measureBulk, prepareFlow, preparePromotion } from '../queue/bulk.ts';
import { openQueue } from '../queue/client.ts';
import { CONCURRENCY, measureThroughput } from '../queue/loads.ts';
import { inTurns, orderOf, runRounds } from './contest.ts';
import { ROUNDS } from './options.ts';
import { buildOptions, buildsLine, otherBuild, startBuilds } from './other-build.ts';
import { type MetricRow, mediansLine, metricTable, TITLES } from './report.ts';
import type { Series } from './result.ts';

const RELEASE = '0.4.0';
const BUSY_QUEUE = 'busy';
const BACKLOG = 1000;
/** A worker's script promotes no more. */
const DELAYED_JOBS_MAX = 1000;
/** Release 0.4.0 refuses a flow of 1,000. */
const FLOW_CHILDREN = 800;

const OPTIONS = {
  Load: {
    concurrency: CONCURRENCY,
    delayedJobs: integer('delayed', DELAYED_JOBS_MAX, [1, DELAYED_JOBS_MAX], 'delayed jobs to promote'),
    children: integer('children', FLOW_CHILDREN, [1, 10_000], 'children of a flow'),
    rounds: ROUNDS,
    // Concurrent jobs complete in bursts, and a turn must cover many of those.
    ...turnTimes(4, 0.3),
    maxWarmupS: maxWarmup(120),
    jitWarmupS: decimal('jit-warmup SECONDS', 4, [0], 'length of each timed turn in the warm-up round'),
  },
  Servers: {
    ...buildOptions(RELEASE),
    sizes: integers('nodes LIST', '3,5', [1, 20], 'cluster sizes'),
  },
};

type QueueValues = Values<typeof OPTIONS>;

interface QueueTurn {
  /** Of a steady load. */
  readonly jobsPerS?: number;
  /** Of a step on many jobs. */
  readonly elapsedUs?: number | null;
  readonly cpuUsPerJob: number | null;
  readonly errors: number;
}

interface QueueLoad {
  readonly name: string;
  readonly speed: 'jobsPerS' | 'elapsedUs';
  measure(cluster: Cluster, round: number): Promise<QueueTurn>;
}

type QueueSeries = Series<Omit<QueueLoad, 'measure'>, 'other', QueueTurn>;

const METRICS: readonly MetricRow<'jobsPerS' | 'elapsedUs' | 'cpuUsPerJob'>[] = [
  ['jobs/s', 'jobsPerS', grouped],
  ['time', 'elapsedUs', duration],
  ['CPU per job', 'cpuUsPerJob', duration],
];

export const queueComparison = defineSuite({
  name: 'compare queue',
  summary: `BullMQ beside release ${RELEASE}`,
  about: `
Runs BullMQ on a cluster of this build and on one of another, in alternating turns: a worker with a
high concurrency and with its default of 1, the promotion of delayed jobs, and the addition of a flow.
Each cluster size has four warm-ups of up to --max-warmup seconds: one per worker and build.`,
  options: OPTIONS,

  async run(settings, host) {
    const kvd = await otherBuild(RELEASE, settings, host);
    const loads: QueueSeries[] = [];
    for (const nodes of settings.sizes)
      loads.push(...(await host.scoped(() => measureSize(nodes, { ...settings, kvd }, host))));
    return { kvd: kvd ?? null, loads };
  },

  // An error of the other build is a result and not a failure.
  isComplete: ({ loads }) => loads.every(({ rounds }) => rounds.every(({ quoral }) => quoral.errors === 0)),

  report: ({ kvd, loads }, { rounds, durationS }) => [
    buildsLine(kvd),
    `${rounds} × ${durationS} s per load and build, alternating, after one warm-up round`,
    ...loads.flatMap((series) => ['', ...formatSeries(series)]),
    '',
    mediansLine('other'),
    `CPU time covers all nodes. A worker has a backlog of ${grouped(BACKLOG)} jobs, and a job is added for each that is completed.`,
    "Each promotion and flow gets a new queue. A promotion is a worker's first fetch after the jobs have become due.",
  ],
});

async function measureSize(nodes: number, settings: QueueValues, host: Host): Promise<QueueSeries[]> {
  host.shell.say(`starting ${nodes} nodes of each build`);
  const clusters = await startBuilds({ ...settings, nodes }, host);
  for (const { addresses } of Object.values(clusters))
    await writeBacklog(BUSY_QUEUE, BACKLOG, addresses[0]!, host);
  const loads = queueLoads(settings, host).map((load) => ({ ...load, name: `${nodes} nodes, ${load.name}` }));
  return runRounds(loads, settings.rounds, host.shell, (load, round) =>
    inTurns(round, 'other', (side) => host.scoped(() => load.measure(clusters[side], round))),
  );
}

function queueLoads(settings: QueueValues, host: Host): QueueLoad[] {
  const { delayedJobs, children, warmupS, durationS, jitWarmupS } = settings;
  const steady = (concurrency: number): QueueLoad => ({
    name: `concurrency ${concurrency}`,
    speed: 'jobsPerS',
    measure: async ({ addresses, pids }, round) =>
      measureThroughput(await openQueue(BUSY_QUEUE, addresses, host), pids, {
        concurrency,
        maxWarmupS: round === 0 ? settings.maxWarmupS : 0,
        warmupMs: 1000 * warmupS,
        durationMs: 1000 * (round === 0 ? jitWarmupS : durationS),
      }),
  });
  const bulk = (name: string, queue: string, jobs: number, step: BulkStep): QueueLoad => ({
    name,
    speed: 'elapsedUs',
    measure: (cluster, round) => measureBulk(step, `${queue}-${round}`, jobs, cluster, host),
  });
  return [
    steady(settings.concurrency),
    steady(1),
    bulk(`promoting ${grouped(delayedJobs)} delayed jobs`, 'delayed', delayedJobs, preparePromotion),
    bulk(`adding a flow of ${grouped(children)} children`, 'flow', children, prepareFlow),
  ];
}

function formatSeries({ load, rounds }: QueueSeries): string[] {
  const metrics = METRICS.filter(([, metric]) => metric === load.speed || metric === 'cpuUsPerJob');
  const warnings = orderOf(0, 'other').flatMap((side) => {
    const errors = rounds.reduce((sum, round) => sum + round[side].errors, 0);
    return errors === 0 ? [] : [`  ! ${TITLES[side]}: ${grouped(errors)} calls of BullMQ failed`];
  });
  return [...metricTable(load.name, rounds, 'other', metrics), ...warnings];
}
