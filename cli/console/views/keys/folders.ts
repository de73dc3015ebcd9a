/** Keys as paths. A folder is a prefix that ends with a delimiter, which stays in its name: `a/` and `a:` differ. */
import { plural } from '../../../../src/base/quantity.ts';
import { escapeKey } from './escapes.ts';
import type { ListedKey } from './key-search.ts';

export const DELIMITERS = '/:';

/** Both are in the escaped form. */
export interface Crumb {
  readonly name: string;
  readonly prefix: string;
}

/** The folders that contain a prefix, outermost first. */
export function crumbsOf(prefix: Uint8Array): Crumb[] {
  const ends = [...prefix].flatMap((byte, i) => (isDelimiter(byte) ? [i + 1] : []));
  return ends.map((end, i) => ({
    name: escapeKey(prefix.subarray(ends[i - 1] ?? 0, end)),
    prefix: escapeKey(prefix.subarray(0, end)),
  }));
}

/** A key's name within the innermost folder of a prefix. A key that equals the folder keeps its whole name. */
export function nameWithin(prefix: Uint8Array, key: Uint8Array): string {
  return escapeKey(key.subarray(prefix.findLastIndex(isDelimiter) + 1)) || escapeKey(key);
}

export function describeRows(rows: readonly ListedKey[]): string {
  const folders = rows.filter(({ isFolder }) => isFolder).length;
  const keys = plural(rows.length - folders, 'key');
  return folders === 0 ? keys : `${plural(folders, 'folder')}, ${keys}`;
}

function isDelimiter(byte: number): boolean {
  return DELIMITERS.includes(String.fromCharCode(byte));
}
