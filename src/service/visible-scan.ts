/**
 * A scan that shows a caller only the keys that it may see.
 *
 * Filtering the entries is not enough, because a cursor contains a key too. So a page ends either just after a visible
 * key or at the start of a slot. A prefix that hidden keys may have is applied here and not on the replicas, because the
 * end of the page would tell whether any key has it.
 */
import { compareBytes, hasPrefix } from '../base/bytes.js';
import type { Slot } from '../ring/slot.js';
import { engineKey, SLOT_BYTES, slotOfEngineKey } from '../storage/keyspace.js';
import type { ScanPage, ScanPageRequest } from './cluster.js';

export interface VisibleScan {
  readonly scan: (request: ScanPageRequest) => Promise<ScanPage>;
  readonly isVisible: (key: Uint8Array) => boolean;
  /** Every key with the request's prefix is visible. */
  readonly isPrefixVisible: boolean;
  readonly slotOf: (key: Uint8Array) => Slot;
}

/** Filters the keys, and leaves the cursor as it is. */
export function visibleKeys(page: ScanPage, isVisible: VisibleScan['isVisible']): ScanPage {
  const entries = page.entries.filter(({ key }) => isVisible(key));
  return { entries, unreadable: page.unreadable.filter(isVisible), cursor: page.cursor };
}

/** Reads at most one slot beyond the page that was asked for. */
export async function scanVisible(
  request: ScanPageRequest,
  { scan, isVisible, isPrefixVisible, slotOf }: VisibleScan,
): Promise<ScanPage> {
  const from = request.cursor ?? new Uint8Array(SLOT_BYTES);
  const prefix = isPrefixVisible ? request.prefix : new Uint8Array(0);
  const isWanted = (key: Uint8Array): boolean => hasPrefix(key, request.prefix) && isVisible(key);
  for (let { cursor } = request; ; ) {
    const page = visibleKeys(await scan({ ...request, prefix, cursor }), isWanted);
    cursor = page.cursor;
    if (cursor === undefined) return page;
    // The furthest safe position is after every visible key of the page, and not after the page's own cursor.
    const lastKeys = [...page.entries.slice(-1).map(({ key }) => key), ...page.unreadable];
    const positions: Uint8Array[] = lastKeys.map((key) =>
      Uint8Array.from([...engineKey(slotOf(key), key), 0]),
    );
    positions.push(engineKey(slotOfEngineKey(cursor), new Uint8Array(0)));
    const furthest = positions.reduce((a, b) => (compareBytes(a, b) >= 0 ? a : b));
    if (compareBytes(furthest, from) > 0) return { ...page, cursor: furthest };
  }
}
