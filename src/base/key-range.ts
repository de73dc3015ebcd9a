/**
 * Key order, and ranges in it. A *position* is a database's number and then a user key, one character per byte, so that positions
 * compare as strings. Unlike a stored prefix, a range within one database can match neither another database nor a system key.
 */
import { latin1, latin1Bytes, writeLatin1 } from './bytes.ts';
import { DATABASE_PREFIX_BYTES, databaseOf, storedKey } from './databases.ts';

/** Includes `from`, and excludes `to`. It is empty unless `from < to`. */
export interface KeyRange {
  readonly from: string;
  readonly to: string;
}

/** The position of the stored key or prefix `bytes[start, start + length)`, which must not be a system key. */
export function positionOf(bytes: Uint8Array, start = 0, length = bytes.length - start): string {
  const database = databaseOf(bytes, start, length);
  const skipped = database === 0 ? 0 : DATABASE_PREFIX_BYTES;
  return String.fromCharCode(database) + latin1(bytes, start + skipped, length - skipped);
}

/** The inverse of {@link positionOf}. */
export function storedKeyAt(position: string): Uint8Array {
  return storedKey(position.charCodeAt(0), latin1Bytes(position.slice(1)));
}

/** Like {@link storedKeyAt}, but faster: the keys of database 0 share one buffer, so any of them keeps all in memory. */
export function storedKeysAt(positions: readonly string[]): Uint8Array[] {
  const { buffer, byteOffset, length } = Buffer.allocUnsafe(
    positions.reduce((sum, each) => sum + each.length, 0),
  );
  const bytes = new Uint8Array(buffer, byteOffset, length);
  let end = 0;
  return positions.map((position) => {
    const at = end;
    end += position.length;
    writeLatin1(bytes, at, position);
    return storedKey(bytes[at]!, new Uint8Array(buffer, byteOffset + at + 1, position.length - 1));
  });
}

/** The positions that start with this one. */
export function prefixRange(prefix: string): KeyRange {
  let last = prefix.length - 1;
  while (prefix.charCodeAt(last) === 0xff) last--;
  return { from: prefix, to: prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1) };
}

/** The boundary just past a key, in the direction of a listing. */
export function boundaryPast(position: string, isReverse: boolean): string {
  return isReverse ? position : `${position}\0`;
}

/** What a listing has left of these ranges when it reaches a boundary. */
export function rangesPast(ranges: readonly KeyRange[], boundary: string, isReverse: boolean): KeyRange[] {
  return ranges
    .map(({ from, to }) =>
      isReverse
        ? { from, to: boundary < to ? boundary : to }
        : { from: boundary > from ? boundary : from, to },
    )
    .filter(({ from, to }) => from < to);
}

/** The longest prefix that all positions of a non-empty range share. */
export function sharedPrefix({ from, to }: KeyRange): string {
  let length = 0;
  while (length < from.length && from[length] === to[length]) length++;
  // A range also stays within a prefix if it ends exactly where that prefix does.
  if (to.length === length + 1 && to.charCodeAt(length) === from.charCodeAt(length) + 1) {
    length++;
    while (from.charCodeAt(length) === 0xff) length++;
  }
  return from.slice(0, length);
}
