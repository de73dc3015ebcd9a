/** Finds the cache's least recently used keys on this node, by sampling leaves of the ordered index. Keys outside the cache cost nothing. */
import { type KeyRange, storedKeysAt } from '../../../base/key-range.ts';
import type { Parts } from '../../../replication/replica/local-parts.ts';
import { hashedKey, type KeyRef } from '../../../ring/key-ref.ts';
import type { CacheKeys } from './cache-keys.ts';
import { costsOf, type FootprintParts } from './footprints.ts';
import type { Measure } from './gauges.ts';
import { LeafSample } from './leaf-sample.ts';
import { ASKED_KEYS_MAX, type Recency, type UsedKey } from './recency.ts';

/** A search ends after reading or visiting this many leaves at the latest. */
const SEARCH = { leavesMax: 32, visitsMax: 512 };
/**
 * Each visit advances by this fraction of the cache's leaves. Steps of the golden ratio spread evenly, and reach each of n leaves
 * within 3n visits, which make one *cycle*.
 */
const STRIDE = (Math.sqrt(5) - 1) / 2;
const VISITS_PER_CYCLE = 3;
/** If `volatile` spares every key of a leaf, the next visits to that leaf skip it, this many times. */
const SPARED_SKIPS = 32;

type SearchParts = FootprintParts & Parts<'orderedKeys' | 'hasher'>;

export interface Search {
  readonly candidates: UsedKey[];
  readonly keysRead: number;
  /** The share of a cycle through all leaves that the search has covered. */
  readonly progress: number;
}

export class Candidates {
  readonly #parts: SearchParts;
  readonly #recency: Recency;
  readonly #cache: CacheKeys;
  readonly #ranges: readonly KeyRange[];
  readonly #sample = new LeafSample();
  /** The remaining skips of each spared leaf, by the leaf's first position. */
  readonly #spared = new Map<string, number>();
  #visits = 0;
  #searches = 0;
  #place: number;

  /** @param place from 0 to 1: where to start. Replicas that start apart rarely choose the same keys. */
  constructor(
    parts: SearchParts,
    recency: Recency,
    cache: CacheKeys,
    ranges: readonly KeyRange[],
    place: number,
  ) {
    this.#parts = parts;
    this.#recency = recency;
    this.#cache = cache;
    this.#ranges = ranges;
    this.#place = place;
  }

  /** Reads leaves until it has this many keys. It finds nothing until the sample is complete. @throws KvError */
  async search(keysMin: number, measure: Measure): Promise<Search> {
    const leafCount = this.#parts.orderedKeys.leafAt(this.#ranges, 0)?.leaves;
    if (leafCount === undefined) return { candidates: [], keysRead: 0, progress: 1 };
    if (this.#spared.size > leafCount) this.#spared.clear();
    const cycle = leafCount * VISITS_PER_CYCLE;
    const { leaves, visits } = this.#read(keysMin, Math.min(SEARCH.visitsMax, cycle));
    const listed = leaves.flatMap(({ keys }) => keys);
    const costs = await costsOf(this.#parts, this.#cache, measure, listed);
    const evictable = leaves.map(({ keys }) => keys.filter((key) => costs.has(key)));
    const uses = await this.#recency.lastUses(evictable.flat());
    const used = uses.map(({ key, usedAtMs }) => ({ key, usedAtMs, cost: costs.get(key)! }));
    this.#place = (this.#place + visits * STRIDE) % 1;
    this.#visits += visits;
    let start = 0;
    for (const [i, { range, keys }] of leaves.entries()) {
      const { length } = evictable[i]!;
      this.#sample.add(range, this.#visits, used.slice(start, start + length));
      if (length === 0 && keys.some((key) => !this.#cache.mayEvict(key, 0)))
        this.#spared.set(range.from, SPARED_SKIPS);
      start += length;
    }
    // A leaf that a whole cycle has missed no longer exists.
    this.#sample.trim(this.#visits - cycle);
    const isReady = used.length > 0 && (this.#sample.isFull || this.#visits >= cycle);
    const candidates = isReady ? used.filter(this.#sample.candidateTest(leafCount - this.#spared.size)) : [];
    return { candidates, keysRead: listed.length, progress: visits / cycle };
  }

  /**
   * Lists the keys of the next leaves. Every second search starts with an unusually costly leaf, because a few may hold most of the
   * cache.
   */
  #read(keysMin: number, visitsMax: number) {
    const { orderedKeys, hasher } = this.#parts;
    const leaves: { range: KeyRange; keys: KeyRef[] }[] = [];
    let [keysRead, visits] = [0, 0];
    const visit = (ranges: readonly KeyRange[], place: number) => {
      const range = orderedKeys.leafAt(ranges, place)?.range;
      if (range === undefined || this.#skips(range)) return;
      if (leaves.some(({ range: { from, to } }) => from < range.to && range.from < to)) return;
      const options = { isReverse: false, tombstones: false, limit: ASKED_KEYS_MAX - keysRead };
      const positions = orderedKeys.read([range], options)?.positions ?? [];
      leaves.push({ range, keys: storedKeysAt(positions).map((key) => hashedKey(hasher, key)) });
      keysRead += positions.length;
    };
    const heavy = this.#searches++ % 2 === 0 ? this.#sample.nextHeavy() : undefined;
    if (heavy !== undefined) visit([heavy], 0);
    for (; keysRead < keysMin && leaves.length < SEARCH.leavesMax && visits < visitsMax; visits++)
      visit(this.#ranges, (this.#place + visits * STRIDE) % 1);
    return { leaves, visits };
  }

  #skips({ from }: KeyRange): boolean {
    const left = this.#spared.get(from) ?? 0;
    if (left > 0) this.#spared.set(from, left - 1);
    else this.#spared.delete(from);
    return left > 0;
  }
}
