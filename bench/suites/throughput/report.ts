/** The text report of the throughput runs. */
import { environmentLine } from '../../harness/environment.ts';
import { errorCount } from '../../harness/statistics.ts';
import type { Column } from '../../harness/table.ts';
import { duration, grouped, latencyColumns, table } from '../../harness/table.ts';
import type { LatencyBucket, LatencySummary } from '../../load/histogram.ts';
import { warmUpLines } from '../../load/warm-up.ts';
import type { BenchResult, CpuPerOperation, RunResult, RunSettings } from './result.ts';

const BAR_CHARACTERS = 40;
/** A backlog below this is normal jitter. */
const OVERDUE_S = 0.1;
/** Above this share of a core, the load generator's single thread may be the bottleneck. */
const GENERATOR_BUSY_CORES = 0.9;

/** Each run in detail, and a summary table if there are several. */
export function formatResult(result: BenchResult): string[] {
  const lines = [environmentLine(result.environment)];
  for (const run of result.runs) lines.push('', ...formatRun(run));
  if (result.runs.length > 1) lines.push('', ...table(result.runs, SUMMARY_COLUMNS));
  lines.push('', ...footnotes(result.runs));
  return lines;
}

export function formatRun(run: RunResult): string[] {
  const facts = [
    ['throughput', throughput(run)],
    ['latency', latency(run.latencyUs)],
    ...(run.readLatencyUs ? [['  of gets', latency(run.readLatencyUs)]] : []),
    ...(run.writeLatencyUs ? [['  of sets', latency(run.writeLatencyUs)]] : []),
    ['errors', errors(run)],
    ...(typeof run.rounds === 'number' ? [['rounds', `${run.rounds.toFixed(2)} per operation`]] : []),
    ['server CPU', serverCpu(run)],
    ['memory', memory(run)],
    ['generator', `${cpu(run.generatorCpu)}, ${run.generatorCores.toFixed(2)} cores`],
    ...(run.openLoop ? [['sent late by', sendDelay(run)]] : []),
  ] as [string, string][];
  return [
    `${run.name}: ${describe(run)}`,
    ...facts.map(([name, fact]) => `  ${name.padEnd(13)} ${fact}`),
    ...warmUpLines(run.name, run.warmUp, run.serverCpu?.us ?? null),
    ...warnings(run).map((warning) => `  ! ${warning}`),
    ...formatBuckets(run.latencyBuckets),
  ];
}

const PERCENTILES = latencyColumns('p50', 'p95', 'p99', 'p99_9', 'max');

const SUMMARY_COLUMNS: readonly Column<RunResult>[] = [
  ['run', (run) => run.name],
  ['ops/s', (run) => grouped(run.operationsPerSecond)],
  ...PERCENTILES,
  ['server µs/op', (run) => run.serverCpu?.us.toFixed(1) ?? 'unknown'],
  ['errors', (run) => grouped(errorCount(run.errors))],
];

export function formatBuckets(buckets: readonly LatencyBucket[]): string[] {
  const total = buckets.reduce((sum, bucket) => sum + bucket.count, 0);
  const highest = Math.max(...buckets.map((bucket) => bucket.count));
  return buckets.map(({ upToUs, count }) => {
    const bar = '█'.repeat(Math.round((count / highest) * BAR_CHARACTERS)) || (count > 0 ? '▏' : '');
    const share = `${((count / total) * 100).toFixed(2)} %`;
    return `  ≤ ${bound(upToUs).padStart(6)} ${share.padStart(8)}  ${bar}`.trimEnd();
  });
}

function describe({ settings, cluster }: RunResult): string {
  const parts = [loop(settings), `${grouped(settings.keys)} keys ${settings.distribution}`];
  parts.push(`${settings.valueBytes} B values`, cluster.nodes === 1 ? 'one node' : `${cluster.nodes} nodes`);
  if (cluster.storage !== null) parts.push(`storage ${cluster.storage}`);
  if (cluster.fsync !== null) parts.push(`fsync ${cluster.fsync}`);
  if (settings.r !== 0) parts.push(`R=${settings.r}`);
  if (settings.w !== 0) parts.push(`W=${settings.w}`);
  return parts.join(', ');
}

function loop(settings: RunSettings): string {
  return settings.rate === null ? 'closed loop' : `open loop at ${grouped(settings.rate)}/s`;
}

function throughput(run: RunResult): string {
  return `${grouped(run.operationsPerSecond)} ops/s (${grouped(run.operations)} in ${run.seconds.toFixed(1)} s)`;
}

function latency(latencyUs: LatencySummary): string {
  if (latencyUs.count === 0) return 'none';
  return PERCENTILES.map(([name, cell]) => `${name} ${cell({ latencyUs })}`).join('  ');
}

function errors(run: RunResult): string {
  const codes = Object.entries(run.errors).map(([code, count]) => `${code} ${grouped(count)}`);
  if (run.warmupErrors > 0) codes.push(`${grouped(run.warmupErrors)} during the warm-up`);
  return codes.length === 0 ? 'none' : codes.join(', ');
}

function serverCpu(run: RunResult): string {
  if (run.serverCpu === null) return 'unknown: a node did not report its CPU time';
  const nodes = run.nodes.map((node) => `${node.name} ${node.cores?.toFixed(2)}`).join(', ');
  return `${cpu(run.serverCpu)}, cores: ${nodes}`;
}

function cpu(use: CpuPerOperation): string {
  return `${use.us.toFixed(1)} µs/op (user ${use.userUs.toFixed(1)}, system ${use.systemUs.toFixed(1)})`;
}

function memory(run: RunResult): string {
  const mebibytes = (bytes: number) => `${grouped(bytes / 2 ** 20)} MiB`;
  return run.nodes
    .map(({ name, rssBytes }) => `${name} ${rssBytes === null ? 'unknown' : mebibytes(rssBytes)}`)
    .join(', ');
}

function sendDelay({ openLoop }: RunResult): string {
  return `p50 ${duration(openLoop!.sendDelayP50Us)}  p99 ${duration(openLoop!.sendDelayP99Us)} (part of the latency)`;
}

function warnings(run: RunResult): string[] {
  const lines: string[] = [];
  const { openLoop, connectionsLost, generatorCores } = run;
  if (openLoop !== null && openLoop.overdue > run.settings.rate! * OVERDUE_S) {
    lines.push(
      `${grouped(openLoop.overdue)} operations were due and not sent: the rate exceeds the cluster’s throughput`,
    );
  }
  if (connectionsLost > 0)
    lines.push(`${connectionsLost} of ${run.settings.connections} connections were lost`);
  // An open loop polls, so it is always busy.
  if (openLoop === null && generatorCores > GENERATOR_BUSY_CORES) {
    lines.push('the load generator was saturated and may have limited throughput');
  }
  return lines;
}

function footnotes(runs: readonly RunResult[]): string[] {
  const lines = [
    'server CPU: user + system time of all nodes, per operation. Errors do not count as operations.',
  ];
  if (runs.some((run) => typeof run.rounds === 'number'))
    lines.push('rounds: round trips to the replicas per atomic operation; batched operations share them.');
  if (runs.some((run) => run.openLoop === null)) {
    lines.push(
      'Closed loop: each request waits for the previous response, so a stall delays few requests and is underreported',
      '(coordinated omission). Use --rate to measure latency under a fixed load.',
    );
  }
  return lines;
}

function bound(us: number): string {
  if (us < 1000) return `${us} µs`;
  return us < 1_000_000 ? `${us / 1000} ms` : `${us / 1_000_000} s`;
}
