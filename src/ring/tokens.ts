/**
 * Tokens (virtual nodes): each member's positions on the ring. A member has 512 × weight tokens, at the hashes of
 * `name#0`, `name#1` and so on, so changing its weight only adds or removes its last tokens.
 *
 * With 512 tokens, a member's natural share varies by 4 %, which leaves little for the load bound to correct. With 256,
 * one in a hundred sets of thirty names moved more than 1.1 times the ideal amount when a node joined.
 */

import type { KeyHasher } from './hash.ts';

/** Virtual nodes of a member of weight 1. Changing it moves data in every cluster. */
export const TOKENS_PER_WEIGHT = 512;

/** Tokens in clockwise order, as parallel arrays. */
export interface TokenRing {
  /** Upper 32 bits of each token. */
  readonly hi: Uint32Array;
  /** Lower 32 bits of each token. */
  readonly lo: Uint32Array;
  /** Index of the member that each token belongs to. */
  readonly member: Uint32Array;
}

/** Any positive weight gets at least one token, so that the member appears on the ring. */
export function tokenCount(weight: number): number {
  return weight === 0 ? 0 : Math.max(1, Math.round(TOKENS_PER_WEIGHT * weight));
}

/**
 * All tokens of `members`, sorted by hash. Ties are broken by name, so the result does not depend on the input order.
 */
export function buildTokens(
  members: readonly { readonly name: string; readonly weight: number }[],
  hasher: KeyHasher,
): TokenRing {
  const total = members.reduce((sum, member) => sum + tokenCount(member.weight), 0);
  const unsorted = { hi: new Uint32Array(total), lo: new Uint32Array(total), member: new Uint32Array(total) };
  let next = 0;
  for (const [index, { name, weight }] of members.entries()) {
    for (let i = 0; i < tokenCount(weight); i++, next++) {
      unsorted.lo[next] = hasher.hash32(`${name}#${i}`);
      unsorted.hi[next] = hasher.hi;
      unsorted.member[next] = index;
    }
  }
  return sortTokens(unsorted, (a, b) => compareNames(members[a]!.name, members[b]!.name));
}

/** Compares by UTF-16 code units, independently of the locale. */
export function compareNames(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

function sortTokens({ hi, lo, member }: TokenRing, byName: (a: number, b: number) => number): TokenRing {
  const order = Uint32Array.from(hi.keys()).sort(
    (a, b) => hi[a]! - hi[b]! || lo[a]! - lo[b]! || byName(member[a]!, member[b]!),
  );
  return {
    hi: order.map((from) => hi[from]!),
    lo: order.map((from) => lo[from]!),
    member: order.map((from) => member[from]!),
  };
}
