/** The result of `scale`, as `--json` saves it and as text. */
import { formatBytes } from '../../../src/base/quantity.ts';
import type { Column } from '../../harness/table.ts';
import { duration, grouped, table, textTable } from '../../harness/table.ts';
import type { Figure } from './figure.ts';
import { ROWS } from './rows.ts';
import type { ScaleSettings } from './settings.ts';
import { type Levels, STEADY_TTL_S, type SteadyInterval } from './steady.ts';

/** Measured at every size, because the other rows are relative to them. */
const BASE_ROWS = [
  { name: 'load', title: 'Loading the keys', target: '' },
  { name: 'set', title: 'Hot SET, pipelined: the unit', target: '' },
  { name: 'get', title: 'Hot GET, pipelined', target: '' },
];

export interface Cell extends Figure {
  readonly row: string;
  readonly store: 'Quoral' | 'Redis';
  readonly keys: number;
}

export interface SteadyResult {
  readonly intervals: readonly SteadyInterval[];
  /** Null if the run failed. */
  readonly levels: Levels | null;
  readonly problem: string | null;
}

export interface ScaleResult {
  /** The version of Redis, or why it was skipped. */
  readonly redis: string;
  readonly cells: readonly Cell[];
  readonly steady: SteadyResult | null;
}

export function cellLine(cell: Cell): string {
  const { target } = [...BASE_ROWS, ...ROWS].find(({ name }) => name === cell.row)!;
  const goal = target === '' || cell.store === 'Redis' ? '' : ` [target ${target}]`;
  return `${positionOf(cell)}: ${cell.text}${goal}${cell.note === undefined ? '' : ` (${cell.note})`}`;
}

function positionOf({ row, store, keys }: Cell): string {
  return `${row}, ${store} at ${grouped(keys)}`;
}

const STEADY_COLUMNS: readonly Column<SteadyInterval>[] = [
  ['minute', (row) => `${Number((row.endS / 60).toFixed(2))}`],
  ['writes/s', (row) => grouped(row.rate)],
  ['p99', (row) => duration(row.p99Us)],
  ['errors', (row) => grouped(row.errors)],
  ['RSS', (row) => formatBytes(Math.round(row.rssBytes))],
  ['disk', (row) => formatBytes(Math.round(row.diskBytes))],
  ['DBSIZE', (row) => grouped(row.dbsize)],
  ['tombstones', (row) => grouped(row.tombstones)],
];

export function intervalLine(interval: SteadyInterval): string {
  return `steady: ${STEADY_COLUMNS.map(([heading, cell]) => `${heading} ${cell(interval)}`).join(', ')}`;
}

export function formatScale({ redis, cells, steady }: ScaleResult, settings: ScaleSettings): string[] {
  const lines = [`three nodes, ${settings.valueBytes}-byte values; ${redis}`];
  if (settings.kvd !== undefined) lines.push(`nodes run ${settings.kvd}`);
  lines.push('', ...figureTable(cells, settings));
  const notes = cells
    .filter(({ note }) => note !== undefined)
    .map((cell) => `${positionOf(cell)}: ${cell.note}`);
  if (notes.length > 0) lines.push('', ...notes);
  if (steady !== null) lines.push('', ...steadyLines(steady, settings));
  return lines;
}

function figureTable(cells: readonly Cell[], { sizes }: ScaleSettings): string[] {
  const columns = ['Quoral', 'Redis']
    .flatMap((store) =>
      sizes.map((keys) => ({
        heading: `${store} ${grouped(keys)}`,
        cells: cells.filter((cell) => cell.store === store && cell.keys === keys),
      })),
    )
    .filter((column) => column.cells.length > 0);
  const rows = [...BASE_ROWS, ...ROWS]
    .filter(({ name }) => cells.some(({ row }) => row === name))
    .map(({ name, title, target }) => [
      title,
      target,
      ...columns.map((column) => column.cells.find(({ row }) => row === name)?.text ?? ''),
    ]);
  return textTable([['', 'target', ...columns.map(({ heading }) => heading)], ...rows]);
}

function steadyLines({ intervals, levels, problem }: SteadyResult, { rate, sizes }: ScaleSettings): string[] {
  const title = `Steady run: ${grouped(rate)} keys/s that live ${STEADY_TTL_S} s, beside ${grouped(sizes[1])} permanent keys`;
  if (levels === null) return [title, ...table(intervals, STEADY_COLUMNS), `failed: ${problem}`];
  const verdicts = [levels.rssBytes, levels.diskBytes, levels.dbsize, levels.tombstones].map(verdict);
  return [title, ...table(intervals, STEADY_COLUMNS, ['level', verdict(levels.rate), '', '', ...verdicts])];
}

function verdict(isLevel: boolean): string {
  return isLevel ? 'yes' : 'NO';
}
