/** Computes data placement locally, with the same algorithm as the nodes. */
import { loadKeyHasher } from '../src/ring/hash.ts';
import { buildRing } from '../src/ring/ring.ts';
import type { RingMember } from './client.ts';

/** Each member's fraction of all replica placements, in the order of `members`. */
export async function ringShares(
  members: readonly RingMember[],
  replicas: number,
): Promise<readonly number[]> {
  const ring = buildRing(members, replicas, await loadKeyHasher());
  return members.map((_, i) => ring.share(i));
}
