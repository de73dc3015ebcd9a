/**
 * Chooses how to read each page of a scan. The scan of a prefix starts in key order, which reads only the records under the prefix. If
 * that is impossible for some page, it continues in slot order for good, and skips the keys before the boundary that it had reached. Every
 * key belongs to exactly one of the two parts.
 */
import { latin1 } from '../../../base/bytes.ts';
import { DATABASE_COUNT } from '../../../base/databases.ts';
import { definite, requireKvError } from '../../../base/errors.ts';
import { rangeOf } from '../../../base/key-bounds.ts';
import { type KeyRange, positionOf, prefixRange, rangesPast } from '../../../base/key-range.ts';
import type { Log } from '../../../ports/log.ts';
import type { Placement } from '../../../replication/peer.ts';
import { SLOT_COUNT, slotOf } from '../../../ring/slot.ts';
import type { Executor } from '../../../service/execution/executor.ts';
import { engineKey } from '../../../storage/keyspace.ts';
import type { ClusterReads } from '../cluster-reads.ts';
import { pageOf } from '../list/session-listing.ts';
import type { ScanPage, ScanPageRequest } from '../ranges/by-slot/scan-page.ts';
import { exceedsDefaultQuorum } from '../ranges/by-slot/scan-quorum.ts';
import { decodeCursor, encodeCursor, type ScanProgress } from './cursor.ts';

/** Covers the stores that are too small for an estimate of their size. */
const ORDERED_KEYS_MIN = 10_000;

export interface ScanRequest extends ScanPageRequest {
  /** The exact limit on the entries. */
  readonly keysMax?: number;
  /** Use key order even for all of database 0. That is usually the whole store, whose values are read faster by slot. */
  readonly prefersKeyOrder?: boolean;
}

export interface ScanBackend {
  readonly clusterReads: Pick<ClusterReads, 'scan' | 'list' | 'recordsPerSlot'>;
  readonly executor: Executor;
  readonly log: Log;
}

/** What the caller may see. */
export interface ScanView {
  readonly mayList: (range: KeyRange) => boolean;
  readonly scanSlots: (request: ScanPageRequest) => Promise<ScanPage>;
}

/** One page of stored keys. @throws KvError `BAD_REQUEST` for an invalid cursor, or the error of the slot scan. */
export async function scanInAnyOrder(
  request: ScanRequest,
  backend: ScanBackend,
  view: ScanView,
): Promise<ScanPage> {
  const progress = request.cursor === undefined ? startOf(request, backend) : decodeCursor(request.cursor);
  if (progress === undefined) throw definite('BAD_REQUEST', 'invalid cursor');
  const step = { request, progress, backend, view };
  const isInKeyOrder = progress.slots === undefined && progress.keysLeft > 0;
  return (isInKeyOrder ? await readByKey(step) : undefined) ?? readBySlot(step);
}

interface Step {
  readonly request: ScanRequest;
  readonly progress: ScanProgress;
  readonly backend: ScanBackend;
  readonly view: ScanView;
}

/** In key order, a scan could follow a writer of ascending keys forever. It therefore gets only twice the store's present size. */
export function orderedKeysMax(reads: Pick<ClusterReads, 'recordsPerSlot'>): number {
  return ORDERED_KEYS_MIN + Math.ceil(2 * SLOT_COUNT * reads.recordsPerSlot(undefined));
}

export function mayUseKeyOrder(placement: Placement, r: number): boolean {
  return !exceedsDefaultQuorum(placement, r);
}

function startOf(
  { prefix, inAnyDatabase, prefersKeyOrder }: ScanRequest,
  backend: ScanBackend,
): ScanProgress {
  const isPartial = prefix.length > 0 || (prefersKeyOrder === true && inAnyDatabase !== true);
  return { boundary: '', keysLeft: isPartial ? orderedKeysMax(backend.clusterReads) : 0, slots: undefined };
}

/** Undefined if the page must be read by slot. */
async function readByKey({ request, progress, backend, view }: Step): Promise<ScanPage | undefined> {
  if (!mayUseKeyOrder(backend.executor.coordinator.placement, request.r)) return undefined;
  const whole = rangesOf(request);
  if (!whole.every(view.mayList)) return undefined;
  const { values, limit, keysMax = limit } = request;
  const ranges = rangesPast(whole, progress.boundary, false);
  const query = { ranges, isReverse: false, limit: Math.min(limit, keysMax), values, takesUnreadable: false };
  // A slot scan needs less: no index, only R intact records of a key, and no write-back, which a full disk refuses.
  const page = await backend.clusterReads.list(query, { indexingMs: 0 }).catch((error) => {
    backend.log.debug('a scan continues in slot order', { code: requireKvError(error).code });
    return undefined;
  });
  // The caller's rules may have changed meanwhile.
  if (page === undefined || !whole.every(view.mayList)) return undefined;
  const { entries, unreadable } = pageOf(page, values ? 'values' : 'keys', 0);
  const [rest] = page.boundary === undefined ? [] : rangesPast(ranges, page.boundary, false);
  const keysLeft = progress.keysLeft - entries.length;
  return {
    entries,
    unreadable,
    cursor: rest && encodeCursor({ boundary: rest.from, keysLeft, slots: undefined }),
  };
}

function rangesOf({ prefix, inAnyDatabase }: ScanRequest): KeyRange[] {
  if (inAnyDatabase !== true) return [rangeOf({ prefix }, 0)];
  const text = latin1(prefix);
  return Array.from({ length: DATABASE_COUNT }, (_, database) =>
    prefixRange(String.fromCharCode(database) + text),
  );
}

async function readBySlot({ request, progress, backend, view }: Step): Promise<ScanPage> {
  const page = await view.scanSlots({ ...request, cursor: progress.slots });
  const isDue = (key: Uint8Array): boolean =>
    progress.boundary === '' || positionOf(key) >= progress.boundary;
  const entries = page.entries.filter(({ key }) => isDue(key));
  // Merging the results of diverged replicas can yield more keys than requested.
  const surplus = entries.splice(request.keysMax ?? entries.length)[0]?.key;
  const slots = surplus ? engineKey(slotOf(backend.executor.keyRef(surplus).hashHi), surplus) : page.cursor;
  return {
    entries,
    unreadable: page.unreadable.filter(isDue),
    cursor: slots && encodeCursor({ ...progress, slots }),
  };
}
