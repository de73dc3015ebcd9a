/** Finds the keys that a flush must delete: all but those with a committed tombstone. A key may be found twice. */
import { storedKey } from '../../base/databases.js';
import { requireKvError } from '../../base/errors.js';
import { prefixRange, rangesPast } from '../../base/key-range.js';
import { isFlushed } from '../../replication/coordinator/flush-fences.js';
import type { VersionPage } from '../../replication/coordinator/scan-page.js';
import { exceedsDefaultQuorum, type ScanPlacement } from '../../replication/coordinator/scan-plan.js';
import { SLOT_COUNT } from '../../ring/slot.js';
import type { ClusterReads } from '../cluster/cluster-reads.js';

/** In key order, a flush could follow a writer of ascending keys forever. It gets enough pages of this size for the present store. */
const PAGE_KEYS_MIN = 256;
const PAGES_MIN = 100;

export interface FlushedKeysOptions {
  readonly reads: Pick<ClusterReads, 'scanVersions' | 'listVersions' | 'recordsPerSlot'>;
  readonly placement: ScanPlacement;
  /** Undefined for all databases. */
  readonly database: number | undefined;
  /** 0 for the default. */
  readonly r: number;
}

type Keys = VersionPage['keys'];

/** Yields pages of stored keys. One database is read in key order if possible, so that the others cost nothing. @throws KvError */
export async function* flushedKeys(options: FlushedKeysOptions): AsyncGenerator<Keys> {
  const { reads, placement, database, r } = options;
  if (database !== undefined && !exceedsDefaultQuorum(placement, r) && (yield* inKeyOrder(reads, database)))
    return;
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
  database: number,
): AsyncGenerator<Keys, boolean> {
  let ranges = [prefixRange(String.fromCharCode(database))];
  const pagesMax = PAGES_MIN + (SLOT_COUNT * reads.recordsPerSlot(undefined)) / PAGE_KEYS_MIN;
  for (let pages = 0; ranges.length > 0; pages++) {
    if (pages >= pagesMax) return false;
    const page = await reads.listVersions(ranges).catch((error) => void requireKvError(error));
    if (page === undefined) return false;
    yield page.keys;
    ranges = page.boundary === undefined ? [] : rangesPast(ranges, page.boundary, false);
  }
  return true;
}
