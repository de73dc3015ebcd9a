/** The parts of the text report that all comparisons share. */
import { errorCount, median } from '../../harness/statistics.ts';
import { duration, grouped, shown, textTable } from '../../harness/table.ts';
import type { Turn } from '../../load/turn.ts';
import { warmUpLines } from '../../load/warm-up.ts';
import type { ComparisonSettings } from './options.ts';
import {
  type LoadResult,
  type Measured,
  type Metric,
  type Pair,
  type Rival,
  type Summary,
  summarize,
} from './result.ts';

/** Above this share of a core, the load generator's single thread may be the bottleneck. */
const GENERATOR_BUSY_CORES = 0.9;

export const TITLES = {
  quoral: 'Quoral',
  redis: 'Redis',
  etcd: 'etcd',
  other: 'Other build',
  plaintext: 'Plaintext',
} as const;

export type MetricRow<M> = readonly [name: string, metric: M, format: (value: number) => string];

export const SERVER_METRICS: readonly MetricRow<Metric>[] = [
  ['ops/s', 'operationsPerSecond', grouped],
  ['p50', 'p50Us', duration],
  ['p99', 'p99Us', duration],
  ['server µs/op', 'serverCpuUs', (us) => us.toFixed(1)],
];

const METRICS: typeof SERVER_METRICS = [
  ...SERVER_METRICS,
  ['client cores', 'generatorCores', (cores) => cores.toFixed(2)],
];

export function methodLine({ rounds, durationS, keys, valueBytes }: ComparisonSettings): string {
  const data = `${grouped(keys)} keys, ${valueBytes} B values`;
  return `${data}; ${rounds} × ${durationS} s per load and store, alternating, after a warm-up`;
}

function mediansLine(rival: Rival): string {
  return `Values are medians over the rounds. ratio, range: median and range of Quoral / ${TITLES[rival]} per round.`;
}

export function legendLines(rival: Rival): string[] {
  return [
    mediansLine(rival),
    'server µs/op: user + system CPU time of all three processes. client cores: CPU use of the load generator (one thread).',
  ];
}

/** The table of one load, followed by its warnings. */
export function formatLoad<R extends Rival>(
  { load, rounds, warmUp }: LoadResult<R>,
  rival: R,
  ourTitle: string = TITLES.quoral,
): string[] {
  const turnsOf = (store: 'quoral' | R): Turn[] => rounds.map((round) => round[store]);
  return [
    ...metricTable(load.name, rounds, rival, METRICS, ourTitle),
    ...warmUpLines(ourTitle, warmUp, median(turnsOf('quoral').map((turn) => turn.serverCpuUs))),
    ...warnings(ourTitle, turnsOf('quoral')),
    ...warnings(TITLES[rival], turnsOf(rival)),
  ];
}

function metricTable<R extends Rival, M extends string>(
  title: string,
  rounds: readonly NoInfer<Pair<R, Measured<M>>>[],
  rival: R,
  metrics: readonly MetricRow<M>[],
  ourTitle: string = TITLES.quoral,
): string[] {
  const rows = metrics.map(([name, metric, format]) => {
    const summary = summarize(rounds, rival, metric);
    return [
      `  ${name}`,
      shown(summary.quoral, format),
      shown(summary.rival, format),
      ...ratioCells(summary.ratio),
    ];
  });
  return textTable([[title, ourTitle, TITLES[rival], 'ratio', 'range'], ...rows]);
}

/** The median and the range. */
export function ratioCells(ratio: Summary['ratio']): string[] {
  if (ratio === null) return [];
  return [ratio.median.toFixed(2), `${ratio.min.toFixed(2)}–${ratio.max.toFixed(2)}`];
}

function warnings(title: string, turns: readonly Turn[]): string[] {
  const lines: string[] = [];
  const lost = turns.reduce((sum, turn) => sum + turn.connectionsLost, 0);
  if (lost > 0) lines.push(`connections lost: ${grouped(lost)}`);
  if (turns.some((turn) => turn.generatorCores > GENERATOR_BUSY_CORES)) {
    lines.push(
      'the load generator was saturated and may have limited throughput; CPU per operation is still valid',
    );
  }
  return [...errorWarning(title, turns), ...lines.map((line) => `  ! ${title}: ${line}`)];
}

function errorWarning(title: string, turns: readonly Pick<Turn, 'errors'>[]): string[] {
  const errors = turns.reduce((sum, turn) => sum + errorCount(turn.errors), 0);
  const codes = [...new Set(turns.flatMap((turn) => Object.keys(turn.errors)))].sort().join(', ');
  return errors === 0 ? [] : [`  ! ${title}: ${grouped(errors)} errors, not counted as operations: ${codes}`];
}
