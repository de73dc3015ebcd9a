/** Serves a run of a watch's listing from the prefix index, and scans and indexes the slots that it lacks (`src/docs/watch.md`). */
import { compareBytes } from '../../base/bytes.js';
import { definite, KvError } from '../../base/errors.js';
import type { EngineEntry, EngineIterator } from '../../ports/storage-engine.js';
import { SLOT_COUNT, type Slot } from '../../ring/slot.js';
import { ChunkSize } from '../../storage/chunk-size.js';
import type { GroupCommitter } from '../../storage/group-committer.js';
import { SLOT_BYTES, slotOfEngineKey, slotRange } from '../../storage/keyspace.js';
import type { RecordStore } from '../../storage/record-store.js';
import {
  EXAMINED_BYTES_MAX,
  EXAMINED_MAX,
  type RecordCheck,
  type ScanRangeRequest,
  type ScanRangeResult,
  scanRange,
} from '../replica/scan-range.js';
import { engineKeyOf, indexKey, indexPrefix } from './index-key.js';
import type { IndexBuild, PrefixIndex } from './prefix-index.js';
import { COVERED, PrefixSet } from './prefix-set.js';

/** A run ends after about this many searches in the index, because they do not yield to other requests. */
const SEARCHES_MAX = 16_384;

export interface IndexedStore {
  readonly store: Pick<RecordStore, 'iterate' | 'readStored'>;
  readonly committer: Pick<GroupCommitter, 'whenCommitted'>;
  readonly isSound: RecordCheck;
}

/** Like {@link scanRange}, but may omit the keys that are under none of the request's watched prefixes, if it has any. */
export async function scanIndexed(
  parts: IndexedStore,
  index: PrefixIndex,
  request: ScanRangeRequest,
): Promise<ScanRangeResult> {
  const { store, isSound } = parts;
  if (request.watched === undefined) return scanRange(store, request, isSound);
  index.touch();
  try {
    const listed = new PrefixSet(request.watched.map((prefix) => indexPrefix(prefix)));
    const { keys, range } = await new KeySearch(parts, index, listed, request).run();
    return await scanRange({ iterate: () => recordsOf(store, keys) }, range, isSound);
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    // An ordinary run reports which keys and slots are unreadable.
    return scanRange(store, request, isSound);
  }
}

/** Finds the listed keys of at least one slot, and stops at the end of a slot once it has done the work of an ordinary run. */
class KeySearch {
  readonly #parts: IndexedStore;
  readonly #index: PrefixIndex;
  readonly #listed: PrefixSet;
  readonly #request: ScanRangeRequest;
  readonly #endSlot: number;
  readonly #keys: Uint8Array[] = [];
  /** The first slot that has not been searched. */
  #slot: Slot;
  #searches = 0;
  #examined = 0;
  #examinedBytes = 0;

  constructor(parts: IndexedStore, index: PrefixIndex, listed: PrefixSet, request: ScanRangeRequest) {
    const { from, to = slotRange().to } = request;
    this.#parts = parts;
    this.#index = index;
    this.#listed = listed;
    this.#request = request;
    this.#slot = slotOfEngineKey(from);
    this.#endSlot = Math.min(SLOT_COUNT, slotOfEngineKey(to) + (to.length > SLOT_BYTES ? 1 : 0));
  }

  /** @returns the engine keys in storage order, and the part of the request that they cover. */
  async run(): Promise<{ keys: Uint8Array[]; range: ScanRangeRequest }> {
    while (this.#slot < this.#endSlot && !this.#isFull) {
      const indexed = this.#index.keysFor(this.#slot, this.#listed);
      if (indexed === undefined) await this.#scanUnindexed();
      else {
        this.#searches += Math.min(indexed.size, this.#listed.texts.length);
        this.#finishSlot(indexed.under(this.#listed));
      }
    }
    const bound = this.#slot < this.#endSlot ? { to: slotRange(this.#slot).from } : {};
    return { keys: this.#keys, range: { ...this.#request, ...bound } };
  }

  get #isFull(): boolean {
    return (
      this.#keys.length >= this.#request.limit ||
      this.#searches >= SEARCHES_MAX ||
      this.#examined >= EXAMINED_MAX ||
      this.#examinedBytes >= EXAMINED_BYTES_MAX
    );
  }

  #finishSlot(listedKeys: readonly string[]): void {
    const { from, to } = this.#request;
    const slot = this.#slot++ as Slot;
    if (listedKeys.length === 0) return;
    for (const key of listedKeys.map((key) => engineKeyOf(slot, key)).sort(compareBytes))
      if (compareBytes(key, from) >= 0 && (to === undefined || compareBytes(key, to) < 0))
        this.#keys.push(key);
  }

  /** Scans up to the next slot that the index can serve. */
  async #scanUnindexed(): Promise<void> {
    const { store, committer } = this.#parts;
    let end = this.#slot + 1;
    while (end < this.#endSlot && this.#index.keysFor(end, this.#listed) === undefined) end++;
    const build = this.#index.beginBuild(this.#listed);
    try {
      // A record that was queued before the build began is in neither its journal nor the engine.
      if (!(await committer.whenCommitted())) throw definite('STORAGE_FAILED', 'a queued write has failed');
      const iterator = store.iterate(slotRange(this.#slot).from, slotRange(end as Slot).from);
      await this.#scan(iterator, end, build).finally(() => iterator.close());
    } finally {
      build.close();
    }
  }

  async #scan(iterator: EngineIterator, end: number, build: IndexBuild): Promise<void> {
    const size = new ChunkSize();
    const first = this.#slot;
    let keys: string[] = [];
    const advanceTo = (slot: number): void => {
      for (; this.#slot < slot; keys = []) {
        build.addSlot(this.#slot, keys);
        this.#finishSlot(keys.filter((key) => this.#listed.matchLength(key) === COVERED));
      }
    };
    while (this.#slot === first || !this.#isFull) {
      const chunk = await iterator.next(size.records);
      if (iterator.corruptSlots?.size) throw definite('STORAGE_FAILED', 'a stored key is unreadable');
      if (chunk.length === 0) return advanceTo(end);
      let bytes = 0;
      for (const [engineKey, record] of chunk) {
        advanceTo(slotOfEngineKey(engineKey));
        const key = indexKey(engineKey);
        if (key !== undefined) keys.push(key);
        bytes += record.length;
      }
      size.onRead(chunk.length, bytes);
      this.#examined += chunk.length;
      this.#examinedBytes += bytes;
    }
  }
}

/** Skips the keys without a committed record. Unlike an engine's iterator, it is not a snapshot. */
function recordsOf(store: IndexedStore['store'], keys: readonly Uint8Array[]): EngineIterator {
  let at = 0;
  return {
    async next(count) {
      const entries: EngineEntry[] = [];
      while (entries.length < count && at < keys.length) {
        const some = keys.slice(at, at + count - entries.length);
        at += some.length;
        for (const [i, record] of (await store.readStored(some)).entries())
          if (record !== undefined) entries.push([some[i]!, record]);
      }
      return entries;
    },
    close: async () => {},
  };
}
