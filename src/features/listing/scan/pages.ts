/** Iterates over the pages of a scan. Gateways pass cursors on, but never build one or look inside it. */

import type { Slot } from '../../../ring/slot.ts';
import { slotOfEngineKey } from '../../../storage/keyspace.ts';
import type { ScanPage } from '../ranges/by-slot/scan-page.ts';
import { decodeCursor, slotCursor } from './cursor.ts';
import type { ScanRequest } from './scan-order.ts';

export type { ScanPageEntry } from '../ranges/by-slot/scan-page.ts';

/** A smaller page is not worth a round trip, since most of the scanned records may be tombstones. */
export const PAGE_KEYS_MIN = 64;

export interface ScanOptions extends Omit<ScanRequest, 'cursor' | 'isHidden'> {
  /** A cursor, or the slot at which to start a scan in slot order. */
  readonly from?: Uint8Array | number | undefined;
  /** The exact limit on the entries of all pages together. */
  readonly keysMax?: number;
}

export interface Page extends ScanPage {
  /** The slot of `cursor`. All earlier slots are complete. Undefined at the end, and in key order. */
  readonly nextSlot: Slot | undefined;
}

export interface PageSource {
  /** Checks the caller's access each time, because it may change during a scan. */
  scan(request: ScanRequest): Promise<ScanPage>;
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
    const page = await source.scan({ ...request, cursor, limit, keysMax: left });
    cursor = page.cursor;
    left -= page.entries.length;
    const slots = cursor && decodeCursor(cursor)?.slots;
    yield { ...page, nextSlot: slots && slotOfEngineKey(slots) };
  } while (cursor !== undefined && left > 0);
}

/** Includes keys whose records are corrupt on every replica, so that a client can find and delete them. */
export function keysOf({ entries, unreadable }: Page, type?: string): Uint8Array[] {
  const keys = entries.filter((entry) => type === undefined || entry.type === type).map(({ key }) => key);
  return type === undefined ? [...keys, ...unreadable] : keys;
}
