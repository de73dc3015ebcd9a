/** Sizes the record cache and the logged versions as the memory plan says (`src/docs/memory.md`). */
import { CACHE_BYTES_MIN, type CacheSettings, planCaches } from '../../base/memory-plan.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import type { ProcessMemory } from '../../ports/usage.js';
import type { Commits } from '../commit/group-committer.js';
import type { LoggedVersions } from './logged-versions.js';
import type { RecordCache } from './record-cache.js';

/** Shrinking empties a cache, so it takes only this share of a room that new keys will narrow. */
const FILL = 0.8;
/** After the caches have made way for other use, they stay at their minimum for this long. */
const YIELD_MS = 60_000;

export interface CacheSizerOptions extends Omit<CacheSettings, 'limitBytes'> {
  readonly engine: Pick<StorageEngine, 'use' | 'indexedKeys' | 'indexedPages'>;
  readonly memory: Pick<ProcessMemory, 'isMachineLow'>;
  readonly cache: RecordCache;
  readonly versions: LoggedVersions | undefined;
  readonly committer: Pick<Commits, 'committedSeq'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Log;
}

export class CacheSizer {
  readonly #options: CacheSizerOptions;
  #cacheBytes: number;
  #yieldsUntilMs = 0;

  constructor(options: CacheSizerOptions) {
    this.#options = options;
    this.#cacheBytes = options.cacheBytes;
  }

  /** The memory that shrinking could free. */
  get bytes(): number {
    const { cache, versions } = this.#options;
    return Math.max(0, cache.residentBytes - CACHE_BYTES_MIN) + (versions?.bytes ?? 0);
  }

  /** @param mustYield something that the plan has no room for takes the memory. */
  resize(limitBytes: number, mustYield: boolean): void {
    const { engine, memory, cache, versions, committer, clock, log, cacheBytes, growthBytes } = this.#options;
    if (mustYield) this.#yieldsUntilMs = clock.monotonicMs() + YIELD_MS;
    const data = {
      keys: engine.indexedKeys ?? 0,
      liveBytes: engine.use?.liveBytes ?? 0,
      hasPages: (engine.indexedPages ?? 0) > 0,
    };
    // A limit of one byte leaves the caches their minimum.
    const roomBytes = clock.monotonicMs() < this.#yieldsUntilMs ? 1 : limitBytes;
    const settings = { limitBytes: roomBytes, cacheBytes, growthBytes };
    const [most, aim] = [planCaches(settings, data), planCaches(settings, data, FILL)];
    const isFrozen = growthBytes !== undefined && memory.isMachineLow();
    const fitting = Math.min(aim.cacheBytes, isFrozen ? Math.max(cacheBytes, this.#cacheBytes) : Infinity);
    if (this.#cacheBytes > most.cacheBytesMax && cache.residentBytes > fitting)
      log.info('shrinking the record cache to fit the memory limit', {
        from: cache.limitBytes,
        to: Math.floor(fitting),
      });
    if (fitting > this.#cacheBytes || this.#cacheBytes > most.cacheBytesMax) this.#cacheBytes = fitting;
    cache.resize(this.#cacheBytes, committer.committedSeq);
    if (versions === undefined) return;
    if (versions.bytes > most.versionsBytes) {
      log.info('dropped the versions of uncached records to fit the memory limit', { bytes: versions.bytes });
      versions.clear();
    }
    versions.limitBytes = Math.min(aim.versionsBytes, isFrozen ? versions.limitBytes : Infinity);
  }
}
