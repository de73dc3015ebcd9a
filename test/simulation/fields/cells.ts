/**
 * The hashes of a run with `--fields`. A *cell* is a set of fields that are always written together, and so have one value and one
 * deadline. The checkers of transactions take each cell for a key.
 */
export interface Cell {
  readonly hash: string;
  readonly name: string;
  readonly fields: readonly string[];
}

export const HASH_KEYS: readonly string[] = ['hash0', 'hash1'];
/** By hash. The widest cell has more fields than one request purges. */
const WIDTHS = [
  [1, 1, 3],
  [1, 2, 36],
] as const;

/** The fields of a hash's cells alternate in its order. */
export const CELLS: readonly Cell[] = HASH_KEYS.flatMap((hash, i) =>
  WIDTHS[i]!.map((length, cell) => ({
    hash,
    name: `${hash}.${cell}`,
    fields: Array.from({ length }, (_, field) => `${field}.${cell}`),
  })),
);

export const cellsOf = (hash: string) => CELLS.filter((cell) => cell.hash === hash);

/** Empty for an absent cell. Fields that differ give a value that no client has written. */
export function cellValue(values: readonly string[]): string {
  return [...new Set(values)].join('|');
}

/** The name and value of each cell, from all fields of a hash. */
export function cellsIn(hash: string, contents: Readonly<Record<string, string>>): [string, string][] {
  return cellsOf(hash).map(({ name, fields }) => [
    name,
    cellValue(fields.map((field) => contents[field] ?? '')),
  ]);
}
