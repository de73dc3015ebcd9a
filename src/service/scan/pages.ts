/** Iterates over the pages of a scan. Gateways pass cursors on, but never build one or look inside it. */
import type { ScanPage, ScanPageRequest } from '../../replication/coordinator/scan-page.js';
import type { Slot } from '../../ring/slot.js';
import { slotOfEngineKey } from '../../storage/keyspace.js';
import { slotCursor } from './cursor.js';

export type { ScanPageEntry } from '../../replication/coordinator/scan-page.js';

/** A smaller page is not worth a round trip, since most of the scanned records may be tombstones. */
const PAGE_KEYS_MIN = 64;

export interface ScanOptions extends Omit<ScanPageRequest, 'cursor' | 'isHidden'> {
  /** A cursor, or the slot to start at. By default, the first slot. */
  readonly from?: Uint8Array | number | undefined;
  /** The exact limit on the entries of all pages together. */
  readonly keysMax?: number;
}

export interface Page extends ScanPage {
  /** The slot of `cursor`. All earlier slots are complete. */
  readonly nextSlot: Slot | undefined;
}

export interface PageSource {
  /** Checks the caller's access each time, because it may change during a scan. */
  readonly scan: (request: ScanPageRequest) => Promise<ScanPage>;
  /** The cursor that resumes at a key of a page. */
  readonly cursorAt: (key: Uint8Array) => Uint8Array;
}

/** Yields at least one page, and reads each only on demand. */
export async function* scanPages(
  source: PageSource,
  { from, keysMax = Number.POSITIVE_INFINITY, ...request }: ScanOptions,
): AsyncGenerator<Page, undefined> {
  let cursor = typeof from === 'number' ? slotCursor(from) : from;
  let left = keysMax;
  do {
    const limit = Math.max(PAGE_KEYS_MIN, Math.min(left, request.limit));
    const page = await source.scan({ ...request, cursor, limit });
    // Merging the results of diverged replicas can yield more keys than requested.
    const [entries, surplus] = [page.entries.slice(0, left), page.entries[left]];
    cursor = surplus === undefined ? page.cursor : source.cursorAt(surplus.key);
    left -= entries.length;
    yield { ...page, entries, cursor, nextSlot: cursor && slotOfEngineKey(cursor) };
  } while (cursor !== undefined && left > 0);
}
