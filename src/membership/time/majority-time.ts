/** Finds the wall-clock time on which a majority of the members agrees. */
import { CLOCK_LEAP_MS } from '../../version/version.ts';
import { majority } from '../config/cluster-config.ts';

/**
 * @param clocks simultaneous readings of the wall clocks that are available.
 * @param members the total number of members.
 * @returns the median of a majority whose clocks lie within `CLOCK_LEAP_MS` of each other; undefined if there is none.
 */
export function majorityTime(clocks: readonly number[], members: number): number | undefined {
  const sorted = [...clocks].sort((a, b) => a - b);
  const needed = majority(members);
  for (let first = 0; first + needed <= sorted.length; first++) {
    if (sorted[first + needed - 1]! - sorted[first]! <= CLOCK_LEAP_MS) return sorted[first + (needed >> 1)];
  }
  return undefined;
}
