/** Finds the keys that a flush must delete: all but those with a committed tombstone. A key may be found twice. */
import { DATABASE_COUNT, storedKey } from '../../../base/databases.ts';
import { requireKvError } from '../../../base/errors.ts';
import { rangesPast } from '../../../base/key-range.ts';
import { isFlushed } from '../../../replication/coordinator/flush-fences.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import type { ClusterReads } from '../../listing/cluster-reads.ts';
import type { VersionPage } from '../../listing/ranges/by-slot/scan-page.ts';
import { exceedsDefaultQuorum, type ScanPlacement } from '../../listing/ranges/by-slot/scan-quorum.ts';

/**
 * In key order, a flush could follow a writer of ascending keys forever. It therefore switches to slot order after this many keys plus
 * twice the number that the store held at its start.
 */
const LISTED_KEYS_MIN = 25_000;
/** Each page counts as at least this many keys towards that bound, because it omits the committed tombstones that it has passed. */
const PAGE_KEYS_MIN = 64;

export interface FlushedKeysOptions {
  readonly reads: Pick<ClusterReads, 'scanVersions' | 'listVersions' | 'recordsPerSlot'>;
  readonly placement: ScanPlacement;
  /** Undefined for all databases. */
  readonly database: number | undefined;
  /** 0 for the default. */
  readonly r: number;
}

type Keys = VersionPage['keys'];

/**
 * Yields pages of stored keys, in key order if possible. Other databases then cost nothing, and the deletes rewrite each leaf of the
 * ordered index once. In slot order, they would rewrite a leaf for nearly every long key.
 * @throws KvError
 */
export async function* flushedKeys(options: FlushedKeysOptions): AsyncGenerator<Keys> {
  const { reads, placement, database, r } = options;
  if (!exceedsDefaultQuorum(placement, r) && (yield* inKeyOrder(reads, database))) return;
  const request = { prefix: storedKey(database ?? 0, new Uint8Array(0)), r, finishesSlot: true };
  let cursor: Uint8Array | undefined;
  do {
    const page: VersionPage = await reads.scanVersions(request, cursor);
    cursor = page.cursor;
    yield page.keys.filter(({ key }) => isFlushed(database, key));
  } while (cursor !== undefined);
}

/** @returns whether it has reached the end. */
async function* inKeyOrder(
  reads: FlushedKeysOptions['reads'],
  database: number | undefined,
): AsyncGenerator<Keys, boolean> {
  const [first, end] = database === undefined ? [0, DATABASE_COUNT] : [database, database + 1];
  let ranges = [{ from: String.fromCharCode(first), to: String.fromCharCode(end) }];
  let keysLeft = LISTED_KEYS_MIN + 2 * SLOT_COUNT * reads.recordsPerSlot(undefined);
  while (ranges.length > 0) {
    if (keysLeft <= 0) return false;
    const page = await reads.listVersions(ranges).catch((error) => void requireKvError(error));
    if (page === undefined) return false;
    keysLeft -= Math.max(page.keys.length, PAGE_KEYS_MIN);
    yield page.keys;
    ranges = page.boundary === undefined ? [] : rangesPast(ranges, page.boundary, false);
  }
  return true;
}
