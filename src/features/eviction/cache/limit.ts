/** One reason to evict: the memory, the disk, or the size of a pattern. Each values keys in its own way, and so has its own candidates. */
import type { Resource } from '../../../storage/space/space.ts';
import type { Candidates } from './candidates.ts';
import type { Footprint, Measure } from './gauges.ts';
import type { UsedKey } from './recency.ts';

/** An excess above this fraction of the limit is *large*: eviction no longer yields to requests, and the node warns if it lasts. */
const BEHIND_SHARE = 0.02;
const TOLERANCE_LEFT_PER_TICK = 0.99;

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
  /** Writes are slowed only for data above this multiple of the limit. It is 1 unless {@link tolerateExcess} has raised it. */
  tolerated: number;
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

/** Exempts the present excess over a size from pacing, because slower writes would not help to evict it. */
export function tolerateExcess(limit: Limit): void {
  if (limit.resource === 'size') limit.tolerated = Math.max(1, ratioOf(limit));
}

/** Call it at each tick. The tolerance fades, or a writer that never pauses could keep the excess for good. */
export function lowerTolerance(limit: Limit): void {
  if (limit.tolerated > 1)
    limit.tolerated = Math.max(1, Math.min(limit.tolerated * TOLERANCE_LEFT_PER_TICK, ratioOf(limit)));
}

/** The highest ratio of data to a capacity, or to a tolerated size that it exceeds; 0 if there is none. */
export function highestFill(limits: readonly Limit[]): number {
  const ratios = limits.map((limit) => {
    const ratio = ratioOf(limit) / limit.tolerated;
    return limit.resource === 'size' && ratio <= 1 ? 0 : ratio;
  });
  return Math.max(0, ...ratios);
}

function ratioOf({ read }: Limit): number {
  const fill = read();
  return fill === undefined ? 0 : fill.size / fill.limit;
}
