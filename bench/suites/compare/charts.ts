/** Draws the two charts of `compare etcd`: the results per load, and latency through a kill. */
import type { Environment } from '../../harness/environment.ts';
import { grouped, shown } from '../../harness/table.ts';
import { INTERVAL_MS, type Interval, type KillResult } from './kill-timeline.ts';
import type { ComparisonSettings } from './options.ts';
import type { LoadResult } from './result.ts';
import { type Metric, summarize } from './result.ts';
import { BLUE, element, image, line, ORANGE, text } from './svg.ts';

export const STORES = ['quoral', 'etcd'] as const;
type Store = (typeof STORES)[number];

export interface EtcdComparison {
  readonly environment: Environment;
  readonly settings: ComparisonSettings & { readonly killRate: number };
  readonly etcdVersion: string;
  readonly loads: LoadResult<'etcd'>[];
  readonly kills: Readonly<Record<Store, KillResult>>;
}

const WIDTH = 840;
const COLOURS: Readonly<Record<Store, string>> = { quoral: BLUE, etcd: ORANGE };
const BOLD = { 'font-weight': 'bold' };
const RIGHT_ALIGNED = { 'text-anchor': 'end' };
const CENTRED = { 'text-anchor': 'middle' };

interface Panel {
  readonly title: string;
  readonly hint: string;
  readonly metric: Metric;
  readonly format: (value: number) => string;
}

const PANELS: readonly Panel[] = [
  {
    title: 'Operations per second',
    hint: 'higher is better',
    metric: 'operationsPerSecond',
    format: grouped,
  },
  { title: 'p99 latency', hint: 'lower is better', metric: 'p99Us', format: (us) => latency(us / 1000) },
  {
    title: 'Server CPU per operation',
    hint: 'lower is better',
    metric: 'serverCpuUs',
    format: (us) => `${us.toFixed(us < 10 ? 1 : 0)} µs`,
  },
];

const BARS = { left: 100, top: 124, panelWidth: 245, lengthMax: 165, thickness: 16, rowHeight: 48 };

export function comparisonChart(result: EtcdComparison): string {
  const { loads, settings, environment, etcdVersion } = result;
  const bottom = rowTop(loads.length);
  const method = `Medians of ${settings.rounds} rounds, ${settings.valueBytes} B values, ${environment.cpus} cores for servers and client.`;
  return image(WIDTH, bottom + 20, 'Quoral and etcd: three nodes, fsynced writes, linearizable reads', [
    ...legend('quoral', 'Quoral', 10, 50),
    ...legend('etcd', `etcd ${etcdVersion}`, 100, 50),
    ...loads.map(({ load }, row) => text(10, rowTop(row) + BARS.thickness + 5, load.name, BOLD)),
    ...PANELS.flatMap((panel, column) => barPanel(result, panel, BARS.left + column * BARS.panelWidth)),
    text(10, bottom + 10, `50×1: 50 connections, 1 request in flight on each. ${method}`, {
      'font-size': 12,
    }),
  ]);
}

function rowTop(row: number): number {
  return BARS.top + row * BARS.rowHeight;
}

function barPanel({ loads }: EtcdComparison, { title, hint, metric, format }: Panel, x: number): string[] {
  const rows = loads.map(({ rounds }) => summarize(rounds, 'etcd', metric));
  const largest = Math.max(1, ...rows.flatMap(({ quoral, rival }) => [quoral ?? 0, rival ?? 0]));
  const bar = (value: number | null, y: number, fill: string) => {
    const width = ((value ?? 0) / largest) * BARS.lengthMax;
    return [
      element('rect', { x, y, width, height: BARS.thickness, fill }),
      text(x + width + 6, y + BARS.thickness - 3, shown(value, format), { fill }),
    ];
  };
  return [
    text(x, BARS.top - 32, title, BOLD),
    text(x, BARS.top - 15, hint, { 'font-size': 12 }),
    ...rows.flatMap(({ quoral, rival }, row) => [
      ...bar(quoral, rowTop(row), COLOURS.quoral),
      ...bar(rival, rowTop(row) + BARS.thickness + 2, COLOURS.etcd),
    ]),
  ];
}

/** The latency axis is logarithmic, from 1 ms to 10 s. Errors are marked in one lane per store above it. */
const PLOT = { left: 70, right: WIDTH - 20, top: 126, bottom: 346, decades: 4, errorLane: 98 };

export function killChart({ kills, settings, etcdVersion }: EtcdComparison): string {
  const starts = STORES.flatMap((store) => kills[store].timeline.map(({ startMs }) => startMs));
  const fromMs = Math.min(0, ...starts);
  const toMs = Math.max(0, ...starts) + INTERVAL_MS;
  const xOf = (ms: number) => PLOT.left + ((ms - fromMs) / (toMs - fromMs)) * (PLOT.right - PLOT.left);
  const caption =
    `Seconds since the kill. Each point is the slowest successful operation started in ${INTERVAL_MS} ms, ` +
    `at ${grouped(settings.killRate)} operations per second.`;
  return image(WIDTH, PLOT.bottom + 52, 'Latency through kill -9', [
    ...legend('quoral', `Quoral, one node killed: ${killSummary(kills.quoral)}`, 10, 48),
    ...legend('etcd', `etcd ${etcdVersion}, leader killed: ${killSummary(kills.etcd)}`, 10, 68),
    ...latencyAxis(),
    ...timeAxis(fromMs, toMs, xOf),
    text(PLOT.left - 8, PLOT.errorLane + 8, 'errors', RIGHT_ALIGNED),
    line([xOf(0), PLOT.errorLane - 10], [xOf(0), PLOT.bottom], { 'stroke-dasharray': '4 4' }),
    text(xOf(0) - 6, PLOT.top + 18, 'kill -9', { ...RIGHT_ALIGNED, ...BOLD }),
    ...STORES.flatMap((store, lane) => series(kills[store].timeline, COLOURS[store], lane, xOf)),
    text(10, PLOT.bottom + 42, caption, { 'font-size': 12 }),
  ]);
}

function killSummary({ longestGapMs, failed, inDoubt, unanswered }: KillResult): string {
  const errors = failed + inDoubt + unanswered;
  return `longest gap between responses ${latency(longestGapMs)}, ${grouped(errors)} ${errors === 1 ? 'error' : 'errors'}`;
}

function yOf(latencyMs: number): number {
  const decade = Math.min(PLOT.decades, Math.max(0, Math.log10(latencyMs)));
  return PLOT.bottom - (decade / PLOT.decades) * (PLOT.bottom - PLOT.top);
}

function latencyAxis(): string[] {
  return Array.from({ length: PLOT.decades + 1 }, (_, decade) => 10 ** decade).flatMap((ms) => [
    line([PLOT.left, yOf(ms)], [PLOT.right, yOf(ms)], { 'stroke-opacity': 0.35 }),
    text(PLOT.left - 8, yOf(ms) + 4, ms < 1000 ? `${ms} ms` : `${ms / 1000} s`, RIGHT_ALIGNED),
  ]);
}

function timeAxis(fromMs: number, toMs: number, xOf: (ms: number) => number): string[] {
  const stepMs = Math.ceil((toMs - fromMs) / 12_000) * 1000;
  const elements: string[] = [];
  for (let ms = Math.ceil(fromMs / stepMs) * stepMs; ms <= toMs; ms += stepMs) {
    elements.push(line([xOf(ms), PLOT.bottom], [xOf(ms), PLOT.bottom + 5]));
    elements.push(text(xOf(ms), PLOT.bottom + 20, `${ms / 1000}`, CENTRED));
  }
  return elements;
}

/** The line breaks at an interval in which no operation succeeded. */
function series(
  timeline: readonly Interval[],
  colour: string,
  lane: number,
  xOf: (ms: number) => number,
): string[] {
  const path = timeline.flatMap(({ startMs, maxLatencyUs }, i) => {
    if (maxLatencyUs === null) return [];
    const command = typeof timeline[i - 1]?.maxLatencyUs === 'number' ? 'L' : 'M';
    return `${command}${xOf(startMs + INTERVAL_MS / 2).toFixed(1)} ${yOf(maxLatencyUs / 1000).toFixed(1)}`;
  });
  const mark = {
    y: PLOT.errorLane - 4 + lane * 9,
    width: (xOf(INTERVAL_MS) - xOf(0)) * 0.8,
    height: 7,
    fill: colour,
  };
  return [
    element('path', {
      d: path.join(''),
      fill: 'none',
      stroke: colour,
      'stroke-width': 2,
      'stroke-linejoin': 'round',
    }),
    ...timeline
      .filter(({ errors }) => errors > 0)
      .map(({ startMs }) => element('rect', { x: xOf(startMs), ...mark })),
  ];
}

function legend(store: Store, label: string, x: number, y: number): string[] {
  const fill = COLOURS[store];
  return [
    element('rect', { x, y: y - 11, width: 12, height: 12, fill }),
    text(x + 18, y, label, { fill, ...BOLD }),
  ];
}

function latency(ms: number): string {
  return ms >= 1000 ? `${(ms / 1000).toFixed(1)} s` : `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
}
