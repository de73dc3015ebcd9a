/**
 * Keeps a node within its memory limit and V8's heap limit (`src/docs/storage.md`). It sizes the record cache to the
 * room that everything else leaves, and the logged versions to the room that the cache leaves. If that is not enough, it reports a
 * shortage, and the node refuses new keys.
 */
import type { Clock } from '../ports/clock.js';
import type { Log } from '../ports/log.js';
import type { MemoryUse, ProcessMemory } from '../ports/usage.js';
import type { GroupCommitter } from './group-committer.js';
import type { LoggedVersions } from './logged-versions.js';
import type { RecordCache } from './record-cache.js';
import type { SlotTrees } from './slot-trees.js';
import { type Space, type SpaceLevel, spaceAdvice } from './space.js';

/** Left for the garbage that requests make between two checks, even refused ones. The rest of the limit is the budget. */
const RESERVE_BYTES = 16 * 1024 * 1024;

/** Shares of the budget, counting the cache as full. Outside this range, it is resized to reach the target. */
const CACHE = { growBelow: 0.6, target: 0.7, shrinkAbove: 0.8 };
/** Writes need a cache: without one, each queued record is a separate object. */
const CACHE_BYTES_MIN = 2 * 1024 * 1024;
/** Shrinking empties the cache, so it grows only into room that has stayed free for this long. */
const GROW_AFTER_MS = 15_000;

/** Dropped versions are read from the disk again, so garbage must not make them come and go. */
const VERSIONS_PAUSE_MS = 60_000;
/** Without a limit, nothing tells how much memory is spare. This holds about six million versions. */
const VERSIONS_BYTES_UNLIMITED = 256 * 1024 * 1024;

/** The young generation's share of the budget. V8 would let it take 32 to 128 MiB, whatever the limit. */
const YOUNG_SHARE = 1 / 8;
/** The share for the garbage of a large old generation. */
const OLD_GARBAGE_SHARE = 1 / 10;

type Threshold = 'low' | 'resume' | 'short' | 'exhausted';
/**
 * Shares of the budget, counting the cache at its minimum. A merge or a burst of requests can cause a brief shortage. A node whose
 * idle use lies above `resume` would then refuse keys until some are deleted, so that mark is close to `short`.
 */
const MEMORY: Readonly<Record<Threshold, number>> = { low: 0.75, resume: 0.87, short: 0.9, exhausted: 0.96 };
/**
 * The shares that apply after deletes have freed memory that stays resident, as malloc's does. The node would otherwise
 * refuse keys forever. The reserve stays free, because new keys may not be able to reuse that memory.
 */
const MEMORY_AFTER_DELETES: typeof MEMORY = { ...MEMORY, resume: 0.94, short: 0.97, exhausted: 1 };
/** They apply from when the data has fallen to this share of its size in the shortage, until it is back at that size. */
const DATA_LEFT_MAX = 0.75;
/** About what a record takes in the key index. */
const RECORD_BYTES = 30;
/** Shares of the heap limit. From 80 %, V8 ends a process that spends most of its time collecting garbage. */
const HEAP: Readonly<Record<Threshold, number>> = { low: 0.6, resume: 0.65, short: 0.75, exhausted: 0.85 };

/** The pause between forced garbage collections: at least this long, and this many times the duration of the last one. */
const COLLECT_PAUSE_MS = 2000;
const COLLECT_PAUSE_FACTOR = 30;
/** The pause ends early once the use has grown by this share of the room between a shortage and the limit. */
const COLLECT_GROWTH = 1 / 4;
/**
 * It also ends once buffers have grown by this share. Their garbage first fills the memory that malloc has kept, which the use does not
 * show. Each pause would otherwise add to that memory, until an empty node is above its limit.
 */
const COLLECT_BUFFER_GROWTH = 1 / 2;
/** Garbage makes the use cross the warning threshold back and forth. */
const WARN_PAUSE_MS = 600_000;

export interface MemoryMonitorOptions {
  /** 0: none. */
  readonly limitBytes: number;
  readonly memory: ProcessMemory;
  readonly cache: RecordCache;
  readonly versions: LoggedVersions | undefined;
  readonly committer: Pick<GroupCommitter, 'committedSeq'>;
  readonly trees: Pick<SlotTrees, 'totals'>;
  readonly space: Pick<Space, 'levelOf' | 'report' | 'eviction'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Log;
}

export class MemoryMonitor {
  /** Memory is exhausted, and a collection has not helped. */
  isAtLimit = false;
  /** Eviction holds the use at a high level on purpose, so the early warning waits until a shortage is close. */
  isEvicting = false;
  /** The share in use, without the caches, of the budget or else the heap limit. A shortage begins at 0.9. */
  readonly load = { share: 0, budgetBytes: 0 };
  readonly #options: MemoryMonitorOptions;
  readonly #budgetBytes: number;
  #shares = MEMORY;
  /** The most data that the node has held in a shortage. Collecting the tombstones can cause another, so it is kept. */
  #shortDataBytes = 0;
  #isLow = false;
  #isWarning = false;
  #warnAtMs = 0;
  #versionsAtMs = 0;
  /** The last check collected garbage, so this one reads what is really in use. */
  #hasCollected = false;
  #collecting: Promise<void> | undefined;
  #collectAtMs = 0;
  /** The lowest use, and the lowest size of the buffers, since the last collection. */
  #lowestBytes = 0;
  #lowestBufferBytes = 0;
  /** Since when the cache could have been larger, and the most that everything else has used in that time. */
  #room: { readonly sinceMs: number; otherBytes: number } | undefined;

  constructor(options: MemoryMonitorOptions) {
    this.#options = options;
    this.#budgetBytes = options.limitBytes === 0 ? Infinity : Math.max(1, options.limitBytes - RESERVE_BYTES);
  }

  /** Whether the use is above the mark of the early warning. */
  get isLow(): boolean {
    return this.#isLow;
  }

  get hasLimit(): boolean {
    return this.#options.limitBytes > 0;
  }

  onTick(): void {
    const { memory, cache, versions, space, clock } = this.#options;
    if (this.hasLimit) {
      memory.capYoungGeneration(this.#budgetBytes * YOUNG_SHARE);
      memory.capHeapGrowth(this.#budgetBytes * OLD_GARBAGE_SHARE);
    }
    const use = memory.read();
    const otherBytes = Math.max(0, use.usedBytes - cache.residentBytes - (versions?.bytes ?? 0));
    // Until the collection has run, a discarded arena would count as other use.
    if (this.#collecting !== undefined) return;
    const hasFreedCache = this.#sizeCache(otherBytes);
    if (versions !== undefined) this.#sizeVersions(versions, otherBytes);
    const isShort = space.levelOf('memory') !== 'enough';
    this.#chooseShares(isShort, otherBytes);
    const reaches = (threshold: Threshold) => this.#reaches(threshold, use, otherBytes);
    const isOver = reaches(isShort ? 'resume' : 'short');
    // Garbage alone is no reason to refuse keys, unless there is no room left to wait for a collection.
    let level: SpaceLevel = isOver && (isShort || this.#hasCollected) ? 'short' : 'enough';
    // A full cache stays near the limit for good, so its garbage would fail some writes again and again.
    const awaitsCollection =
      reaches('exhausted') && level === 'enough' && space.eviction.outlook === 'working';
    if (
      (reaches('exhausted') && !awaitsCollection) ||
      otherBytes + CACHE_BYTES_MIN >= this.#budgetBytes + RESERVE_BYTES
    )
      level = 'exhausted';
    this.isAtLimit = level === 'exhausted' && (this.isAtLimit || this.#hasCollected);
    this.#isLow = reaches('low');
    this.#warn(this.isEvicting ? reaches('resume') : this.#isLow, use);
    const heapBudgetBytes = (use.heapLimitBytes * HEAP.short) / MEMORY.short;
    this.load.share = Math.max(otherBytes / this.#budgetBytes, use.heapBytes / heapBudgetBytes);
    this.load.budgetBytes = Math.min(this.#budgetBytes, heapBudgetBytes);
    space.report('memory', level);
    const isDue = this.#hasGrown(otherBytes) || clock.monotonicMs() >= this.#collectAtMs || awaitsCollection;
    this.#hasCollected = hasFreedCache || (isOver && isDue);
    if (this.#hasCollected) this.#collecting = this.#collect();
  }

  /**
   * Delays a page of a scan, backup or flush until any garbage collection that is due has run. Such pages make enough garbage
   * between two ticks to take a full node past its limit.
   */
  pace<T>(page: Promise<T>): Promise<T> {
    if (!this.#isLow) return page;
    return page.finally(() => {
      if (this.#options.memory.read().usedBytes >= this.#budgetBytes * MEMORY.short) this.onTick();
      return this.#collecting;
    });
  }

  /** `state` is `ok`, `low` (the early warning) or `full` (new keys are refused). */
  status() {
    const { limitBytes, memory, cache, space } = this.#options;
    const state = space.levelOf('memory') !== 'enough' ? 'full' : this.#isWarning ? 'low' : 'ok';
    const use = memory.read();
    const isHeapLow = use.heapBytes >= use.heapLimitBytes * HEAP.low;
    return { ...use, isHeapLow, limitBytes, cacheLimitBytes: cache.limitBytes, state };
  }

  /** Whether garbage could take the node past its limit before the next regular collection. */
  #hasGrown(otherBytes: number): boolean {
    this.#lowestBytes = this.#hasCollected ? otherBytes : Math.min(this.#lowestBytes, otherBytes);
    const bufferBytes = this.#options.memory.bufferBytes();
    this.#lowestBufferBytes = Math.min(this.#lowestBufferBytes, bufferBytes);
    const roomBytes = RESERVE_BYTES + this.#budgetBytes * (1 - MEMORY.short);
    return (
      otherBytes - this.#lowestBytes >= roomBytes * COLLECT_GROWTH ||
      bufferBytes - this.#lowestBufferBytes >= roomBytes * COLLECT_BUFFER_GROWTH
    );
  }

  #chooseShares(isShort: boolean, otherBytes: number): void {
    if (!this.#exceeds(MEMORY.resume, otherBytes)) {
      this.#shares = MEMORY;
      return;
    }
    const { trees } = this.#options;
    const { live, tombstones } = trees.totals;
    const liveBytes = live * RECORD_BYTES;
    const tombstoneBytes = tombstones * RECORD_BYTES;
    // Without tombstones, because a few that come and go would look like a fall.
    if (isShort) this.#shortDataBytes = Math.max(this.#shortDataBytes, liveBytes);
    const dataBytes = liveBytes + tombstoneBytes;
    if (dataBytes >= this.#shortDataBytes) this.#shares = MEMORY;
    else if (dataBytes <= this.#shortDataBytes * DATA_LEFT_MAX) this.#shares = MEMORY_AFTER_DELETES;
  }

  #reaches(threshold: Threshold, { heapBytes, heapLimitBytes }: MemoryUse, otherBytes: number): boolean {
    return (
      this.#exceeds(this.#shares[threshold], otherBytes) || heapBytes >= heapLimitBytes * HEAP[threshold]
    );
  }

  #exceeds(share: number, otherBytes: number): boolean {
    return otherBytes + Math.min(CACHE_BYTES_MIN, this.#options.cache.bytesMax) >= this.#budgetBytes * share;
  }

  /** Returns whether the cache has given up memory, which the next garbage collection frees. */
  #sizeCache(otherBytes: number): boolean {
    const { cache, clock } = this.#options;
    const share = (otherBytes + cache.limitBytes) / this.#budgetBytes;
    if (share >= CACHE.growBelow || cache.limitBytes === cache.bytesMax) {
      this.#room = undefined;
      return share > CACHE.shrinkAbove && this.#fitCache(otherBytes);
    }
    const now = clock.monotonicMs();
    this.#room ??= { sinceMs: now, otherBytes };
    this.#room.otherBytes = Math.max(this.#room.otherBytes, otherBytes);
    if (now - this.#room.sinceMs >= GROW_AFTER_MS) {
      this.#fitCache(this.#room.otherBytes);
      this.#room = undefined;
    }
    return false;
  }

  /** They take nothing from the cache, and are gone long before the node refuses a key. */
  #sizeVersions(versions: LoggedVersions, otherBytes: number): void {
    const { cache, clock, limitBytes, log } = this.#options;
    const roomAt = (share: number) => this.#budgetBytes * share - otherBytes - cache.limitBytes;
    const now = clock.monotonicMs();
    if (versions.bytes > Math.max(0, roomAt(CACHE.shrinkAbove))) {
      log.info('dropped the versions of uncached records to fit the memory limit', { bytes: versions.bytes });
      versions.clear();
      this.#versionsAtMs = now + VERSIONS_PAUSE_MS;
    }
    const roomBytes = limitBytes === 0 ? VERSIONS_BYTES_UNLIMITED : roomAt(CACHE.target);
    versions.limitBytes = now < this.#versionsAtMs ? 0 : roomBytes;
  }

  #fitCache(otherBytes: number): boolean {
    const { cache, committer, log } = this.#options;
    const { limitBytes, residentBytes } = cache;
    const roomBytes = Math.max(CACHE_BYTES_MIN, this.#budgetBytes * CACHE.target - otherBytes);
    cache.resize(roomBytes, committer.committedSeq);
    if (cache.limitBytes !== limitBytes)
      log.info('resized the record cache to fit the memory limit', {
        from: limitBytes,
        to: cache.limitBytes,
      });
    return cache.residentBytes < residentBytes;
  }

  #warn(isLow: boolean, use: MemoryUse): void {
    const { log, limitBytes, clock, space } = this.#options;
    const now = clock.monotonicMs();
    if (isLow && !this.#isWarning && now >= this.#warnAtMs) {
      this.#warnAtMs = now + WARN_PAUSE_MS;
      log.warn(`memory is running low; ${spaceAdvice('memory', space.eviction.outlook)}`, {
        ...use,
        limitBytes,
      });
    }
    this.#isWarning = isLow;
  }

  async #collect(): Promise<void> {
    const { memory, clock } = this.#options;
    const startMs = clock.monotonicMs();
    await memory.shrinkHeap();
    this.#collecting = undefined;
    this.#lowestBufferBytes = memory.bufferBytes();
    const now = clock.monotonicMs();
    this.#collectAtMs = now + Math.max(COLLECT_PAUSE_MS, (now - startMs) * COLLECT_PAUSE_FACTOR);
  }
}
