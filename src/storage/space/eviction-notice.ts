/** What a node tells coordinators about its eviction, in one byte of its heartbeats. */

/**
 * `working`: eviction makes room when needed. `exhausted`: it finds no key to evict. `none`: it is off, paused or failing. `files`: it
 * is not working, and the disk's shortage is one of data files.
 */
const OUTLOOKS = ['none', 'working', 'exhausted', 'files'] as const;
export type EvictionOutlook = (typeof OUTLOOKS)[number];

/** From 1 to `slowest`, each step halves the rate of cache writes. */
export const PACE = { free: 0, slowest: 13, stopped: 15 } as const;

export interface EvictionNotice {
  readonly outlook: EvictionOutlook;
  readonly pace: number;
}

export const NO_EVICTION: EvictionNotice = { outlook: 'none', pace: PACE.free };

/** For each coordinator. */
export function writesPerSecondAt(pace: number): number {
  return 2 ** (PACE.stopped - pace);
}

export function encodeNotice({ outlook, pace }: EvictionNotice): number {
  return (OUTLOOKS.indexOf(outlook) << 4) | pace;
}

export function decodeNotice(byte: number): EvictionNotice {
  return byte === 0 ? NO_EVICTION : { outlook: OUTLOOKS[byte >> 4] ?? 'none', pace: byte & 15 };
}
