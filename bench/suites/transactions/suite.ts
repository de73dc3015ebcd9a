/** `npm run bench -- transactions` */
import type { Host } from '../../harness/host.ts';
import { decimal, helpLine, integer, type Values } from '../../harness/options.ts';
import { DATA, KVD, keyCount, LATENCY, maxWarmup, selection } from '../../harness/shared-options.ts';
import { errorCount } from '../../harness/statistics.ts';
import { defineSuite } from '../../harness/suite.ts';
import { type Column, duration, grouped, shown, table } from '../../harness/table.ts';
import { errorLines } from '../../load/outcomes.ts';
import { warmUpLines } from '../../load/warm-up.ts';
import { WORKLOADS } from '../../load/workload.ts';
import { DelayedLinks } from '../../servers/delayed-links.ts';
import { ETCD } from '../../servers/etcd-group.ts';
import { REDIS, startRedis } from '../../servers/redis-group.ts';
import { programVersion } from '../../servers/server-process.ts';
import { runContest } from '../compare/contest.ts';
import { startContestants } from '../compare/etcd.ts';
import { TRANSACTION_LOADS } from '../compare/loads.ts';
import { formatLoad } from '../compare/report.ts';
import { isComplete, type Load } from '../compare/result.ts';
import { DELAYED_ROWS, measureRow, type Row, type RowResult, SCRIPT_ROWS } from './rows.ts';

const ROWS = [
  ...TRANSACTION_LOADS.map(({ workload }) => ({
    name: workload,
    title: `${WORKLOADS[workload].about}, beside etcd`,
  })),
  ...SCRIPT_ROWS,
  ...DELAYED_ROWS,
];

const OPTIONS = {
  Load: {
    names: selection(
      'ROWS',
      'row',
      ROWS.map(({ name }) => name),
      'measure only these rows',
    ),
    durationS: decimal('duration SECONDS', 3, [0.1], 'measured time per row; twice that with delayed links'),
    warmupS: decimal(
      'warmup SECONDS',
      5,
      [0],
      'unmeasured load on new nodes; a quarter of it before later rows',
    ),
    maxWarmupS: maxWarmup(120),
    rounds: integer('rounds', 5, [1, 1000], 'turns into which a row beside etcd is divided'),
    keys: keyCount(30_000),
  },
  Servers: { roundTripMs: LATENCY, kvd: KVD, dataParent: DATA },
};

type SuiteValues = Values<typeof OPTIONS>;
type Measured = RowResult & Pick<Row, 'name' | 'title'>;

const RATE: Column<Measured> = ['ops/s', ({ operationsPerSecond }) => rate(operationsPerSecond)];
const P50: Column<Measured> = ['p50', ({ p50Ms }) => shown(p50Ms, (ms) => duration(ms * 1000))];
const COUNTS: readonly Column<Measured>[] = [
  ['succeeded', ({ operations }) => grouped(operations)],
  ['errors', ({ errors }) => grouped(errorCount(errors))],
];

export const transactionsSuite = defineSuite({
  name: 'transactions',
  summary: 'transactions and scripts, also on hot keys',
  about: `
Measures transactions beside etcd, scripts beside one Redis, and transactions over delayed links, each
on three new nodes. A wrong result ends the run. Takes some minutes. Requires etcd and redis-server on
the PATH for the rows that use them.`,
  epilogue: ['', 'Rows:', ...ROWS.map(({ name, title }) => helpLine(name, title))],
  options: OPTIONS,

  async run(values, host) {
    const isChosen = ({ name }: Row) => values.names.includes(name);
    const loads = TRANSACTION_LOADS.filter(({ workload }) => values.names.includes(workload));
    const scripts = SCRIPT_ROWS.filter(isChosen);
    const part = async <T, R>(
      rows: T[],
      measure: (rows: T[], values: SuiteValues, host: Host) => Promise<R[]>,
    ) => (rows.length === 0 ? [] : host.scoped(() => measure(rows, values, host)));
    return {
      etcdVersion: loads.length > 0 ? programVersion(ETCD) : null,
      redisVersion: scripts.length > 0 ? programVersion(REDIS) : null,
      loads: await part(loads, besideEtcd),
      scripts: await part(scripts, besideRedis),
      delayed: await part(DELAYED_ROWS.filter(isChosen), overDelayedLinks),
    };
  },

  isComplete: ({ loads, scripts, delayed }) =>
    isComplete(loads) &&
    [...scripts, ...scripts.map(({ redis }) => redis), ...delayed].every(({ operations }) => operations > 0),

  report: ({ etcdVersion, redisVersion, loads, scripts, delayed }, { roundTripMs }) => [
    ...section(loads, [
      `Beside three members of etcd ${etcdVersion}. Both stores fsync before they reply.`,
      ...loads.flatMap((load) => formatLoad(load, 'etcd')),
    ]),
    ...section(
      scripts,
      table(scripts, [
        [`Scripts, beside one Redis ${redisVersion}`, ({ title }) => `  ${title}`],
        RATE,
        P50,
        ['CPU/op', ({ serverCpuUs }) => shown(serverCpuUs, duration)],
        ...COUNTS,
        ['Redis ops/s', ({ redis }) => rate(redis.operationsPerSecond)],
        ['Redis CPU/op', ({ redis }) => shown(redis.serverCpuUs, duration)],
      ]),
    ),
    ...scripts.flatMap((row) => [
      ...warmUpLines(row.name, row.warmUp, row.serverCpuUs),
      ...errorLines(row.name, row),
      ...errorLines(`${row.name} on Redis`, row.redis),
    ]),
    ...section(
      delayed,
      table(delayed, [
        [`MULTI, ${roundTripMs} ms between the nodes`, ({ title }) => `  ${title}`],
        RATE,
        P50,
        ['round trips', ({ p50Ms }) => shown(p50Ms, (ms) => (ms / roundTripMs).toFixed(1))],
        ...COUNTS,
      ]),
    ),
    ...delayed.flatMap((row) => errorLines(row.name, row)),
    '',
    'CPU time is that of all servers. A job is two scripts: one adds it, and one takes it.',
    'round trips: p50 ÷ the injected round trip. A single client pauses for two between its transactions.',
  ],
});

async function besideEtcd(loads: Load[], values: SuiteValues, host: Host) {
  const durationS = values.durationS / values.rounds;
  const times = { durationS, warmupS: durationS / 4, warmupRoundS: values.warmupS / loads.length };
  const settings = { ...values, ...times, loads, valueBytes: 100, seed: 1, endpoints: 'leader' } as const;
  const { contestants } = await startContestants(settings, host);
  return runContest('etcd', contestants, settings, host.shell);
}

async function besideRedis(
  rows: Row[],
  { dataParent, kvd, maxWarmupS, warmupS, durationS }: SuiteValues,
  host: Host,
) {
  const redis = await host.serverGroup(REDIS, dataParent);
  await startRedis(redis, 0);
  const cluster = await host.startCluster({ dataParent, kvd });
  const results: (Measured & { redis: RowResult })[] = [];
  for (const row of rows) {
    host.shell.say(row.title);
    const times = { warmupS: row === rows[0] ? warmupS : warmupS / 4, durationS };
    results.push({
      name: row.name,
      title: row.title,
      ...(await measureRow(row, { servers: cluster, maxWarmupS, ...times }, host)),
      redis: await measureRow(row, { servers: redis, warmupS: 0, durationS: durationS / 4 }, host),
    });
  }
  return results;
}

async function overDelayedLinks(rows: Row[], values: SuiteValues, host: Host): Promise<Measured[]> {
  const { dataParent, kvd, roundTripMs } = values;
  const servers = await host.startCluster({
    dataParent,
    kvd,
    links: host.track(new DelayedLinks(roundTripMs)),
  });
  const results: Measured[] = [];
  for (const row of rows) {
    host.shell.say(row.title);
    // The delay dwarfs the cost of unoptimized code, so a short warm-up is enough.
    const times = { warmupS: row === rows[0] ? values.warmupS / 4 : 0, durationS: 2 * values.durationS };
    results.push({
      name: row.name,
      title: row.title,
      ...(await measureRow(row, { servers, roundTripMs, ...times }, host)),
    });
  }
  return results;
}

function section(rows: readonly unknown[], lines: readonly string[]): string[] {
  return rows.length === 0 ? [] : ['', ...lines];
}

function rate(perSecond: number): string {
  return perSecond < 100 ? perSecond.toFixed(1) : grouped(perSecond);
}
