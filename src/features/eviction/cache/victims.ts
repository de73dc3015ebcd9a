/** Reads the versions of candidates from this node's replica. */
import { isPaged } from '../../../collections/collection.ts';
import { type FoundKey, foundByRead } from '../../../ops/key-view.ts';
import type { ClusterParts } from '../../../service/cluster/parts.ts';
import { ChunkSize } from '../../../storage/chunks.ts';
import { CORRUPT, MISSING } from '../../../storage/records/record-store.ts';
import type { Version } from '../../../version/version.ts';
import { footprintOf } from './footprints.ts';
import type { Footprint } from './gauges.ts';
import type { UsedKey } from './recency.ts';

/** A round ends with records of this size, because its atomic operations hold them in memory. */
const ROUND_BYTES = 4 * 1024 * 1024;

export interface Victim extends UsedKey, Footprint {
  readonly version: Version;
  readonly expiryMs: number;
}

type VictimParts = Pick<ClusterParts, 'store' | 'storage' | 'coordinator'>;

export class Victims {
  readonly #parts: VictimParts;
  readonly #chunk = new ChunkSize();

  constructor(parts: VictimParts) {
    this.#parts = parts;
  }

  /**
   * Takes the victims of one round from the front of the queue.
   * @param shareOf the share of the node's excess that a victim would free.
   */
  async take(queue: UsedKey[], keysMax: number, shareOf: (victim: Footprint) => number): Promise<Victim[]> {
    const { store, storage } = this.#parts;
    const victims: Victim[] = [];
    let [share, bytes, loaded] = [0, 0, 0];
    while (queue.length > 0 && share < 1 && victims.length < keysMax && bytes < ROUND_BYTES) {
      if (loaded === 0) loaded = await this.#load(queue.slice(0, keysMax - victims.length));
      if (storage.isFailed) return [];
      loaded--;
      const victim = this.#read(queue.shift()!);
      if (victim === undefined) continue;
      victims.push(victim);
      share += shareOf(victim);
      bytes += store.length;
    }
    return victims;
  }

  /** Caches the first of these records, off the main thread. @returns their number. */
  async #load(next: readonly UsedKey[]): Promise<number> {
    const { store, coordinator } = this.#parts;
    const keys = [];
    let expectedBytes = 0;
    for (const { key } of next.slice(0, this.#chunk.records)) {
      keys.push({ key: key.key(), hashHi: key.hashHi, hashLo: key.hashLo });
      expectedBytes += coordinator.diskBytesOf(key);
      if (expectedBytes >= ROUND_BYTES) break;
    }
    this.#chunk.onRead(keys.length, Math.max(1, await store.warm(keys)));
    return keys.length;
  }

  #read({ key, usedAtMs }: UsedKey): Victim | undefined {
    const { store } = this.#parts;
    const state = store.find(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
    if (state === MISSING || state === CORRUPT) return undefined;
    const found = foundByRead(store.bytes, store.start, store.length);
    if (!isEvictable(found)) return undefined;
    const { value, version, expiryMs } = found;
    const pageBytes = isPaged(value) ? value.storedBytes : 0;
    const footprint = footprintOf(key.length + store.length + pageBytes, pageBytes);
    return { key, usedAtMs, version, expiryMs, ...footprint };
  }
}

function isEvictable({ value, isProvisional }: FoundKey): boolean {
  return value !== undefined && isProvisional !== true;
}
