/**
 * The ages and costs of the keys in recently read leaves, which decide what a candidate is. A key's *cost* is what its eviction frees.
 * Neighbouring keys tend to be used alike, so a whole leaf may be hot, and a key must be compared with many leaves.
 */
import type { KeyRange } from '../../../base/key-range.ts';

const OLDEST_SHARE = 1 / 5;
const SAMPLED_LEAVES = 64;
const POINTS_PER_LEAF = 32;
/**
 * Old keys that are `ratio` times cheaper than the other old keys are spared, until they make up `share` of the old keys' cost. A
 * large write would otherwise wait for thousands of small deletes.
 */
const CHEAP = { ratio: 16, share: 1 / 4 };
/**
 * A *heavy* leaf costs over `ratio` times the median. It stays in the sample, and is not extrapolated to the unsampled leaves as an
 * ordinary leaf is.
 */
const HEAVY = { ratio: 8, leavesMax: 16 };

export interface CostedUse {
  readonly usedAtMs: number;
  readonly cost: number;
}

interface Leaf {
  readonly range: KeyRange;
  readonly visit: number;
  readonly cost: number;
  /** The leaf's keys, reduced to quantiles by age. Each point represents an equal part of the leaf's cost. */
  readonly points: readonly CostedUse[];
}

export class LeafSample {
  /** In the order of their visits. */
  #leaves: Leaf[] = [];
  #heavy = new Set<Leaf>();

  get isFull(): boolean {
    return this.#leaves.length - this.#heavy.size >= SAMPLED_LEAVES;
  }

  /** The heavy leaf that was read the longest ago. */
  nextHeavy(): KeyRange | undefined {
    return this.#leaves.find((leaf) => this.#heavy.has(leaf))?.range;
  }

  add(range: KeyRange, visit: number, keys: readonly CostedUse[]): void {
    this.#leaves = this.#leaves.filter(({ range: { from } }) => from < range.from || from >= range.to);
    if (keys.length === 0) return;
    const total = keys.reduce((sum, { cost }) => sum + cost, 0);
    const points: CostedUse[] = [];
    let passed = 0;
    for (const { usedAtMs, cost } of [...keys].sort(byAge)) {
      passed += cost;
      while (((points.length + 0.5) * total) / POINTS_PER_LEAF < passed) points.push({ usedAtMs, cost });
    }
    this.#leaves.push({ range, visit, cost: total, points });
  }

  /** Drops the leaves from before this visit, and those for which there is no room. */
  trim(visitMin: number): void {
    const leaves = this.#leaves.filter(({ visit }) => visit >= visitMin);
    const sorted = [...leaves].sort((a, b) => b.cost - a.cost);
    const median = sorted[sorted.length >> 1]?.cost ?? 0;
    this.#heavy = new Set(sorted.slice(0, HEAVY.leavesMax).filter(({ cost }) => cost > HEAVY.ratio * median));
    let surplus = leaves.length - this.#heavy.size - SAMPLED_LEAVES;
    this.#leaves = leaves.filter((leaf) => this.#heavy.has(leaf) || surplus-- <= 0);
  }

  /**
   * Accepts the oldest fifth of the cache by cost, except keys that are not worth a delete. The sample's keys may have been used or
   * evicted since, which only makes the test stricter.
   * @param leaves the number of leaves from which the sample was drawn.
   */
  candidateTest(leaves: number): (key: CostedUse) => boolean {
    const scale = this.isFull ? Math.max(1, (leaves - this.#heavy.size) / SAMPLED_LEAVES) : 1;
    const points = this.#leaves.flatMap((leaf) => {
      const weight = (leaf.cost * (this.#heavy.has(leaf) ? 1 : scale)) / POINTS_PER_LEAF;
      return leaf.points.map(({ usedAtMs, cost }) => ({ usedAtMs, cost, weight }));
    });
    let old = firstShare(points.sort(byAge), OLDEST_SHARE);
    // A key that outweighs the whole oldest fifth would fall partly within it, however recently it was used. End the fifth before that
    // key, if the older keys free enough.
    const oldCost = weightOf(old);
    const hugeAt = old.findIndex(({ cost }) => cost > oldCost);
    if (hugeAt > 0 && weightOf(old.slice(0, hugeAt)) >= oldCost * CHEAP.share) old = old.slice(0, hugeAt);
    const cutoffMs = old.at(-1)?.usedAtMs ?? -Infinity;
    old.sort((a, b) => a.cost - b.cost);
    const costMin = (firstShare(old, CHEAP.share).at(-1)?.cost ?? 0) / CHEAP.ratio;
    return ({ usedAtMs, cost }) => usedAtMs <= cutoffMs && cost >= costMin;
  }
}

interface Point extends CostedUse {
  readonly weight: number;
}

function byAge(a: CostedUse, b: CostedUse): number {
  return a.usedAtMs - b.usedAtMs;
}

function weightOf(points: readonly Point[]): number {
  return points.reduce((sum, { weight }) => sum + weight, 0);
}

/** The first points that reach this share of the weight. */
function firstShare(points: readonly Point[], share: number): Point[] {
  let count = 0;
  for (let left = share * weightOf(points); left > 0; count++) left -= points[count]!.weight;
  return points.slice(0, count);
}
