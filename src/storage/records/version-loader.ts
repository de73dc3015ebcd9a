/**
 * Reads the stored records after a start, and after logged versions were dropped. It fills the record cache if the store fits in it, and
 * otherwise the {@link LoggedVersions}. It skips a small store that fits, whose records are soon read anyway.
 */
import type { Clock } from '../../ports/clock.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { EngineEntry, EngineReader } from '../../ports/storage-engine.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';
import type { Scheduler } from '../../scheduling/scheduler.ts';
import { checkRecord } from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import { ChunkSize } from '../chunks.ts';
import { SLOT_BYTES, slotRange } from '../keyspace.ts';
import type { Storage } from '../storage.ts';
import type { SlotTrees } from '../trees/slot-trees.ts';
import type { LoggedVersions, VersionLoad } from './logged-versions.ts';
import type { RecordCache } from './record-cache.ts';
import type { RecordStore } from './record-store.ts';

/** Slots per snapshot. */
const SLOTS_MAX = 64;
/** Below the size at which a store outgrows the cache's first ring. */
const SMALL_STORE_BYTES = 32 * 1024 * 1024;

export interface VersionLoaderOptions {
  readonly versions: LoggedVersions;
  readonly engine: EngineReader;
  readonly storage: Storage;
  readonly cache: Pick<RecordCache, 'limitBytes'>;
  readonly trees: Pick<SlotTrees, 'isBuilt' | 'recordsIn'>;
  readonly store: Pick<RecordStore, 'adopt'>;
  readonly scheduler: Pick<Scheduler, 'turn'>;
  readonly hasher: KeyHasher;
  readonly log: Log;
  readonly clock: Pick<Clock, 'defer'>;
}

export class VersionLoader {
  readonly #options: VersionLoaderOptions;
  readonly #chunk = new ChunkSize();
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: VersionLoaderOptions) {
    this.#options = options;
  }

  onTick(): void {
    const { versions, engine, storage, cache, log } = this.#options;
    if (versions.unloaded.size === 0 || this.#running !== undefined || storage.generation.hasEnded) return;
    if ((engine.use?.liveBytes ?? 0) <= Math.min(cache.limitBytes, SMALL_STORE_BYTES))
      return versions.unloaded.clear();
    this.#running = this.#loadAll()
      .catch((error) =>
        log.debug('cannot load the versions of records', {
          error: messageOrCrash(this.#options.clock, error),
        }),
      )
      .finally(() => {
        this.#running = undefined;
      });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  get #fitsCache(): boolean {
    const { engine, cache } = this.#options;
    return (engine.use?.liveBytes ?? 0) <= cache.limitBytes;
  }

  get #mayContinue(): boolean {
    const { versions, storage } = this.#options;
    return !this.#isStopped && (versions.hasRoom || this.#fitsCache) && !storage.generation.hasEnded;
  }

  async #loadAll(): Promise<void> {
    const { versions, trees } = this.#options;
    if (!this.#mayContinue) return;
    // Building a tree drops the slot's entries.
    const isDue = (slot: number): boolean => versions.unloaded.has(slot) && trees.isBuilt(slot);
    for (const first of [...versions.unloaded]) {
      if (!this.#mayContinue) return;
      if (!isDue(first)) continue;
      let end = first + 1;
      while (end < first + SLOTS_MAX && isDue(end)) end++;
      const load = versions.beginLoad(first, end);
      let isComplete = false;
      try {
        isComplete = await this.#read(load);
      } finally {
        versions.endLoad(load, isComplete);
      }
    }
  }

  /** A corrupt record gets no entry, so the request that meets it reads it, and starts its repair. */
  async #read(load: VersionLoad): Promise<boolean> {
    const { storage, scheduler } = this.#options;
    const { from } = slotRange(load.first as Slot);
    const { to } = slotRange((load.end - 1) as Slot);
    const read = await storage.generation.scan(
      { from, to, isUnordered: true },
      async (entries, work) => {
        this.#keep(load, entries);
        if (entries.length > 0) await scheduler.turn('trees', work);
        return !this.#mayContinue && 'stop';
      },
      this.#chunk,
    );
    return read.isComplete;
  }

  #keep(load: VersionLoad, entries: readonly EngineEntry[]): void {
    const { versions, store, trees, hasher } = this.#options;
    const [key, whole, fitsCache] = [new KeyRef(), new RecordRef(), this.#fitsCache];
    for (let i = 0; i < entries.length; i++) {
      const [engineKey, record] = entries[i]!;
      const length = engineKey.length - SLOT_BYTES;
      hasher.hashRange(engineKey, SLOT_BYTES, length);
      key.set(engineKey, SLOT_BYTES, length, hasher.hi, hasher.lo);
      if (!checkRecord(record, key.hashLo) || !versions.isUnchanged(load, key)) continue;
      if (fitsCache) store.adopt(key, whole.setWhole(record));
      else versions.set(key, record, 0, trees.recordsIn(slotOf(key.hashHi)));
    }
  }
}
