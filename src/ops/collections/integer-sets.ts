/**
 * Redis keeps a small set of integers as a sorted array, so its replies list them in numeric order. That order follows from the members,
 * which are stored by their bytes like any others.
 */
import { spend } from '../../base/work-meter.ts';
import type { SetEditor } from '../../collections/editors.ts';
import { parseInt64 } from '../fields.ts';

/** Redis's default for `set-max-intset-entries`. */
export const INTEGER_SET_MAX = 512;
/** The stored size of −2^63. */
const INTEGER_BYTES_MAX = 21;
const MEMBER_STEPS = 10;

export function isIntegerSet(members: readonly string[]): boolean {
  return members.length <= INTEGER_SET_MAX && members.every((member) => parseInt64(member) !== undefined);
}

/** @param members all those of a set, in byte order. The array may be sorted in place. */
export function inRedisOrder(members: string[]): string[] {
  if (!isIntegerSet(members)) return members;
  spend(members.length * MEMBER_STEPS);
  return members.sort(compareIntegers);
}

/** All members in Redis's order. Undefined, without reading any, if the set is too large to be one of integers. */
export function membersOfSmallSet(set: SetEditor): string[] | undefined {
  const isSmall = set.size <= INTEGER_SET_MAX && set.bytes <= set.size * INTEGER_BYTES_MAX;
  return isSmall ? inRedisOrder(set.members()) : undefined;
}

/** For distinct integers without leading zeros. */
function compareIntegers(a: string, b: string): number {
  const sign = a[0] === '-' ? -1 : 1;
  if ((a[0] === '-') !== (b[0] === '-')) return sign;
  return sign * (a.length - b.length || (a < b ? -1 : 1));
}
