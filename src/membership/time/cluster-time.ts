/**
 * Derives the cluster time from the wall clocks that a node has heard. If at most f clocks are wrong, any f + 1 include a right one. The
 * true time therefore lies between the (f + 1)th latest and the (f + 1)th earliest clock. See `src/docs/time.md`.
 */
import { majority } from '../config/cluster-config.ts';

/** Clocks that differ by less agree. A TTL can collect this error twice where it is set, and twice where it is judged. */
export const CLOCK_TOLERANCE_MS = 200;

/** What a member says of its own wall clock, once it knows the cluster time. */
export type ClockVerdict = 'right' | 'wrong';

/** A member's wall time at one instant. Network delays and stalls widen the interval, but do not move it off the clock. */
export interface ClockReading {
  readonly lowMs: number;
  /** Undefined until a round trip has been measured. */
  readonly highMs: number | undefined;
  readonly verdict: ClockVerdict | undefined;
}

export interface ClusterTime {
  /**
   * `agreed`: both ends are equal, and the node may carry this time on. `bounded`: the true time is in the range if a majority of the
   * clocks is right. `unknown`: the range spans the clocks that were heard, which may all be wrong.
   */
  readonly basis: 'agreed' | 'bounded' | 'unknown';
  readonly earliestMs: number;
  readonly latestMs: number;
}

export interface ClockEvidence {
  readonly members: number;
  readonly ownMs: number;
  readonly peers: readonly ClockReading[];
  /** The last agreed time, advanced by the monotonic clock. */
  readonly carriedMs: number | undefined;
}

type Range = readonly [earliestMs: number, latestMs: number];

export function clusterTime({ members, ownMs, peers, carriedMs }: ClockEvidence): ClusterTime {
  const all = [{ lowMs: ownMs, highMs: ownMs, verdict: undefined }, ...peers];
  if (all.filter((clock) => agreesWith(clock, ownMs)).length >= majority(members)) return at('agreed', ownMs);
  // Of two members, neither can outvote the other.
  const wrongMax = Math.max(1, members - majority(members));
  const lows = all.map(({ lowMs }) => lowMs);
  const highs = all.map(({ highMs }) => highMs ?? Number.POSITIVE_INFINITY);
  const possible = rangeOf(lows, highs, wrongMax);
  const isPossible = (ms: number): boolean => possible === undefined || isWithin(ms, ...possible);
  if (carriedMs !== undefined && isPossible(carriedMs)) return at('agreed', carriedMs);
  const measured = all.filter(({ highMs }) => highMs !== undefined);
  const agreedMs = candidates(measured, wrongMax).find(isPossible);
  if (agreedMs !== undefined) return at('agreed', agreedMs);
  // A peer's first heartbeat may have been delayed, so it decides only until the round trip is known.
  const likelyMs = candidates(all, wrongMax).find(isPossible);
  if (likelyMs !== undefined) return at('bounded', likelyMs);
  const estimates = all.map(estimateOf);
  const range = rangeOf(estimates, estimates, wrongMax);
  const [earliestMs, latestMs] = range ?? [Math.min(...estimates), Math.max(...estimates)];
  return { basis: range === undefined ? 'unknown' : 'bounded', earliestMs, latestMs };
}

export function estimateOf({ lowMs, highMs = lowMs }: ClockReading): number {
  return (lowMs + highMs) / 2;
}

/** The times that these clocks single out, best first: by their number alone, and by what their members have learnt earlier. */
function candidates(clocks: readonly ClockReading[], wrongMax: number): number[] {
  const trusted = clocks.filter(({ verdict }) => verdict !== 'wrong');
  return [
    ...singledOut(clocks, wrongMax),
    ...clocks.filter(({ verdict }) => verdict === 'right').map(estimateOf),
    ...singledOut(trusted, Math.max(0, wrongMax - (clocks.length - trusted.length))),
  ];
}

function singledOut(clocks: readonly ClockReading[], wrongMax: number): [number] | [] {
  const estimates = clocks.map(estimateOf);
  const range = rangeOf(estimates, estimates, wrongMax);
  return range !== undefined && range[1] - range[0] <= CLOCK_TOLERANCE_MS ? [(range[0] + range[1]) / 2] : [];
}

/** Undefined if all these clocks may be wrong. The ends cross if more than `wrongMax` are wrong, and are then exchanged. */
function rangeOf(lows: readonly number[], highs: readonly number[], wrongMax: number): Range | undefined {
  if (lows.length <= wrongMax) return undefined;
  const low = [...lows].sort((a, b) => b - a)[wrongMax]!;
  const high = [...highs].sort((a, b) => (a < b ? -1 : 1))[wrongMax]!;
  return low <= high ? [low, high] : [high, low];
}

function agreesWith({ lowMs, highMs = lowMs }: ClockReading, ms: number): boolean {
  return isWithin(ms, lowMs, highMs);
}

function isWithin(ms: number, lowMs: number, highMs: number): boolean {
  return ms >= lowMs - CLOCK_TOLERANCE_MS && ms <= highMs + CLOCK_TOLERANCE_MS;
}

function at(basis: ClusterTime['basis'], ms: number): ClusterTime {
  return { basis, earliestMs: ms, latestMs: ms };
}
