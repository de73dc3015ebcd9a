/** Borderless tables with aligned columns; the only file that imports cli-table3. */
import { stripVTControlCharacters } from 'node:util';
import Table from 'cli-table3';
import type { Colour } from './colour.ts';
import type { Output } from './output.ts';

export interface Column {
  readonly title: string;
  /** Use `right` for numbers. */
  readonly align?: 'left' | 'right';
  /** If set, the column may be dropped on a narrow terminal. Higher values are dropped first. */
  readonly dropOrder?: number;
  /** Omit the column if every cell is empty. */
  readonly isOptional?: boolean;
}

export interface TableStyle {
  readonly colour: Colour;
  /** The terminal width in columns. Undefined means unlimited. */
  readonly width?: number;
}

const NO_LINES = {
  top: '',
  'top-mid': '',
  'top-left': '',
  'top-right': '',
  bottom: '',
  'bottom-mid': '',
  'bottom-left': '',
  'bottom-right': '',
  left: '',
  'left-mid': '',
  mid: '',
  'mid-mid': '',
  right: '',
  'right-mid': '',
  middle: '  ',
} as const;

/** A pipe has no right edge, and a script that reads it needs the same columns every time. */
export function styleOf({ colour, columns, isTerminal }: Output): TableStyle {
  return isTerminal ? { colour, width: columns } : { colour };
}

const GAP = 2;

/** Returns newline-terminated lines. Cells may be coloured, but must not contain newlines. */
export function renderTable(
  allColumns: readonly Column[],
  allRows: readonly (readonly string[])[],
  { colour, width }: TableStyle,
): string {
  const used = allColumns
    .map((_, i) => i)
    .filter((i) => !allColumns[i]!.isOptional || allRows.some((row) => row[i] !== ''));
  const shown = width === undefined ? used : fitting(used, allColumns, allRows, width);
  const columns = shown.map((i) => allColumns[i]!);
  const rows = allRows.map((row) => shown.map((i) => row[i]!));
  const table = new Table({
    head: columns.map((column) => colour.bold(column.title)),
    chars: NO_LINES,
    colAligns: columns.map((column) => column.align ?? 'left'),
    style: { 'padding-left': 0, 'padding-right': 0, head: [], border: [], compact: true },
  });
  for (const row of rows) table.push([...row]);
  return table
    .toString()
    .split('\n')
    .map((line) => `${line.trimEnd()}\n`)
    .join('');
}

/** The columns of `used` that fit in `width`. */
function fitting(
  used: readonly number[],
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
  width: number,
): number[] {
  const widthOf = (i: number) =>
    Math.max(columns[i]!.title.length, ...rows.map((row) => stripVTControlCharacters(row[i]!).length));
  const shown = [...used];
  while (shown.reduce((sum, i) => sum + widthOf(i) + GAP, -GAP) > width) {
    const droppable = shown.filter((i) => columns[i]!.dropOrder !== undefined);
    if (droppable.length === 0) break;
    const least = droppable.reduce((a, b) => (columns[b]!.dropOrder! > columns[a]!.dropOrder! ? b : a));
    shown.splice(shown.indexOf(least), 1);
  }
  return shown;
}

/** Renders name-value pairs, one per line, with the values aligned. */
export function renderFacts(facts: readonly (readonly [string, string])[], colour: Colour): string {
  const width = Math.max(...facts.map(([name]) => name.length));
  return facts.map(([name, fact]) => `${colour.dim(name.padEnd(width))}  ${fact}\n`).join('');
}
