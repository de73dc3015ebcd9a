/**
 * Intersections, unions and differences of members, in byte order. They use sorted arrays, because V8 hashes a long string
 * only by its length, which makes a `Set` of such members quadratic. Each step is charged before it runs.
 */

import { spend, spendOnScan } from '../../base/work-meter.js';
import type { SetEditor } from '../../collections/editors.js';
import { growingChunks } from './chunks.js';

/** A set or a sorted set. */
export type Members = Pick<SetEditor, 'size' | 'bytes' | 'has' | 'members' | 'prefetch'>;

/** To hold and sort a decoded element. With it, the work limit also bounds the memory for combining many large sets. */
const ELEMENT_STEPS = 20;

/** Pays for elements that have `bytes` together. @throws KvError `TOO_LARGE` */
export function spendOnElements(count: number, bytes: number): void {
  spend(count * ELEMENT_STEPS);
  spendOnScan(bytes);
}

export function intersection(sets: readonly Members[]): string[] {
  const [smallest, ...others] = smallestFirst(sets);
  return others.reduce((rest, set) => filter(rest, set, true), read(smallest!));
}

/** It stops reading at the limit. */
export function intersectionSize(sets: readonly Members[], limit: number): number {
  const [smallest, ...others] = smallestFirst(sets);
  if (limit >= smallest!.size) return intersection(sets).length;
  let count = 0;
  for (const ranks of growingChunks(smallest!)) {
    count += others.reduce((rest, set) => filter(rest, set, true), smallest!.members(...ranks)).length;
    if (count >= limit) return limit;
  }
  return count;
}

export function union(sets: readonly Members[]): string[] {
  const all = [...new Set(sets)].flatMap((set) => read(set)).sort();
  return all.filter((member, i) => member !== all[i - 1]);
}

/** Each other set costs at most the smaller of its own size and that of the first. */
export function difference([first, ...others]: readonly Members[]): string[] {
  const distinct = [...new Set(others)];
  const excluded = union(distinct.filter(({ size }) => size < first!.size));
  let at = 0;
  const candidates = read(first!).filter((member) => {
    while (at < excluded.length && excluded[at]! < member) at++;
    return excluded[at] !== member;
  });
  return distinct
    .filter(({ size }) => size >= first!.size)
    .reduce((rest, set) => filter(rest, set, false), candidates);
}

function smallestFirst(sets: readonly Members[]): Members[] {
  return [...new Set(sets)].sort((a, b) => a.size - b.size);
}

function read(set: Members): string[] {
  spendOnElements(set.size, set.bytes);
  return set.members();
}

/** Keeps the members that the set has, or those that it lacks. */
function filter(members: readonly string[], set: Members, isInSet: boolean): string[] {
  spendOnElements(
    members.length,
    members.reduce((bytes, { length }) => bytes + length, 0),
  );
  set.prefetch(members);
  return members.filter((member) => set.has(member) === isInSet);
}
