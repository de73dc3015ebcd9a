/** Serves a run of a watch's listing from the prefix indexes, and builds them where they are incomplete (`src/docs/watch.md`). */
import { compareBytes, latin1, latin1Bytes } from '../../base/bytes.js';
import { definite, KvError } from '../../base/errors.js';
import type { EngineEntry, EngineIterator } from '../../ports/storage-engine.js';
import { SLOT_COUNT, type Slot } from '../../ring/slot.js';
import { ChunkSize } from '../../storage/chunk-size.js';
import type { GroupCommitter } from '../../storage/group-committer.js';
import { slotOfEngineKey, slotRange } from '../../storage/keyspace.js';
import type { RecordStore } from '../../storage/record-store.js';
import {
  EXAMINED_BYTES_MAX,
  EXAMINED_MAX,
  type RecordCheck,
  type ScanRangeRequest,
  type ScanRangeResult,
  scanRange,
} from '../replica/scan-range.js';
import { covering, type PrefixIndex } from './prefix-index.js';
import { TargetIndex } from './target-index.js';

export interface IndexedStore {
  readonly store: Pick<RecordStore, 'iterate' | 'readStored'>;
  readonly committer: Pick<GroupCommitter, 'whenCommitted'>;
  readonly isSound: RecordCheck;
}

/** Like {@link scanRange}, but may omit the keys that belong to none of the indexes. */
export async function scanIndexed(
  parts: IndexedStore,
  indexes: readonly PrefixIndex[],
  request: ScanRangeRequest,
): Promise<ScanRangeResult> {
  const { store, isSound } = parts;
  const first = slotOfEngineKey(request.from);
  try {
    if (firstIncomplete(indexes, first) === first) await build(parts, indexes, first);
    const end = firstIncomplete(indexes, first);
    const to = slotRange(end as Slot).from;
    const isShorter = compareBytes(to, request.to ?? slotRange().to) < 0;
    const range = isShorter ? { ...request, to } : request;
    const keys = indexedKeys(indexes, range.from, range.to ?? to);
    return await scanRange({ iterate: () => recordsOf(store, keys) }, range, isSound);
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    // An ordinary run reports which keys and slots are unreadable.
    return scanRange(store, request, isSound);
  }
}

function firstIncomplete(indexes: readonly PrefixIndex[], from: Slot): number {
  const slots = indexes.map(({ complete }) => complete.indexOf(0, from));
  return Math.min(SLOT_COUNT, ...slots.filter((slot) => slot >= 0));
}

/** Completes the indexes for one slot, and for as many further ones as an ordinary run would examine. */
async function build(
  { store, committer }: IndexedStore,
  indexes: readonly PrefixIndex[],
  first: Slot,
): Promise<void> {
  // A record that was queued before an index existed is in neither that index nor the engine.
  if (!(await committer.whenCommitted())) throw definite('STORAGE_FAILED', 'a queued write has failed');
  const iterator = store.iterate(slotRange(first).from);
  try {
    const end = await addKeys(iterator, indexes, first);
    if (iterator.corruptSlots?.size) throw definite('STORAGE_FAILED', 'a stored key is unreadable');
    for (const { complete } of indexes) complete.fill(1, first, end);
  } finally {
    await iterator.close();
  }
}

/** @returns the first slot that has not been read to its end. */
async function addKeys(
  iterator: EngineIterator,
  indexes: readonly PrefixIndex[],
  first: Slot,
): Promise<number> {
  const targets = new TargetIndex<PrefixIndex>();
  for (const index of indexes) targets.add(index.target, index);
  const size = new ChunkSize();
  let [slot, records, bytes] = [first, 0, 0];
  while (slot === first || (records < EXAMINED_MAX && bytes < EXAMINED_BYTES_MAX)) {
    const chunk = await iterator.next(size.records);
    if (chunk.length === 0) return SLOT_COUNT;
    let chunkBytes = 0;
    for (const [key, record] of chunk) {
      for (const index of covering(targets, key)) index.add(key);
      slot = slotOfEngineKey(key);
      chunkBytes += record.length;
    }
    size.onRead(chunk.length, chunkBytes);
    records += chunk.length;
    bytes += chunkBytes;
  }
  return slot;
}

/** The engine keys in `[from, to)`, in storage order. */
function* indexedKeys(
  indexes: readonly PrefixIndex[],
  from: Uint8Array,
  to: Uint8Array,
): Generator<Uint8Array, void> {
  const [fromId, toId] = [latin1(from), latin1(to)];
  for (let slot: number = slotOfEngineKey(from); slot <= slotOfEngineKey(to); slot++) {
    const holding = indexes.filter(({ keys }) => keys.has(slot));
    if (holding.length === 0) continue;
    const ids = new Set(holding.flatMap(({ keys }) => [...keys.get(slot)!]));
    for (const id of [...ids].sort()) if (id >= fromId && id < toId) yield latin1Bytes(id);
  }
}

/** Skips the keys without a committed record. Unlike an engine's iterator, it is not a snapshot. */
function recordsOf(store: IndexedStore['store'], keys: Iterator<Uint8Array, void>): EngineIterator {
  return {
    async next(count) {
      const entries: EngineEntry[] = [];
      for (let some = take(keys, count); some.length > 0; some = take(keys, count - entries.length))
        for (const [i, record] of (await store.readStored(some)).entries())
          if (record !== undefined) entries.push([some[i]!, record]);
      return entries;
    },
    close: async () => {},
  };
}

function take<T>(items: Iterator<T, void>, count: number): T[] {
  const taken: T[] = [];
  while (taken.length < count) {
    const next = items.next();
    if (next.done === true) break;
    taken.push(next.value);
  }
  return taken;
}
