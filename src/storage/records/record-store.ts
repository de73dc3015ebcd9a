/**
 * A node's records: the newest record of each key, and whether it has reached the log. Nothing else can change a record.
 *
 * The store combines the record cache, the records queued for the log, and the engine. `find` returns the newest record
 * and, if that is still queued, the batch in which it will commit. A replica compares versions against queued records,
 * but replies only after the commit, so that a crash cannot undo a reply (see `src/docs/storage.md`).
 */

import { type ByteSlice, latin1, latin1Bytes, viewOf } from '../../base/bytes.ts';
import { assert, messageOf } from '../../base/errors.ts';
import { recycleMemory, takeMemory } from '../../base/spare-memory.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log, LogFields } from '../../ports/log.ts';
import type {
  Borrowed,
  EngineIterator,
  EngineReader,
  EngineScan,
  NamelessEntry,
} from '../../ports/storage-engine.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { hashedKey, type KeyRef } from '../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';
import { checkRecord, headerBytes, holdsRoot } from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import type { RecordWriter } from '../commit/group-committer.ts';
import { EngineKey, engineKey, slotRange } from '../keyspace.ts';
import type { Storage } from '../storage.ts';
import type { CacheRing, RecordVisitor } from './cache-ring.ts';
import type { LoggedVersions } from './logged-versions.ts';
import type { RecordCache } from './record-cache.ts';

/** The key has no record. */
export const MISSING = 0;
/** The record is in the log. */
export const COMMITTED = 1;
/** The record is queued; it will be in the log when batch `seq` has committed. */
export const QUEUED = 2;
/** The stored record is unreadable or fails its checksum, so the state of the key is unknown. */
export const CORRUPT = 3;
export type FindState = typeof MISSING | typeof COMMITTED | typeof QUEUED | typeof CORRUPT;
/** The record is not in memory, and should be read off the main thread. */
export const COLD = 4;

/** The bytes that clients may read synchronously per event-loop turn. Further reads are batched. */
const TURN_BYTES = 1024 * 1024;
/** The least that a read from the page cache counts. */
const CACHED_READ_BYTES = 4096;

/** A record that did not fit in the cache. It is kept while it is queued, and briefly after a commit or read. */
interface Uncached {
  readonly record: Uint8Array;
  readonly view: DataView;
  readonly seq: number;
  /** The pooled buffer that holds the record, returned to the pool when the record is dropped. */
  readonly memory: Uint8Array;
}

const EMPTY = new Uint8Array(0);
const EMPTY_VIEW = new DataView(EMPTY.buffer);
const NOT_FOUND = 'a record is read only after a lookup that has found it';
/** Committed uncached records are swept at this count or size, or at twice the amount that the last sweep left. */
const UNCACHED_SWEEP_MIN = 256;
const UNCACHED_SWEEP_BYTES_MIN = 8 * 1024 * 1024;

/** Committed removals are swept at this count, or at twice the count that the last sweep left. */
const REMOVED_SWEEP_MIN = 1024;

/** A key with its hash, for batched reads. */
export interface StoredKey {
  readonly key: Uint8Array;
  readonly hashHi: number;
  readonly hashLo: number;
}

export type NamelessBySlot = ReadonlyMap<Slot, readonly NamelessEntry[]>;

export interface RecordObserver {
  /** The key changes in batch `seq`, but `find` still returns its previous record. `key` is valid only during the call. */
  beforeChange(key: StoredKey, seq: number, isRemoval: boolean): void;
  /** Whether {@link beforeChange} would read the key's whole record. */
  wouldCopy?(key: StoredKey): boolean;
  /** Records of the slot whose keys are unreadable are removed. */
  beforeNamelessRemoval?(slot: Slot): void;
}

/** Log fields for an unreadable record. */
interface CorruptFields extends LogFields {
  readonly hashHi: number;
  readonly hashLo: number;
}

export interface RecordStoreOptions {
  readonly clock: Clock;
  readonly storage: Storage;
  readonly cache: RecordCache;
  /** The cache must pass it the records that it evicts. */
  readonly versions: LoggedVersions;
  readonly log: Log;
  readonly uncachedSweepMin?: number | undefined;
}

export class RecordStore {
  readonly #engine: EngineReader;
  readonly #committer: RecordWriter;
  readonly #cache: RecordCache;
  readonly #versions: LoggedVersions;
  readonly #log: Log;
  readonly #engineKey = new EngineKey();
  readonly #uncached = new Map<string, Uncached>();
  readonly #sweepAtMin: number;
  #sweepAt: number;
  /** Bytes left by the last sweep plus bytes added since. Replaced records count until the next sweep. */
  #uncachedBytes = 0;
  #sweepAtBytes = UNCACHED_SWEEP_BYTES_MIN;
  readonly #clock: Clock;
  #turnBytes = 0;
  /** Keys that {@link warm} is reading, with the number of that call. A write removes its key from this map. */
  readonly #warming = new Map<string, number>();
  #warmings = 0;
  /** Keys deleted by {@link remove}, with their batch. The engine still returns them until that batch commits. */
  readonly #removed = new Map<string, number>();
  #removedSweepAt = REMOVED_SWEEP_MIN;
  /** A record has been queued since the last {@link forgetMemory}. */
  #hasPut = false;
  readonly #onTurnEnd = () => {
    this.#turnBytes = 0;
  };
  readonly observers = new Set<RecordObserver>();
  /** Key lookups, and those that had to read a file. */
  lookUps = 0;
  misses = 0;

  // The record that the last lookup found, and its batch. Fields instead of a result object, to avoid an allocation per lookup.
  #isFound = false;
  #bytes: Uint8Array = EMPTY;
  #view: DataView = EMPTY_VIEW;
  #start = 0;
  #length = 0;
  #seq = 0;

  constructor(options: RecordStoreOptions) {
    this.#clock = options.clock;
    this.#engine = options.storage.engine;
    this.#committer = options.storage.mirrorRecords(this);
    this.#cache = options.cache;
    this.#versions = options.versions;
    this.#log = options.log;
    this.#sweepAt = this.#sweepAtMin = options.uncachedSweepMin ?? UNCACHED_SWEEP_MIN;
  }

  /** This and the following describe the record that the last lookup found. Without one, they would describe another key's. */
  get bytes(): Uint8Array {
    assert(this.#isFound, NOT_FOUND);
    return this.#bytes;
  }

  get view(): DataView {
    assert(this.#isFound, NOT_FOUND);
    return this.#view;
  }

  get start(): number {
    assert(this.#isFound, NOT_FOUND);
    return this.#start;
  }

  get length(): number {
    assert(this.#isFound, NOT_FOUND);
    return this.#length;
  }

  get seq(): number {
    assert(this.#isFound, NOT_FOUND);
    return this.#seq;
  }

  get cachedRecords(): number {
    return this.#cache.count;
  }

  /** See {@link RecordCache.prefetch}. */
  prefetch(hashes: Int32Array, from: number, to: number): void {
    this.#cache.prefetch(hashes, from, to);
  }

  /** Looks up the newest record of a key. The result is in this object's fields. */
  find(hashHi: number, hashLo: number, key: Uint8Array, keyStart: number, keyLength: number): FindState {
    return this.#find(hashHi, hashLo, key, keyStart, keyLength, false);
  }

  /** Like {@link find}, but may return only the header, to avoid reading a large value just for its version. */
  findVersion(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
  ): FindState {
    return this.#find(hashHi, hashLo, key, keyStart, keyLength, true);
  }

  #find(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
    isHeaderEnough: boolean,
  ): FindState {
    const state = this.findInMemory(hashHi, hashLo, key, keyStart, keyLength, isHeaderEnough);
    if (state !== COLD) return state;
    this.lookUps++;
    return this.#countMiss(this.#findStored(hashHi, hashLo, key, keyStart, keyLength, true) as FindState);
  }

  #countMiss<State extends FindState | typeof COLD>(state: State): State {
    if (state !== MISSING) this.misses++;
    return state;
  }

  /**
   * Like {@link find}, but returns COLD if the lookup would wait for the disk or this turn's synchronous reads are used up.
   * The caller then uses {@link warm}, which reads many keys at once, off the main thread.
   * @param isHeaderEnough as in {@link findVersion}.
   */
  findForRead(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
    isHeaderEnough = false,
  ): FindState | typeof COLD {
    const hot = this.findInMemory(hashHi, hashLo, key, keyStart, keyLength, isHeaderEnough);
    if (hot !== COLD) return hot;
    return this.#countMiss(this.#readInTurn(hashHi, hashLo, key, keyStart, keyLength));
  }

  #readInTurn(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
  ): FindState | typeof COLD {
    if (this.#turnBytes >= TURN_BYTES && this.diskBytesOf(hashHi, key, keyStart, keyLength) > 0) return COLD;
    const state = this.#findStored(hashHi, hashLo, key, keyStart, keyLength, false);
    // The lookup is counted when it is repeated after the read.
    if (state === COLD) return COLD;
    this.lookUps++;
    if (state === MISSING) return state;
    if (this.#turnBytes === 0) this.#clock.defer(this.#onTurnEnd);
    this.#turnBytes += Math.max(CACHED_READ_BYTES, state === COMMITTED ? this.length : 0);
    return state;
  }

  /** Like {@link findForRead}, but never reads the engine, and so evicts nothing from the cache. */
  findInMemory(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
    isHeaderEnough = false,
  ): FindState | typeof COLD {
    const state = this.#findHot(hashHi, hashLo, key, keyStart, keyLength, isHeaderEnough);
    if (state === MISSING && !this.#isRemoved(key, keyStart, keyLength)) return COLD;
    this.lookUps++;
    return state;
  }

  /** See {@link EngineReader.isCold}. */
  get isCold(): boolean {
    return this.#engine.isCold;
  }

  /** Whether {@link find} would read the key's record from a file. @param isHeaderEnough the same for {@link findVersion}. */
  mustRead({ hashHi, hashLo, bytes, start, length }: KeyRef, isHeaderEnough: boolean): boolean {
    return (
      this.#findHot(hashHi, hashLo, bytes, start, length, isHeaderEnough) === MISSING &&
      !this.#isRemoved(bytes, start, length) &&
      this.diskBytesOf(hashHi, bytes, start, length) > 0
    );
  }

  /** Whether the next change of the key reads its whole record, even if its version is in memory. */
  copiesOnChange(key: KeyRef): boolean {
    for (const observer of this.observers)
      if (observer.wouldCopy?.({ key: key.key(), hashHi: key.hashHi, hashLo: key.hashLo })) return true;
    return false;
  }

  /** The size of the key's entry on the disk; 0 if it has none. */
  diskBytesOf(hashHi: number, key: Uint8Array, keyStart: number, keyLength: number): number {
    return this.#engine.diskBytesOf(this.#engineKey.of(hashHi, key, keyStart, keyLength));
  }

  /** Whether the cache holds the key's whole newest record. If so, the result is in this object's fields. */
  findCached(hashHi: number, hashLo: number, key: Uint8Array, keyStart: number, keyLength: number): boolean {
    const cache = this.#cache.ringOf(hashLo);
    return this.#pointCached(cache, cache.find(hashHi, hashLo, key, keyStart, keyLength));
  }

  /** The key's record, if it is both cached and committed. Leaves the result of the last lookup in place. Valid until the cache changes. */
  peekCommitted({ hashHi, hashLo, bytes, start, length }: KeyRef): Uint8Array | undefined {
    const cache = this.#cache.ringOf(hashLo);
    const handle = cache.find(hashHi, hashLo, bytes, start, length);
    if (handle < 0 || cache.isHeaderOnly(handle) || cache.seq(handle) > this.#committer.committedSeq)
      return undefined;
    const at = cache.recordStart(handle);
    return cache.bytes.subarray(at, at + cache.recordLength(handle));
  }

  /** False only if memory shows that the key's record holds no root. Leaves the result of the last lookup in place. */
  mayHoldRoot(key: KeyRef): boolean {
    const cache = this.#cache.ringOf(key.hashLo);
    const handle = cache.find(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
    if (handle < 0) return !this.#versions.find(key);
    return holdsRoot(cache.bytes, cache.recordStart(handle));
  }

  /** Like {@link findCached}, but only if the record has this version. */
  findCachedVersion(hashHi: number, hashLo: number, time: number, node: number): boolean {
    const cache = this.#cache.ringOf(hashLo);
    return this.#pointCached(cache, cache.findVersion(hashHi, hashLo, time, node));
  }

  /**
   * Like {@link findCached}, after that has failed, but first reads the record if it can do so at once. It does that only if the version
   * is in memory here, because the other replicas then probably have it in memory too.
   */
  findByLoading(key: KeyRef): boolean {
    const { hashHi, hashLo, bytes, start, length } = key;
    if (!this.#versions.find(key)) return false;
    if (this.#findHot(hashHi, hashLo, bytes, start, length, false) !== MISSING) return false;
    if (this.#readInTurn(hashHi, hashLo, bytes, start, length) !== COMMITTED) return false;
    this.misses++;
    return this.bytes === this.#cache.ringOf(hashLo).bytes;
  }

  /**
   * Whether the key's version is in memory without its value. If so, this object's fields hold the header, and the state is COMMITTED.
   * The stored record may have become corrupt, so use this only where the value will not be needed.
   */
  findLogged(key: KeyRef): boolean {
    this.#isFound = false;
    if (!this.#versions.find(key)) return false;
    const { bytes, view } = this.#versions.header;
    this.#cache.ringOf(key.hashLo).forgetLastFind();
    this.lookUps++;
    this.#point(bytes, view, 0, headerBytes(bytes), 0);
    return true;
  }

  /** Like {@link findLogged}, by key hash and version, and without a result. */
  hasLogged(hashHi: number, hashLo: number, time: number, node: number): boolean {
    if (!this.#versions.has(hashHi, hashLo, time, node)) return false;
    this.lookUps++;
    return true;
  }

  /** Some records of the slot may be unreadable, so {@link findLogged} must not vouch for any. */
  forgetLogged(slot: number): void {
    this.#versions.forgetSlot(slot);
  }

  #pointCached(cache: CacheRing, handle: number): boolean {
    this.#isFound = false;
    if (handle < 0 || cache.isHeaderOnly(handle)) return false;
    this.lookUps++;
    const length = cache.recordLength(handle);
    this.#point(cache.bytes, cache.view, cache.recordStart(handle), length, cache.seq(handle));
    return true;
  }

  /**
   * Reads the records of many keys into the cache, each once. Skips keys that are already in memory or are written in the
   * meantime.
   * @param isHeaderEnough also skip the keys whose header is cached.
   * @returns the bytes read.
   */
  async warm(requested: readonly StoredKey[], isHeaderEnough = false): Promise<number> {
    const warming = ++this.#warmings;
    const keys: StoredKey[] = [];
    const ids: string[] = [];
    for (const each of requested) {
      const { key, hashHi, hashLo } = each;
      // A write or removal made since the keys were requested may not have reached the engine yet.
      if (this.#findHot(hashHi, hashLo, key, 0, key.length, isHeaderEnough) !== MISSING) continue;
      const id = latin1(key, 0, key.length);
      if (this.#isRemoved(key, 0, key.length) || this.#warming.get(id) === warming) continue;
      this.#warming.set(id, warming);
      keys.push(each);
      ids.push(id);
    }
    const engineKeys = keys.map(({ hashHi, key }) => engineKey(slotOf(hashHi), key));
    const stored = await this.#engine.getMany(engineKeys).catch(() => undefined);
    for (let i = 0; i < keys.length; i++) {
      const { key, hashHi, hashLo } = keys[i]!;
      // A write during the read makes the result stale, even if that write has since been evicted.
      const id = ids[i]!;
      const isCurrent = this.#warming.get(id) === warming;
      if (isCurrent) this.#warming.delete(id);
      if (!isCurrent || stored === undefined) continue;
      const record = stored[i];
      if (record === undefined || !checkRecord(record, hashLo)) continue;
      this.#cacheRead(hashHi, hashLo, key, 0, key.length, new RecordRef().setWhole(record), record);
    }
    return stored?.reduce((bytes, record) => bytes + (record?.length ?? 0), 0) ?? 0;
  }

  /** Caches a record that the caller has read and verified, and knows to be the key's newest. */
  adopt({ hashHi, hashLo, bytes, start, length }: KeyRef, record: ByteSlice): void {
    const cache = this.#cache.ringOf(hashLo);
    if (cache.find(hashHi, hashLo, bytes, start, length) < 0)
      cache.put(hashHi, hashLo, bytes, start, length, record, 0, this.#committer.committedSeq);
  }

  /** Like {@link find}, but checks memory only. */
  #findHot(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
    isHeaderEnough: boolean,
  ): FindState {
    this.#isFound = false;
    const cache = this.#cache.ringOf(hashLo);
    const handle = cache.find(hashHi, hashLo, key, keyStart, keyLength);
    if (handle >= 0 && (isHeaderEnough || !cache.isHeaderOnly(handle))) {
      const seq = cache.seq(handle);
      this.#point(cache.bytes, cache.view, cache.recordStart(handle), cache.recordLength(handle), seq);
      return seq > this.#committer.committedSeq ? QUEUED : COMMITTED;
    }
    if (this.#uncached.size === 0) return MISSING;
    const uncached = this.#uncached.get(latin1(key, keyStart, keyLength));
    if (uncached === undefined) return MISSING;
    this.#point(uncached.record, uncached.view, 0, uncached.record.length, uncached.seq);
    return uncached.seq > this.#committer.committedSeq ? QUEUED : COMMITTED;
  }

  /**
   * Queues a record for the log. `find` returns it from now on.
   * @returns the batch in which it will commit, or 0 if storage has failed and nothing was queued.
   */
  put(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
    record: ByteSlice,
  ): number {
    const where = this.#engineKey.of(hashHi, key, keyStart, keyLength);
    const seq = this.#committer.putRecord(where, record);
    if (seq === 0) return 0;
    if (this.observers.size > 0) this.#notify(hashHi, hashLo, key, keyStart, keyLength, seq, false);
    this.#hasPut = true;
    this.#versions.delete(hashHi, hashLo);
    if (this.#warming.size > 0) this.#warming.delete(latin1(key, keyStart, keyLength));
    if (this.#removed.size > 0) this.#removed.delete(latin1(key, keyStart, keyLength));
    const committed = this.#committer.committedSeq;
    assert(seq > committed, 'a record is queued in a batch that has not committed');
    const cached = this.#cache
      .ringOf(hashLo)
      .put(hashHi, hashLo, key, keyStart, keyLength, record, seq, committed);
    if (!cached) this.#copyUncached(latin1(key, keyStart, keyLength), record, seq);
    else if (this.#uncached.size > 0) this.#dropUncached(latin1(key, keyStart, keyLength));
    return seq;
  }

  /**
   * Removes a key's record, without leaving a tombstone. `find` reports it missing from now on.
   * @returns the batch in which the removal will commit, or 0 if storage has failed and nothing was queued.
   */
  remove(hashHi: number, hashLo: number, key: Uint8Array, keyStart: number, keyLength: number): number {
    const where = this.#engineKey.of(hashHi, key, keyStart, keyLength);
    const seq = this.#committer.deleteRecord(where);
    if (seq === 0) return 0;
    if (this.observers.size > 0) this.#notify(hashHi, hashLo, key, keyStart, keyLength, seq, true);
    const id = latin1(key, keyStart, keyLength);
    this.#warming.delete(id);
    this.#dropUncached(id);
    this.#versions.delete(hashHi, hashLo);
    this.#cache.ringOf(hashLo).remove(hashHi, hashLo, key, keyStart, keyLength);
    if (this.#removed.size >= this.#removedSweepAt) this.#sweepRemoved();
    this.#removed.set(id, seq);
    return seq;
  }

  #notify(
    hashHi: number,
    hashLo: number,
    bytes: Uint8Array,
    start: number,
    length: number,
    seq: number,
    isRemoval: boolean,
  ): void {
    const key = { key: bytes.subarray(start, start + length), hashHi, hashLo };
    for (const observer of this.observers) observer.beforeChange(key, seq, isRemoval);
  }

  /** Doubling the threshold keeps the cost per removal constant, however many are queued. */
  #sweepRemoved(): void {
    const committed = this.#committer.committedSeq;
    for (const [id, seq] of this.#removed) if (seq <= committed) this.#removed.delete(id);
    this.#removedSweepAt = Math.max(REMOVED_SWEEP_MIN, 2 * this.#removed.size);
  }

  /** Whether the key has a removal that has not committed yet. */
  #isRemoved(key: Uint8Array, keyStart: number, keyLength: number): boolean {
    if (this.#removed.size === 0) return false;
    const id = latin1(key, keyStart, keyLength);
    const seq = this.#removed.get(id);
    if (seq === undefined) return false;
    if (seq > this.#committer.committedSeq) return true;
    this.#removed.delete(id);
    return false;
  }

  /** The keys of those nameless entries whose records, or their headers, are in memory. It reads the whole cache once. */
  namesInMemory(nameless: NamelessBySlot, hasher: KeyHasher): KeyRef[] {
    if (nameless.size === 0) return [];
    const keys: Uint8Array[] = Array.from(this.#uncached.keys(), (id) => latin1Bytes(id));
    this.#cache.forEachKey(
      (key) => keys.push(key),
      (hashHi) => nameless.has(slotOf(hashHi)),
    );
    return keys
      .map((bytes) => hashedKey(hasher, bytes))
      .filter(({ hashHi, bytes }) => {
        const slot = slotOf(hashHi);
        return nameless.get(slot)?.some((entry) => entry.isOf(engineKey(slot, bytes)));
      });
  }

  /**
   * Removes records whose keys are unreadable, except those that are written again first. A record that stayed in memory would pass
   * for stored, and no copy of it would ever be written.
   * @param restore called with each of {@link namesInMemory}. It must write the record again, or have its lookup fail.
   */
  removeNameless(nameless: NamelessBySlot, hasher: KeyHasher, restore: (key: KeyRef) => void): void {
    for (const key of this.namesInMemory(nameless, hasher)) restore(key);
    for (const slot of nameless.keys()) {
      this.forgetLogged(slot);
      for (const observer of this.observers) observer.beforeNamelessRemoval?.(slot);
    }
    this.#committer.removeNameless([...nameless.values()].flat());
  }

  /** Visits every record in memory, without changing the cache. For audits. */
  forEachInMemory(visit: RecordVisitor): void {
    this.#cache.forEachRecord(visit);
    for (const [id, { record, seq }] of this.#uncached) visit(latin1Bytes(id), record, seq, false);
  }

  forgetMemory(): void {
    this.#warming.clear();
    this.#removed.clear();
    this.#hasPut = false;
    this.#cache.clear();
    this.#versions.clear();
    this.#uncached.clear();
    this.#uncachedBytes = 0;
  }

  /** Iterates over committed records in a range of engine keys; see `keyspace.ts`. */
  iterate(
    from: Uint8Array,
    to: Uint8Array = slotRange().to,
    hints?: Omit<EngineScan, 'from' | 'to'>,
  ): EngineIterator {
    return this.#engine.iterate({ ...hints, from, to });
  }

  /** Reads committed records by engine key, off the main thread and without verifying their checksums. */
  readStored(engineKeys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#engine.getMany(engineKeys);
  }

  /** What is left of a corrupt record; undefined if nothing can be read. */
  readRemains(hashHi: number, key: Uint8Array, keyStart: number, keyLength: number): Uint8Array | undefined {
    try {
      return this.#engine.getUnverified(this.#engineKey.of(hashHi, key, keyStart, keyLength));
    } catch {
      return undefined;
    }
  }

  /** The key's record, if only its stored name is damaged. */
  salvage({ hashHi, hashLo, bytes, start, length }: KeyRef): Uint8Array | undefined {
    const record = this.#engine.salvage(this.#engineKey.of(hashHi, bytes, start, length));
    return record !== undefined && checkRecord(record, hashLo) ? record : undefined;
  }

  /** Whether the store holds no records, not even tombstones. */
  async isEmpty(): Promise<boolean> {
    if (this.#hasPut) return false;
    const iterator = this.iterate(slotRange().from, undefined, { isKeysOnly: true });
    const first = await iterator.next(1);
    await iterator.close();
    return first.length === 0 && iterator.corruptSlots.size === 0;
  }

  /** Reads a record from the engine into memory. Returns COLD only if it may not block. */
  #findStored(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
    mayBlock: boolean,
  ): FindState | typeof COLD {
    const engine = this.#engine;
    let stored: Borrowed;
    let owned: Uint8Array | undefined;
    try {
      const where = this.#engineKey.of(hashHi, key, keyStart, keyLength);
      stored = engine.borrow(where, mayBlock);
      if (typeof stored === 'string') {
        if (!mayBlock) return COLD;
        owned = engine.getSync(where);
        stored = owned && new RecordRef().setWhole(owned);
      }
    } catch (error) {
      return this.#onCorrupt(key, keyStart, keyLength, { hashHi, hashLo, problem: messageOf(error) });
    }
    // The engine's index has answered from memory. An entry for the absence would only displace records.
    if (stored === undefined) return MISSING;
    if (!checkRecord(stored.bytes, hashLo, stored.start, stored.length)) {
      const problem = 'its checksum does not match';
      return this.#onCorrupt(key, keyStart, keyLength, { hashHi, hashLo, problem, bytes: stored.length });
    }
    return this.#cacheRead(hashHi, hashLo, key, keyStart, keyLength, stored, owned);
  }

  /** The key's state is now unknown, so its cached header and its version are dropped too. */
  #onCorrupt(key: Uint8Array, keyStart: number, keyLength: number, fields: CorruptFields): typeof CORRUPT {
    this.#versions.delete(fields.hashHi, fields.hashLo);
    this.#cache.ringOf(fields.hashLo).remove(fields.hashHi, fields.hashLo, key, keyStart, keyLength);
    // Debug level, because this repeats until the record is repaired. The repair logs it once at a higher level.
    this.#log.debug('a stored record cannot be read', fields);
    return CORRUPT;
  }

  /**
   * Keeps the result of an engine read in memory, and points at it.
   * @param owned the same record, if it may be kept without a copy.
   */
  #cacheRead(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    start: number,
    length: number,
    record: ByteSlice,
    owned: Uint8Array | undefined,
  ): FindState {
    const cache = this.#cache.ringOf(hashLo);
    const { committedSeq } = this.#committer;
    const isCached = cache.put(hashHi, hashLo, key, start, length, record, 0, committedSeq);
    if (isCached) this.#point(cache.bytes, cache.view, cache.recordStart(cache.written), record.length, 0);
    else {
      const kept = owned ?? record.bytes.slice(record.start, record.start + record.length);
      this.#keepUncached(latin1(key, start, length), kept, 0);
      this.#point(kept, viewOf(kept), 0, kept.length, 0);
    }
    return COMMITTED;
  }

  #copyUncached(id: string, { bytes, start, length }: ByteSlice, seq: number): void {
    const memory = takeMemory(length);
    memory.set(bytes.subarray(start, start + length));
    this.#keepUncached(id, memory.subarray(0, length), seq, memory);
  }

  /** @param record kept without a copy, so the caller must not modify it. */
  #keepUncached(id: string, record: Uint8Array, seq: number, memory: Uint8Array = EMPTY): void {
    if (this.#uncached.size >= this.#sweepAt || this.#uncachedBytes >= this.#sweepAtBytes)
      this.#sweepUncached();
    this.#dropUncached(id);
    this.#uncached.set(id, { record, view: viewOf(record), seq, memory });
    this.#uncachedBytes += record.length;
  }

  #dropUncached(id: string): void {
    const entry = this.#uncached.get(id);
    if (entry === undefined) return;
    this.#uncached.delete(id);
    recycleMemory(entry.memory);
  }

  #sweepUncached(): void {
    const committed = this.#committer.committedSeq;
    let bytesLeft = 0;
    for (const [id, entry] of this.#uncached) {
      if (entry.seq <= committed) this.#dropUncached(id);
      else bytesLeft += entry.record.length;
    }
    // Doubling the threshold keeps the amortized cost per put constant, however much is queued.
    this.#sweepAt = Math.max(this.#sweepAtMin, this.#uncached.size * 2);
    this.#sweepAtBytes = Math.max(UNCACHED_SWEEP_BYTES_MIN, bytesLeft * 2);
    this.#uncachedBytes = bytesLeft;
  }

  #point(bytes: Uint8Array, view: DataView, start: number, length: number, seq: number): void {
    this.#isFound = true;
    this.#bytes = bytes;
    this.#view = view;
    this.#start = start;
    this.#length = length;
    this.#seq = seq;
  }
}
