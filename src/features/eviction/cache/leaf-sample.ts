/**
 * The ages and costs of the keys in recently read leaves, which decide what a candidate is. A key's *cost* is what its eviction frees.
 * Neighbouring keys tend to be used alike, so a whole leaf may be hot, and a key must be compared with many leaves.
 */
import type { KeyRange } from '../../../base/key-range.ts';

const OLDEST_SHARE = 1 / 5;
const SAMPLED_LEAVES = 64;
const POINTS_PER_LEAF = 32;
/** Old keys that are this many times cheaper than the others stay, until they make up this share of the old keys' cost. */
const CHEAP = { ratio: 16, share: 1 / 4 };
/** A leaf that costs this many times the median stays in the sample, and stands only for itself. */
const HEAVY = { ratio: 8, leavesMax: 16 };

export interface CostedUse {
  readonly usedAtMs: number;
  readonly cost: number;
}

interface Leaf {
  readonly range: KeyRange;
  readonly visit: number;
  readonly cost: number;
  /** Each stands for an equal part of the leaf's cost. */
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
    // One huge key reaches into the oldest fifth however hot it is.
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
