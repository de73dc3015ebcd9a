/**
 * Finds the cache's least recently used keys on this node, by sampling leaves of the ordered index. Keys outside the cache cost nothing.
 *
 * Neighbouring keys tend to be used alike, so a whole leaf may be hot. A key is therefore compared with a sample of many leaves, and is a
 * candidate only if it is among the oldest fifth of that.
 */
import { type KeyRange, storedKeysAt } from '../../base/key-range.js';
import type { Parts } from '../../replication/replica/local-parts.js';
import { hashedKey, type KeyRef } from '../../ring/key-ref.js';
import { ASKED_KEYS_MAX, type Recency, type UsedKey } from './recency.js';

const OLDEST_SHARE = 1 / 5;
/** The sample has this many leaves, unless the cache has fewer. */
const SAMPLED_LEAVES = 64;
const POINTS_PER_LEAF = 32;
/** A search ends with this many leaves at the latest. */
const SEARCH_LEAVES = 32;
/** Steps of the golden ratio spread evenly, and reach each of n leaves within 3n visits. */
const STRIDE = (Math.sqrt(5) - 1) / 2;
const VISITS_PER_CYCLE = 3;

interface LeafSample {
  readonly visit: number;
  /** Quantiles of the last uses, each with the number of keys that it stands for. */
  readonly points: readonly { readonly usedAtMs: number; readonly keys: number }[];
}

export interface Search {
  readonly candidates: UsedKey[];
  readonly keysRead: number;
  /** The share of a cycle through all leaves that the search has covered. */
  readonly progress: number;
}

export class Candidates {
  readonly #parts: Parts<'orderedKeys' | 'hasher'>;
  readonly #recency: Recency;
  readonly #ranges: readonly KeyRange[];
  /** By the leaf's first position, in the order of their visits. */
  readonly #sample = new Map<string, LeafSample>();
  #visits = 0;
  #place: number;

  /** @param place from 0 to 1: where to start. Replicas that start apart rarely choose the same keys. */
  constructor(
    parts: Parts<'orderedKeys' | 'hasher'>,
    recency: Recency,
    ranges: readonly KeyRange[],
    place: number,
  ) {
    this.#parts = parts;
    this.#recency = recency;
    this.#ranges = ranges;
    this.#place = place;
  }

  /** Reads leaves until it has this many keys. It finds nothing until the sample is complete. @throws KvError */
  async search(keys: number): Promise<Search> {
    const { orderedKeys, hasher } = this.#parts;
    const leaves = new Map<string, KeyRef[]>();
    let [keysRead, visits, cycle] = [0, 0, 1];
    for (; keysRead < keys && visits < Math.min(SEARCH_LEAVES, cycle); visits++) {
      const leaf = orderedKeys.leafAt(this.#ranges, (this.#place + visits * STRIDE) % 1);
      if (leaf === undefined) return { candidates: [], keysRead, progress: 1 };
      cycle = leaf.leaves * VISITS_PER_CYCLE;
      if (leaves.has(leaf.range.from)) continue;
      const options = { isReverse: false, tombstones: false, limit: ASKED_KEYS_MAX - keysRead };
      const positions = orderedKeys.read([leaf.range], options)?.positions ?? [];
      leaves.set(
        leaf.range.from,
        storedKeysAt(positions).map((key) => hashedKey(hasher, key)),
      );
      keysRead += positions.length;
    }
    const used = await this.#recency.lastUses([...leaves.values()].flat());
    this.#place = (this.#place + visits * STRIDE) % 1;
    this.#visits += visits;
    let start = 0;
    for (const [from, { length }] of leaves) {
      this.#addSample(from, used.slice(start, start + length));
      start += length;
    }
    const cutoffMs = this.#cutoffMs(cycle);
    return {
      candidates: used.filter(({ usedAtMs }) => usedAtMs <= cutoffMs),
      keysRead,
      progress: visits / cycle,
    };
  }

  /**
   * The last use of the newest candidate. The sample's keys may have been used or evicted since, which only makes it earlier.
   * @param cycle the visits that reach every leaf. A leaf that they have missed no longer exists.
   */
  #cutoffMs(cycle: number): number {
    const sample = this.#sample;
    for (const [from, { visit }] of sample)
      if (sample.size > SAMPLED_LEAVES || visit < this.#visits - cycle) sample.delete(from);
    if (sample.size < SAMPLED_LEAVES && this.#visits < cycle) return -Infinity;
    const points = [...sample.values()]
      .flatMap((leaf) => leaf.points)
      .sort((a, b) => a.usedAtMs - b.usedAtMs);
    let keysLeft = OLDEST_SHARE * points.reduce((sum, { keys }) => sum + keys, 0);
    for (const { usedAtMs, keys } of points) {
      keysLeft -= keys;
      if (keysLeft <= 0) return usedAtMs;
    }
    return -Infinity;
  }

  #addSample(from: string, used: readonly UsedKey[]): void {
    this.#sample.delete(from);
    if (used.length === 0) return;
    const times = new Float64Array(used.map(({ usedAtMs }) => usedAtMs)).sort();
    const length = Math.min(POINTS_PER_LEAF, times.length);
    const keys = times.length / length;
    const points = Array.from({ length }, (_, i) => ({
      usedAtMs: times[Math.floor((i + 0.5) * keys)]!,
      keys,
    }));
    this.#sample.set(from, { visit: this.#visits, points });
  }
}
