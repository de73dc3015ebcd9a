/**
 * Keeps a node within its memory limit and V8's heap limit (`src/docs/memory.md`). Clients' new keys are admitted by count, up to the
 * capacity of the memory plan. Measured memory is the backstop for whatever the plan has no room for: the monitor then has the caches
 * yield, collects garbage, and finally reports a shortage. A store in memory has no capacity, and only the backstop limits it.
 */

import { KEY_BYTES, type MemoryPlan, planMemory } from '../../base/memory-plan.ts';
import type { StorageEngine } from '../../ports/storage-engine.ts';
import type { MemoryUse, ProcessMemory } from '../../ports/usage.ts';
import type { Commits } from '../commit/group-committer.ts';
import { CacheSizer, type CacheSizerOptions } from '../records/cache-sizer.ts';
import { storeReserveOf, storeRoomOf, unlimitedStoreRoomOf } from './memory-store-budget.ts';
import { type Space, type SpaceLevel, spaceAdvice } from './space.ts';

/** Shares of the capacity. */
const KEYS = { low: 0.85, resume: 0.99 };

const MIB = 1024 * 1024;
/** Left for the garbage that requests make between two checks, even refused ones. The rest of the limit is the budget. */
const RESERVE_BYTES = 4 * MIB;

type Threshold = 'low' | 'resume' | 'short' | 'exhausted';
/** Shares of the budget, without the caches. */
const MEMORY: Readonly<Record<Threshold, number>> = { low: 0.92, resume: 0.97, short: 0.98, exhausted: 1 };
/** Shares of the heap limit. From 80 %, V8 ends a process that spends most of its time collecting garbage. */
const HEAP: Readonly<Record<Threshold, number>> = { low: 0.6, resume: 0.65, short: 0.75, exhausted: 0.85 };

/** The pause between forced garbage collections: at least this long, and this many times the duration of the last one. */
const COLLECT_PAUSE_MS = 2000;
const COLLECT_PAUSE_FACTOR = 30;
/** The pause ends early once the use has changed by this share of the room between the early warning and the limit. */
const COLLECT_GROWTH = 1 / 4;
/** Garbage makes the use cross the warning threshold back and forth. */
const WARN_PAUSE_MS = 600_000;

export interface MemoryMonitorOptions extends CacheSizerOptions {
  /** 0: none. */
  readonly memoryLimit: () => number;
  readonly memory: ProcessMemory;
  readonly engine: CacheSizerOptions['engine'] & Pick<StorageEngine, 'onRoom'>;
  readonly committer: Pick<Commits, 'committedSeq' | 'onCommit'>;
  readonly space: Pick<Space, 'levelOf' | 'report' | 'eviction'>;
}

export class MemoryMonitor {
  /** Memory is exhausted, and a collection has not helped. */
  isAtLimit = false;
  /** Eviction holds the node near its capacity on purpose, so only measured memory causes the early warning. */
  isEvicting = false;
  /** The measured share in use, without the caches, of the budget or else the heap limit. A shortage begins at 1. */
  readonly load = { share: 0, budgetBytes: 0 };
  /** The engine's files are in memory. */
  readonly holdsStore: boolean;
  readonly #options: MemoryMonitorOptions;
  readonly #caches: CacheSizer;
  #limitBytes = 0;
  #plan: MemoryPlan = planMemory();
  /** What the measurement alone calls for. */
  #measured: SpaceLevel = 'enough';
  #isFull = false;
  #isLow = false;
  #isWarning = false;
  #warnAtMs = 0;
  /** The last check collected garbage, so this one reads what is really in use. */
  #hasCollected = false;
  #collecting: Promise<void> | undefined;
  #collectAtMs = 0;
  /** The use after the last collection, and the lowest since. */
  #collectedBytes = 0;
  #lowestBytes = 0;

  constructor(options: MemoryMonitorOptions) {
    this.#options = options;
    this.holdsStore = options.holdsStore;
    this.#caches = new CacheSizer(options);
    // A small node could overshoot its capacity by a tenth between two ticks.
    options.committer.onCommit = () => {
      if (!this.#isFull && this.keys >= this.capacityKeys) this.#report();
    };
  }

  /** Whether the keys or the use are above the mark of the early warning. */
  get isLow(): boolean {
    return this.#isLow;
  }

  /** 0 for none. */
  get limitBytes(): number {
    return this.#limitBytes;
  }

  /** The records and pages that count against the capacity. */
  get keys(): number {
    return this.#options.engine.indexedKeys;
  }

  /** Infinity without a limit, and for a store in memory. */
  get capacityKeys(): number {
    return this.holdsStore ? Infinity : this.#plan.capacityKeys;
  }

  get #budgetBytes(): number {
    if (this.#limitBytes === 0) return Infinity;
    const reserveBytes = this.holdsStore ? storeReserveOf(this.#limitBytes) : RESERVE_BYTES;
    return Math.max(1, this.#limitBytes - reserveBytes);
  }

  onTick(): void {
    const { memory, memoryLimit, clock } = this.#options;
    this.#limitBytes = memoryLimit();
    this.#plan = planMemory(this.#limitBytes);
    if (this.#limitBytes > 0) memory.follow(this.#plan, this.#yieldIfHigh);
    // Until the collection has run, a discarded arena would count as other use.
    if (this.#collecting !== undefined) return this.#report();
    const use = this.#read();
    const cachesBytes = this.#caches.bytes;
    const mergeableBytes = this.holdsStore ? this.#boundStoreGarbage(use) : 0;
    const otherBytes = Math.max(0, use.usedBytes - cachesBytes - mergeableBytes);
    this.#caches.resize(this.#limitBytes, use.usedBytes >= this.#budgetBytes * MEMORY.low);
    const reaches = (threshold: Threshold) =>
      otherBytes >= this.#budgetBytes * MEMORY[threshold] ||
      use.heapBytes >= use.heapLimitBytes * HEAP[threshold];
    const isShort = this.#measured !== 'enough';
    // Garbage alone is no reason to refuse keys, unless there is no room left to wait for a collection.
    this.#measured =
      reaches(isShort ? 'resume' : 'short') && (isShort || this.#hasCollected) ? 'short' : 'enough';
    if (
      reaches('exhausted') &&
      (this.#measured === 'short' || (otherBytes >= this.#limitBytes && this.#limitBytes > 0))
    )
      this.#measured = 'exhausted';
    this.isAtLimit = this.#measured === 'exhausted' && (this.isAtLimit || this.#hasCollected);
    const hasManyKeys = this.keys >= this.capacityKeys * KEYS.low;
    this.#isLow = hasManyKeys || reaches('low');
    this.#warn(this.isEvicting ? reaches('resume') : this.#isLow, use);
    const heapBudgetBytes = use.heapLimitBytes * HEAP.short;
    this.load.budgetBytes = Math.min(this.#budgetBytes * MEMORY.short, heapBudgetBytes);
    this.load.share = Math.max(
      otherBytes / (this.#budgetBytes * MEMORY.short),
      use.heapBytes / heapBudgetBytes,
    );
    this.#report();
    const isDue =
      this.#hasMoved(otherBytes, isShort) ||
      clock.monotonicMs() >= this.#collectAtMs ||
      (reaches('exhausted') && !isShort);
    const isHigh = otherBytes >= this.#budgetBytes * MEMORY.low || reaches('resume');
    this.#hasCollected = this.#caches.bytes < cachesBytes || (isHigh && isDue);
    if (this.#hasCollected) this.#collecting = this.#collect();
  }

  /** A long script or a large request can take a node with full caches past its limit between two ticks. */
  readonly #yieldIfHigh = (): void => {
    if (this.#limitBytes === 0 || this.#caches.bytes === 0) return;
    if (this.#options.memory.read().usedBytes >= this.#budgetBytes * MEMORY.low) this.onTick();
  };

  /** Without a limit, a store in memory counts against the heap limit, so that it cannot take the whole machine. */
  #read(): MemoryUse {
    const { memory, engine } = this.#options;
    const use = memory.read();
    if (!this.holdsStore || this.#limitBytes > 0) return use;
    return { ...use, heapBytes: use.heapBytes + (engine.use?.liveBytes ?? 0) + this.keys * KEY_BYTES };
  }

  /**
   * Has the engine keep the garbage in its files within the limit.
   * @returns the size of that garbage, which is therefore no reason to refuse or evict keys.
   */
  #boundStoreGarbage({ usedBytes }: MemoryUse): number {
    const [{ engine }, limitBytes] = [this.#options, this.#limitBytes];
    const lowBytes = this.#budgetBytes * MEMORY.low;
    const { diskBytes = 0, liveBytes = 0 } = engine.use ?? {};
    engine.onRoom(
      limitBytes === 0
        ? unlimitedStoreRoomOf(diskBytes, liveBytes)
        : storeRoomOf(limitBytes, usedBytes, lowBytes),
    );
    return diskBytes - liveBytes;
  }

  #report(): void {
    this.#isFull = this.keys >= this.capacityKeys * (this.#isFull ? KEYS.resume : 1);
    this.#options.space.report(
      'memory',
      this.#measured === 'enough' && this.#isFull ? 'full' : this.#measured,
    );
  }

  /**
   * Delays a page of a scan, backup or flush, or a round of tombstone GC, until any garbage collection that is due has run. They make
   * enough garbage between two ticks to take a full node past its limit.
   */
  pace<T>(page: Promise<T>): Promise<T> {
    if (!this.#isLow) return page;
    return page.finally(() => {
      if (this.#options.memory.read().usedBytes >= this.#budgetBytes * MEMORY.low) this.onTick();
      return this.#collecting;
    });
  }

  /** `state` is `ok`, `low` (the early warning) or `full` (new keys are refused). `capacityKeys` is 0 if nothing limits the keys. */
  status() {
    const { cache, space } = this.#options;
    const state = space.levelOf('memory') !== 'enough' ? 'full' : this.#isWarning ? 'low' : 'ok';
    const use = this.#read();
    const isHeapLow = use.heapBytes >= use.heapLimitBytes * HEAP.low;
    const capacityKeys = Number.isFinite(this.capacityKeys) ? this.capacityKeys : 0;
    return {
      ...use,
      isHeapLow,
      limitBytes: this.#limitBytes,
      cacheLimitBytes: cache.limitBytes,
      keys: this.keys,
      capacityKeys,
      state,
    };
  }

  /** Whether garbage could take the node past its limit before the next regular collection, or a collection may now end the shortage. */
  #hasMoved(otherBytes: number, isShort: boolean): boolean {
    if (this.#hasCollected) this.#lowestBytes = this.#collectedBytes = otherBytes;
    this.#lowestBytes = Math.min(this.#lowestBytes, otherBytes);
    const roomBytes = this.#limitBytes === 0 ? Infinity : this.#limitBytes - this.#budgetBytes * MEMORY.low;
    const fallenBytes = isShort ? this.#collectedBytes - otherBytes : 0;
    return Math.max(otherBytes - this.#lowestBytes, fallenBytes) >= roomBytes * COLLECT_GROWTH;
  }

  #warn(isLow: boolean, use: MemoryUse): void {
    const { log, clock, space } = this.#options;
    const now = clock.monotonicMs();
    if (isLow && !this.#isWarning && now >= this.#warnAtMs) {
      this.#warnAtMs = now + WARN_PAUSE_MS;
      log.warn(`memory is running low; ${spaceAdvice('memory', space.eviction.outlook)}`, {
        ...use,
        limitBytes: this.#limitBytes,
        keys: this.keys,
      });
    }
    this.#isWarning = isLow;
  }

  async #collect(): Promise<void> {
    const { memory, clock } = this.#options;
    const startMs = clock.monotonicMs();
    await memory.shrinkHeap();
    this.#collecting = undefined;
    const now = clock.monotonicMs();
    this.#collectAtMs = now + Math.max(COLLECT_PAUSE_MS, (now - startMs) * COLLECT_PAUSE_FACTOR);
  }
}
