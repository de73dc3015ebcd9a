/** Arithmetic on measurements that may be unknown. */

/** Null if there are no values or one is unknown. */
export function median(values: readonly (number | null)[]): number | null {
  const sorted = allKnown(values)?.sort((a, b) => a - b);
  if (sorted === undefined) return null;
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

/** A copy; null if there are no values or one is unknown. */
export function allKnown(values: readonly (number | null)[]): number[] | null {
  const known = values.filter((value) => value !== null);
  return known.length === values.length && known.length > 0 ? known : null;
}

export function errorCount(errorsByCode: Readonly<Record<string, number>>): number {
  return Object.values(errorsByCode).reduce((sum, count) => sum + count, 0);
}

/** The growth of a counter between two readings, divided by `count`; null if a reading is missing or `count` is 0. */
export function growthPer(before: number | undefined, after: number | undefined, count = 1): number | null {
  return before === undefined || after === undefined || count === 0 ? null : (after - before) / count;
}
