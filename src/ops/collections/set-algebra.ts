/**
 * Intersections, unions and differences of members, in byte order. They use sorted arrays, because V8 hashes a long string
 * only by its length, which makes a `Set` of such members quadratic. Each step is charged before it runs.
 */

import { spend, spendOnScan } from '../../base/work-meter.js';
import type { SetEditor } from '../../collections/editors.js';

/** A set or a sorted set. */
export type Members = Pick<SetEditor, 'size' | 'bytes' | 'has' | 'members'>;

/** To hold and sort a decoded element. With it, the work limit also bounds the memory for combining many large sets. */
const ELEMENT_STEPS = 20;

/** Pays for elements that have `bytes` together. @throws KvError `TOO_LARGE` */
export function spendOnElements(count: number, bytes: number): void {
  spend(count * ELEMENT_STEPS);
  spendOnScan(bytes);
}

export function intersection(sets: readonly Members[]): string[] {
  const [smallest, ...others] = [...new Set(sets)].sort((a, b) => a.size - b.size);
  return others.reduce((rest, set) => filter(rest, (member) => set.has(member)), read(smallest!));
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
    .reduce((rest, set) => filter(rest, (member) => !set.has(member)), candidates);
}

function read(set: Members): string[] {
  spendOnElements(set.size, set.bytes);
  return set.members();
}

function filter(members: readonly string[], isKept: (member: string) => boolean): string[] {
  spendOnElements(
    members.length,
    members.reduce((bytes, { length }) => bytes + length, 0),
  );
  return members.filter(isKept);
}
