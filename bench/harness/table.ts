/** Text tables, and the formats of their cells. */
import type { LatencySummary } from '../load/histogram.ts';

export type Column<Row> = readonly [heading: string, cell: (row: Row) => string];

export function table<Row>(
  rows: readonly Row[],
  columns: readonly Column<NoInfer<Row>>[],
  ...footers: string[][]
): string[] {
  const cells = rows.map((row) => columns.map(([, cell]) => cell(row)));
  return textTable([columns.map(([heading]) => heading), ...cells, ...footers]);
}

export function latencyColumns(...points: (keyof LatencySummary)[]): Column<{ latencyUs: LatencySummary }>[] {
  return points.map((point) => [point.replace('_', '.'), (row) => duration(row.latencyUs[point])]);
}

/** The first column is aligned left, and the others right. */
export function textTable(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    row.forEach((cell, column) => {
      widths[column] = Math.max(widths[column] ?? 0, cell.length);
    });
  }
  return rows.map((row) =>
    row
      .map((cell, column) => (column === 0 ? cell.padEnd(widths[0]!) : cell.padStart(widths[column]!)))
      .join('   ')
      .trimEnd(),
  );
}

/** A number with separators between thousands. */
export function grouped(value: number): string {
  return String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ',');
}

/** Microseconds as milliseconds, or as seconds from ten on, with about three digits. */
export function duration(us: number): string {
  if (us >= 10_000_000) return `${(us / 1e6).toFixed(1)} s`;
  const ms = us / 1000;
  return `${ms.toFixed(ms < 1 ? 3 : ms < 100 ? 2 : 1)} ms`;
}

export function shown(value: number | null, format: (value: number) => string): string {
  return value === null ? 'unknown' : format(value);
}
