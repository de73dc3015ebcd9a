/** The requests and pages of a listing in key order, and the range of positions that a request covers. */
import { latin1 } from '../../../base/bytes.ts';
import { storedKey } from '../../../base/databases.ts';
import { definite } from '../../../base/errors.ts';
import { type KeyRange, positionOf, prefixRange, rangesPast } from '../../../base/key-range.ts';
import { KEY_BYTES_MAX } from '../../../base/limits.ts';
import type { Version } from '../../../version/version.ts';
import type { ScanPageEntry } from '../ranges/by-slot/scan-page.ts';

/** The bounds intersect. Like keys, those of a session in database 0 can name another database. */
export interface ListRange {
  readonly prefix?: Uint8Array | undefined;
  /** Inclusive. */
  readonly from?: Uint8Array | undefined;
  /** Exclusive. */
  readonly to?: Uint8Array | undefined;
}

export interface ListRequest extends ListRange {
  /** That of the previous page, from any node. */
  readonly cursor?: Uint8Array | undefined;
  readonly isReverse?: boolean | undefined;
  /** The most keys in the page. */
  readonly limit: number;
  readonly returns: 'keys' | 'values' | 'count';
  /** The caller reports unreadable keys to its user. Otherwise such a key fails the page. */
  readonly takesUnreadable?: boolean | undefined;
}

export interface ListPagesRequest extends ListRequest {
  /** The most keys in all pages together; at least 1. */
  readonly keysMax?: number | undefined;
}

export interface ListEntry extends ScanPageEntry {
  /** As a read shows it. */
  readonly version: Version;
}

export interface ListPage {
  /** Empty for a count. */
  readonly entries: readonly ListEntry[];
  readonly count: number;
  /** Keys whose records are corrupt on too many replicas to determine their state. */
  readonly unreadable: readonly Uint8Array[];
  /** Undefined after the last page. A short or empty page need not be the last. */
  readonly cursor: Uint8Array | undefined;
}

/** Further bytes of a bound change no comparison with a key. */
const BOUND_BYTES_MAX = KEY_BYTES_MAX + 1;

/** The result may be empty, and its `from` is always in the listed database. @throws KvError `BAD_REQUEST` */
export function rangeOf(bounds: ListRange, sessionDatabase: number): KeyRange {
  const positions = [bounds.prefix, bounds.from, bounds.to].map((bound) => {
    const stored = bound && storedKey(sessionDatabase, bound);
    return stored && positionOf(stored, 0, Math.min(stored.length, BOUND_BYTES_MAX));
  });
  const [prefix, from, to] = positions;
  const database = (prefix ?? from ?? to)?.[0] ?? String.fromCharCode(sessionDatabase);
  if (positions.some((position) => position !== undefined && position[0] !== database))
    throw definite('BAD_REQUEST', 'the bounds of a listing must be in one database');
  const whole = prefixRange(prefix ?? database);
  return {
    from: from !== undefined && from > whole.from ? from : whole.from,
    to: to !== undefined && to < whole.to ? to : whole.to,
  };
}

/** What the request's cursor leaves of its range. @throws KvError `BAD_REQUEST` */
export function remainderOf(range: KeyRange, { cursor, isReverse = false }: ListRequest): KeyRange[] {
  if (cursor === undefined) return range.from < range.to ? [range] : [];
  if (cursor[0] !== range.from.charCodeAt(0) || cursor.length > 1 + BOUND_BYTES_MAX)
    throw definite('BAD_REQUEST', 'invalid cursor; pass that of the previous page of this listing');
  return rangesPast([range], latin1(cursor), isReverse);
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
