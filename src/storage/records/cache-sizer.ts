/** Sizes the caches of records and pages, and the logged versions as the memory plan says (`src/docs/memory.md`). */

import {
  CACHE_BYTES_MIN,
  CACHE_OVERHEAD,
  type CacheSettings,
  PAGE_CACHE_SHARE,
  planCaches,
} from '../../base/memory-plan.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { StorageEngine } from '../../ports/storage-engine.ts';
import type { ProcessMemory } from '../../ports/usage.ts';
import type { Commits } from '../commit/group-committer.ts';
import type { LoggedVersions } from './logged-versions.ts';
import type { RecordCache } from './record-cache.ts';

/** Shrinking empties a cache, so it takes only this share of a room that new keys will narrow. */
const FILL = 0.8;
/** After the caches have made way for other use, they stay at their minimum for this long. */
const YIELD_MS = 60_000;
/** Shares of the machine's memory. The caches grow only into what is available above the first, and shrink below the second. */
const AVAILABLE = { low: 1 / 8, critical: 1 / 16 };
/** The rings fill unevenly, and one that exceeds its share is emptied. */
const RING_SPREAD = 1.05;
/** A grown cache shrinks once the live data needs less than this share of it. */
const NEEDED_SHARE_MIN = 1 / 2;

/** The memory of both caches per planned byte. */
const BOTH_CACHES = CACHE_OVERHEAD + PAGE_CACHE_SHARE;

export interface CacheSizerOptions extends Omit<CacheSettings, 'limitBytes'> {
  readonly engine: Pick<StorageEngine, 'use' | 'indexedKeys' | 'pageBytes'>;
  /** The engine's files are in memory. A read is then cheap, so the cache does not grow, and no versions are kept. */
  readonly holdsStore: boolean;
  readonly memory: Pick<ProcessMemory, 'machine'>;
  /** If set, `growthBytes` is at most this share of the present limit. */
  readonly growthShare?: number | undefined;
  readonly cache: RecordCache;
  readonly pages: { readonly cache: { readonly bytes: number; extraBytes: number } };
  readonly versions: LoggedVersions;
  readonly committer: Pick<Commits, 'committedSeq'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Log;
}

export class CacheSizer {
  readonly #options: CacheSizerOptions;
  /** The size of the record cache in the plan. The page cache gets what the records do not need of it. */
  #cacheBytes: number;
  #recordBytes: number;
  #yieldsUntilMs = 0;

  constructor(options: CacheSizerOptions) {
    this.#options = options.holdsStore ? { ...options, growthBytes: undefined } : options;
    this.#cacheBytes = this.#recordBytes = options.cacheBytes;
  }

  /** The memory that shrinking could free. */
  get bytes(): number {
    const { cache, versions } = this.#options;
    return Math.max(0, cache.residentBytes - CACHE_BYTES_MIN) + versions.bytes;
  }

  /** @param mustYield something that the plan has no room for takes the memory. */
  resize(limitBytes: number, mustYield: boolean): void {
    const { engine, cache, versions, clock, log, cacheBytes } = this.#options;
    if (mustYield) this.#yieldsUntilMs = clock.monotonicMs() + YIELD_MS;
    const { pageBytes } = engine;
    const data = {
      keys: engine.indexedKeys,
      liveBytes: engine.use?.liveBytes ?? 0,
      hasPages: pageBytes > 0,
    };
    // A limit of one byte leaves the caches their minimum.
    const roomBytes = clock.monotonicMs() < this.#yieldsUntilMs ? 1 : limitBytes;
    const settings = { limitBytes: roomBytes, cacheBytes, growthBytes: this.#growthBytes(limitBytes) };
    const [most, aim] = [planCaches(settings, data), planCaches(settings, data, FILL)];
    const machine = this.#machineRoom(data.hasPages);
    const fitting = Math.min(aim.cacheBytes, machine.cacheBytes);
    const cause =
      this.#cacheBytes > most.cacheBytesMax
        ? 'to fit the memory limit'
        : this.#cacheBytes > machine.cacheBytes
          ? 'because the machine is low on memory'
          : this.#cacheBytes > cacheBytes && fitting < this.#cacheBytes * NEEDED_SHARE_MIN
            ? 'because the data has shrunk'
            : undefined;
    if (cause !== undefined && cache.residentBytes > fitting)
      log.info(`shrinking the record cache ${cause}`, { from: cache.limitBytes, to: Math.floor(fitting) });
    if (fitting > this.#cacheBytes || cause !== undefined) this.#cacheBytes = fitting;
    this.#divide(data.liveBytes - pageBytes, data.hasPages);
    if (this.#options.holdsStore) return;
    const mustGiveBack = machine.level === 'critical' && cache.residentBytes <= cacheBytes;
    if (versions.bytes > (mustGiveBack ? CACHE_BYTES_MIN : most.versionsBytes)) {
      const why = mustGiveBack ? 'because the machine is low on memory' : 'to fit the memory limit';
      log.info(`dropped the versions of uncached records ${why}`, { bytes: versions.bytes });
      versions.clear();
    }
    versions.limitBytes = Math.min(aim.versionsBytes, machine.level === 'enough' ? Infinity : versions.bytes);
  }

  /** A cache that shrinks is emptied, so the records' part changes only by factors of two. */
  #divide(liveRecordBytes: number, hasPages: boolean): void {
    const { cache, pages, committer, cacheBytes } = this.#options;
    const neededBytes = Math.max(cacheBytes, liveRecordBytes * CACHE_OVERHEAD);
    while (this.#recordBytes < neededBytes) this.#recordBytes = 2 * this.#recordBytes || neededBytes;
    if (this.#recordBytes > neededBytes * 4) this.#recordBytes /= 2;
    const recordBytes = Math.min(this.#cacheBytes, hasPages ? this.#recordBytes : Infinity);
    cache.resize(recordBytes, committer.committedSeq);
    pages.cache.extraBytes = (this.#cacheBytes - recordBytes) * BOTH_CACHES;
  }

  #growthBytes(limitBytes: number): number | undefined {
    const { growthBytes, growthShare } = this.#options;
    if (growthBytes === undefined || growthShare === undefined || limitBytes === 0) return growthBytes;
    return Math.min(growthBytes, limitBytes * growthShare);
  }

  /**
   * How large the machine lets a growing cache be. Its size is only a permission, so what counts is the part that is not resident yet.
   * It takes half of the spare memory at a time, because other nodes may do the same.
   */
  #machineRoom(hasPages: boolean): { level: 'enough' | 'low' | 'critical'; cacheBytes: number } {
    const { memory, cache, pages, cacheBytes, growthBytes } = this.#options;
    if (growthBytes === undefined) return { level: 'enough', cacheBytes: Infinity };
    const { availableBytes, totalBytes } = memory.machine();
    const spareBytes = (availableBytes - totalBytes * AVAILABLE.low) / (hasPages ? BOTH_CACHES : 1);
    const level =
      spareBytes >= 0 ? 'enough' : availableBytes >= totalBytes * AVAILABLE.critical ? 'low' : 'critical';
    const residentBytes = Math.max(
      cache.residentBytes,
      (cache.residentBytes * CACHE_OVERHEAD + pages.cache.bytes) / BOTH_CACHES,
    );
    const keptBytes = Math.min(this.#cacheBytes, residentBytes * RING_SPREAD);
    const bytes = {
      enough: keptBytes + spareBytes / 2,
      low: keptBytes,
      critical: FILL * (residentBytes + spareBytes),
    }[level];
    return { level, cacheBytes: Math.max(cacheBytes, bytes) };
  }
}
