/**
 * Intersections, unions and differences of members, in byte order. They use sorted arrays, because V8 hashes a long string
 * only by its length, which makes a `Set` of such members quadratic. Each step is charged before it runs.
 */
import type { SetEditor } from '../../collections/editors.js';
import type { Workspace } from './workspace.js';

/** A set or a sorted set. */
export type Members = Pick<SetEditor, 'size' | 'bytes' | 'has' | 'members'>;

export function intersection(sets: readonly Members[], keys: Workspace): string[] {
  const [smallest, ...others] = [...new Set(sets)].sort((a, b) => a.size - b.size);
  return others.reduce((rest, set) => filter(rest, (member) => set.has(member), keys), read(smallest!, keys));
}

export function union(sets: readonly Members[], keys: Workspace): string[] {
  const all = [...new Set(sets)].flatMap((set) => read(set, keys)).sort();
  return all.filter((member, i) => member !== all[i - 1]);
}

/** Each other set costs at most the smaller of its own size and that of the first. */
export function difference([first, ...others]: readonly Members[], keys: Workspace): string[] {
  const distinct = [...new Set(others)];
  const excluded = union(
    distinct.filter(({ size }) => size < first!.size),
    keys,
  );
  let at = 0;
  const candidates = read(first!, keys).filter((member) => {
    while (at < excluded.length && excluded[at]! < member) at++;
    return excluded[at] !== member;
  });
  return distinct
    .filter(({ size }) => size >= first!.size)
    .reduce((rest, set) => filter(rest, (member) => !set.has(member), keys), candidates);
}

function read(set: Members, keys: Workspace): string[] {
  keys.chargeElements(set.size, set.bytes);
  return set.members();
}

function filter(members: readonly string[], isKept: (member: string) => boolean, keys: Workspace): string[] {
  keys.chargeElements(
    members.length,
    members.reduce((bytes, { length }) => bytes + length, 0),
  );
  return members.filter(isKept);
}
