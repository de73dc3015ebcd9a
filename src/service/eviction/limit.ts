/** One reason to evict: the memory, the disk, or the size of a pattern. Each values keys in its own way, and so has its own candidates. */
import type { Resource } from '../../storage/space.js';
import type { Candidates } from './candidates.js';
import type { Footprint, Measure } from './gauges.js';
import type { UsedKey } from './recency.js';

/** With this much more than a limit, a node no longer gives way to requests. It warns if that lasts. */
const BEHIND_SHARE = 0.02;

export interface Fill {
  readonly size: number;
  readonly limit: number;
  /** The most that this node's next round should free. */
  readonly toFree: number;
}

export interface Limit {
  readonly resource: Resource | 'size';
  /** Undefined while it does not apply. */
  readonly read: () => (Fill & Measure) | undefined;
  readonly candidates: Candidates;
  queue: UsedKey[];
}

export interface Excess {
  readonly isLarge: boolean;
  readonly measure: Measure;
  readonly shareOf: (data: Footprint) => number;
}

export function excessOf(limit: Limit): Excess | undefined {
  const fill = limit.read();
  if (fill === undefined || fill.size <= fill.limit) return undefined;
  return {
    isLarge: fill.size > fill.limit * (1 + BEHIND_SHARE),
    measure: fill,
    shareOf: (data) => fill.sizeOf(data) / fill.toFree,
  };
}

/** The highest ratio of data to a capacity, or to a size that it exceeds; 0 if there is none. */
export function highestFill(limits: readonly Limit[]): number {
  const ratios = limits.map(({ resource, read }) => {
    const fill = read();
    return fill === undefined || (resource === 'size' && fill.size <= fill.limit)
      ? 0
      : fill.size / fill.limit;
  });
  return Math.max(0, ...ratios);
}
