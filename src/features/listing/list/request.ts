/** The requests and pages of a listing in key order, and what a cursor leaves of their range. */
import { latin1 } from '../../../base/bytes.ts';
import { definite } from '../../../base/errors.ts';
import { BOUND_BYTES_MAX, type ListRange } from '../../../base/key-bounds.ts';
import { type KeyRange, rangesPast } from '../../../base/key-range.ts';
import type { Version } from '../../../version/version.ts';
import type { ScanPageEntry } from '../ranges/by-slot/scan-page.ts';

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

/** What the request's cursor leaves of its range. @throws KvError `BAD_REQUEST` */
export function remainderOf(range: KeyRange, { cursor, isReverse = false }: ListRequest): KeyRange[] {
  if (cursor === undefined) return range.from < range.to ? [range] : [];
  if (cursor[0] !== range.from.charCodeAt(0) || cursor.length > 1 + BOUND_BYTES_MAX)
    throw definite('BAD_REQUEST', 'invalid cursor; pass that of the previous page of this listing');
  return rangesPast([range], latin1(cursor), isReverse);
}
