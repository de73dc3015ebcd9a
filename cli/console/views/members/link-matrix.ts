/** Selects the part of the link matrix that is worth showing, and rates its values. */
import type { OverviewLinks } from '../../../../src/base/overview.ts';

export type Measure = 'rttMs' | 'clockOffsetMs';

/** Values of this size are marked. `kvcli status` warns of the same clock offset. */
export const HIGH_MS: Readonly<Record<Measure, number>> = { rttMs: 100, clockOffsetMs: 1000 };

export interface Matrix {
  readonly columns: readonly string[];
  readonly rows: readonly { readonly name: string; readonly values: readonly (number | null)[] }[];
}

/**
 * At most `limit` rows and columns, in the order of their names. Of more members, those are kept that have the largest
 * values. A link that is down between two running members counts as the largest.
 * @param from the members that may have a row.
 */
export function matrixOf(
  links: OverviewLinks,
  measure: Measure,
  from: readonly string[],
  limit: number,
): Matrix {
  const { names, [measure]: values } = links;
  const all = names.map((_, i) => i);
  const isRunning = values.map((row) => row.some((value) => value !== null));
  const size = (i: number, j: number): number =>
    i === j || !isRunning[i] || !isRunning[j] ? 0 : Math.abs(values[i]![j] ?? Number.MAX_SAFE_INTEGER);
  const largest = (indexes: readonly number[], scoreOf: (index: number) => number): number[] =>
    indexes
      .map((index) => ({ index, score: scoreOf(index) }))
      .sort((a, b) => b.score - a.score)
      .slice(0, limit)
      .map(({ index }) => index)
      .sort((a, b) => a - b);
  const rows = largest(
    all.filter((i) => from.includes(names[i]!)),
    (i) => Math.max(...all.map((j) => size(i, j))),
  );
  const columns = largest(all, (j) => Math.max(0, ...rows.map((i) => size(i, j))));
  return {
    columns: columns.map((j) => names[j]!),
    rows: rows.map((i) => ({ name: names[i]!, values: columns.map((j) => values[i]![j] ?? null) })),
  };
}
