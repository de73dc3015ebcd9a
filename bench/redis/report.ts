/** The report of a comparison with Redis as text. */
import { environmentLine, errorCount } from '../report.js';
import { duration, grouped, textTable } from '../text-table.js';
import type { Turn } from '../turn.js';
import {
  floorRounds,
  type LoadResult,
  type Metric,
  type RedisComparison,
  SERVERS,
  type ServerName,
  type Summary,
  summarize,
} from './result.js';

/** From this share of a core on, the generator's one thread is taken for the bottleneck. */
const GENERATOR_BUSY_CORES = 0.9;

const TITLES: Readonly<Record<ServerName, string>> = { quoral: 'Quoral', redis: 'Redis' };

const METRICS: readonly [name: string, metric: Metric, format: (value: number) => string][] = [
  ['ops/s', 'operationsPerSecond', grouped],
  ['p50', 'p50Us', duration],
  ['p99', 'p99Us', duration],
  ['server µs/op', 'serverCpuUs', (us) => us.toFixed(1)],
];

export function formatRedisComparison(result: RedisComparison): string {
  const { rounds, durationS, keys, valueBytes } = result.settings;
  const data = `${grouped(keys)} keys, values of ${valueBytes} B, logs synced every second`;
  const lines = [
    environmentLine(result.environment),
    `Quoral: three nodes. Redis ${result.redisVersion}: a primary with two replicas. ${data}`,
    `${rounds} × ${durationS} s of each load on each, in turns, after a round that does not count`,
    ...result.loads.flatMap((load) => ['', ...formatLoad(load), ...formatFloor(load)]),
    '',
    'Medians over the rounds. Ratio: Quoral / Redis within each round, its median and its range. Server CPU: user + system',
    'of all three processes. Both are asked by the Redis protocol, by the same code.',
    'get: Quoral reads a majority of the replicas, Redis its primary alone.',
    'set, incr: done when two of the three have it; Redis is asked by one WAIT 1 at the end of each pipeline.',
    '16×16: 16 connections with 16 commands in each pipeline, whose latency is that of the whole pipeline.',
  ];
  return `${lines.join('\n')}\n`;
}

function formatFloor(result: LoadResult): string[] {
  const rounds = floorRounds(result.rounds);
  if (rounds.length === 0) return [];
  const table = formatLoad({ ...result, rounds }, { ...TITLES, quoral: 'Floor' });
  return [
    '',
    ...table,
    '  Floor: three processes of Node that pass the messages of a get, and do nothing else',
  ];
}

function formatLoad({ load, rounds }: LoadResult, titles = TITLES): string[] {
  const rows = METRICS.map(([name, metric, format]) => {
    const summary = summarize(rounds, metric);
    const values = SERVERS.map((server) => shown(summary[server], format));
    return [`  ${name}`, ...values, ...ratioCells(summary)];
  });
  const head = [load.name, ...SERVERS.map((server) => titles[server]), 'ratio', 'range'];
  const turnsOf = (server: ServerName) => rounds.map((round) => round[server]);
  return [
    ...textTable([head, ...rows]),
    ...SERVERS.flatMap((server) => warnings(titles[server], turnsOf(server))),
  ];
}

function shown(value: number | null, format: (value: number) => string): string {
  return value === null ? 'unknown' : format(value);
}

function ratioCells({ ratio }: Summary): string[] {
  if (ratio === null) return [];
  return [ratio.median.toFixed(2), `${ratio.min.toFixed(2)}–${ratio.max.toFixed(2)}`];
}

function warnings(title: string, turns: readonly Turn[]): string[] {
  const lines: string[] = [];
  const errors = turns.reduce((sum, turn) => sum + errorCount(turn.errors), 0);
  const codes = [...new Set(turns.flatMap((turn) => Object.keys(turn.errors)))].sort();
  if (errors > 0) lines.push(`${grouped(errors)} errors, which are no operations: ${codes.join(', ')}`);
  const lost = turns.reduce((sum, turn) => sum + turn.connectionsLost, 0);
  if (lost > 0) lines.push(`connections lost: ${grouped(lost)}`);
  if (turns.some((turn) => turn.generatorCores > GENERATOR_BUSY_CORES)) {
    lines.push(
      'the generator used its whole thread: it may have been the bottleneck; CPU per operation still holds',
    );
  }
  return lines.map((line) => `  ! ${title}: ${line}`);
}
