/** `npm run bench -- queue` */
import type { Host } from '../../harness/host.ts';
import { integers, type Values } from '../../harness/options.ts';
import { maxWarmup, turnTimes } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { type Column, duration, grouped, latencyColumns, shown, table } from '../../harness/table.ts';
import type { LatencySummary } from '../../load/histogram.ts';
import { warmUpLines } from '../../load/warm-up.ts';
import { REDIS } from '../../servers/redis-group.ts';
import { programVersion } from '../../servers/server-process.ts';
import { STORE_OPTIONS, STORES, type Store, storeNotes } from '../failover/stores.ts';
import { writeBacklog } from './backlog.ts';
import { openQueue } from './client.ts';
import {
  CONCURRENCY,
  type Failover,
  measureFailover,
  measureLatency,
  measureThroughput,
  type Throughput,
} from './loads.ts';

const BUSY_QUEUE = 'busy';
const IDLE_QUEUE = 'idle';

const OPTIONS = {
  Load: {
    backlogs: integers('backlogs LIST', '1000,1000000', [100, 10_000_000], 'waiting jobs'),
    concurrency: CONCURRENCY,
    ...turnTimes(8, 1),
    maxWarmupS: maxWarmup(180),
  },
  Servers: STORE_OPTIONS,
};

interface Measured {
  readonly concurrent: Throughput;
  /** With BullMQ's default concurrency of 1. */
  readonly serial: Throughput;
  readonly latencyUs: LatencySummary;
  readonly failover: Failover;
}

export interface QueueRow extends Measured {
  readonly store: string;
  readonly backlog: number;
}

const nameOf = ({ store, backlog }: QueueRow) => `${store}, ${grouped(backlog)}`;
const NAME: Column<QueueRow> = ['store, backlog', nameOf];

const SPEED_COLUMNS: readonly Column<QueueRow>[] = [
  NAME,
  ['jobs/s', ({ concurrent }) => grouped(concurrent.jobsPerS)],
  ['CPU per job', ({ concurrent }) => shown(concurrent.cpuUsPerJob, duration)],
  ['serial jobs/s', ({ serial }) => grouped(serial.jobsPerS)],
  ['CPU per job', ({ serial }) => shown(serial.cpuUsPerJob, duration)],
  ['failed adds', ({ concurrent, serial }) => grouped(concurrent.errors + serial.errors)],
  ...latencyColumns('p50', 'p99'),
];

const FAILOVER_COLUMNS: readonly Column<QueueRow>[] = [
  NAME,
  ['gap, ms', ({ failover }) => grouped(failover.gapMs)],
  ['acknowledged', ({ failover }) => grouped(failover.acknowledged)],
  ['failed adds', ({ failover }) => grouped(failover.errors)],
  ['lost', ({ failover }) => grouped(failover.lost)],
];

export const queueSuite = defineSuite({
  name: 'queue',
  summary: "BullMQ's speed and failover, beside Redis",
  about: `
Runs a BullMQ producer and worker in Sentinel mode, and finally kills their server with SIGKILL. Each
backlog gets three new Quoral nodes, and then a Redis primary with two replicas and three sentinels.
The serial and idle turns take half the duration.
Requires redis-server on the PATH, except with --only quoral.`,
  options: OPTIONS,

  async run(settings, host) {
    const redisVersion = settings.stores.includes('redis') ? programVersion(REDIS) : null;
    const stores = Object.entries(STORES).filter(([name]) => settings.stores.includes(name));
    const rows: QueueRow[] = [];
    for (const backlog of settings.backlogs) {
      for (const [name, start] of stores) {
        await host.scoped(async () => {
          host.shell.say(`${name}: writing a backlog of ${grouped(backlog)} jobs`);
          const store = await start(host, settings);
          await writeBacklog(BUSY_QUEUE, backlog, store.primary, host);
          await store.settle?.();
          host.shell.say(`${name}: running jobs`);
          rows.push({ store: name, backlog, ...(await measure(store, settings, host)) });
        });
      }
    }
    return { redisVersion, rows };
  },

  // Redis replicates asynchronously, so a job that it loses is a result and not a failure.
  isComplete: ({ rows }) =>
    rows.every(
      ({ store, concurrent, serial, failover }) =>
        concurrent.errors + serial.errors === 0 && (store === 'redis' || failover.lost === 0),
    ),

  report: ({ redisVersion, rows }, { concurrency, downAfterMs }) => [
    `One worker runs ${concurrency} jobs at a time, or one (serial). A job is added for each that is completed.`,
    "The backlog's keys were written directly.",
    '',
    ...table(rows, SPEED_COLUMNS),
    ...rows.flatMap((row) => [
      ...warmUpLines(nameOf(row), row.concurrent.warmUp, row.concurrent.cpuUsPerJob),
      ...warmUpLines(`${nameOf(row)}, serial`, row.serial.warmUp, row.serial.cpuUsPerJob),
    ]),
    '',
    'p50, p99: from add to start, on a second queue that is empty.',
    '',
    ...table(rows, FAILOVER_COLUMNS),
    '',
    'gap: the longest time without a completed job after the kill.',
    'lost: acknowledged jobs that had not run and were no longer queued.',
    ...storeNotes(redisVersion, downAfterMs),
  ],
});

async function measure(store: Store, settings: Values<typeof OPTIONS>, host: Host): Promise<Measured> {
  const { concurrency, maxWarmupS } = settings;
  const [warmupMs, durationMs] = [settings.warmupS * 1000, settings.durationS * 1000];
  const busy = await openQueue(BUSY_QUEUE, store.sentinels, host);
  return {
    concurrent: await measureThroughput(busy, store.pids, { concurrency, maxWarmupS, warmupMs, durationMs }),
    serial: await measureThroughput(busy, store.pids, {
      concurrency: 1,
      maxWarmupS,
      warmupMs: 0,
      durationMs: durationMs / 2,
    }),
    latencyUs: await host.scoped(async () =>
      measureLatency(await openQueue(IDLE_QUEUE, store.sentinels, host), durationMs / 2),
    ),
    failover: await measureFailover(busy, concurrency, () => store.killPrimary()),
  };
}
