/** The tables of `npm run bench -- backup`. */
import { allKnown, median } from '../../harness/statistics.ts';
import { type Column, duration, grouped, shown, table } from '../../harness/table.ts';
import type { Round, Window } from './rounds.ts';

export interface LoadRow {
  readonly load: string;
  readonly rounds: readonly Round[];
}

export interface StoreRow {
  readonly store: string;
  readonly fullS: number;
  readonly fullBytes: number;
  /** The files of the directory at the end. */
  readonly fulls: number;
  readonly increments: number;
  readonly restoreS: number;
  readonly keys: number;
  readonly restoredKeys: number;
}

type Figure = (round: Round) => number | null;

const ratio = (a: number | null, b: number | null) => (a === null || !b ? null : a / b);
const cores = ({ nodesCpuUs, seconds }: Window) => ratio(nodesCpuUs, seconds * 1e6);
const growth: Figure = ({ paused, following }) => ratio(cores(following), cores(paused));

const percent = (share: number) => `${(100 * share).toFixed(1)} %`;
const micros = (us: number) => `${us.toFixed(1)} µs`;
const times = (factor: number) => factor.toFixed(2);

function medianColumn(heading: string, figure: Figure, format: (value: number) => string): Column<LoadRow> {
  return [heading, ({ rounds }) => shown(median(rounds.map(figure)), format)];
}

function rangeColumn(heading: string, figure: Figure): Column<LoadRow> {
  const text = (all: number[]) =>
    `${times(median(all)!)} (${times(Math.min(...all))}–${times(Math.max(...all))})`;
  return [
    heading,
    ({ rounds }) => {
      const all = allKnown(rounds.map(figure));
      return all === null ? 'unknown' : text(all);
    },
  ];
}

const TOTALS: readonly Column<LoadRow>[] = [
  ['load', ({ load }) => load],
  medianColumn('writes/s', ({ following }) => following.operations / following.seconds, grouped),
  medianColumn('bytes/s', ({ following }) => following.bytes / following.seconds, grouped),
  medianColumn('nodes, paused', ({ paused }) => cores(paused), percent),
  medianColumn('following', ({ following }) => cores(following), percent),
  rangeColumn('ratio', growth),
  medianColumn('kvcli', ({ following }) => ratio(following.kvcliCpuUs, following.seconds * 1e6), percent),
];

const PER_WRITE: readonly Column<LoadRow>[] = [
  ['per write', ({ load }) => load],
  medianColumn('bytes', ({ following }) => ratio(following.bytes, following.operations), grouped),
  medianColumn('nodes, paused', ({ paused }) => ratio(paused.nodesCpuUs, paused.operations), micros),
  medianColumn('added', addedUs, micros),
  medianColumn('kvcli', ({ following }) => ratio(following.kvcliCpuUs, following.operations), micros),
  medianColumn('p99, paused', ({ paused }) => paused.p99Us, duration),
  medianColumn('following', ({ following }) => following.p99Us, duration),
  rangeColumn('ratio', ({ paused, following }) => ratio(following.p99Us, paused.p99Us)),
];

const STORES: readonly Column<StoreRow>[] = [
  ['store', ({ store }) => store],
  ['first backup', ({ fullS }) => `${fullS.toFixed(1)} s`],
  ['bytes', ({ fullBytes }) => grouped(fullBytes)],
  ['full backups', ({ fulls }) => grouped(fulls)],
  ['increments', ({ increments }) => grouped(increments)],
  ['restore', ({ restoreS }) => `${restoreS.toFixed(1)} s`],
  ['keys restored', ({ restoredKeys }) => grouped(restoredKeys)],
];

export function report({ loads, stores }: { loads: LoadRow[]; stores: StoreRow[] }): string[] {
  const writing = loads.filter(({ rounds }) => rounds[0]!.following.operations > 0);
  return [
    '',
    'CPU is in percent of one core.',
    ...table(loads, TOTALS),
    '',
    ...table(writing, PER_WRITE),
    '',
    ...table(stores, STORES),
  ];
}

function addedUs({ paused, following }: Round): number | null {
  const [before, after] = [paused, following].map((window) => ratio(window.nodesCpuUs, window.operations));
  return before == null || after == null ? null : after - before;
}
