/**
 * A claim is a gossiped statement about a member's state. This file has the pure rules for merging claims. Merging is
 * commutative, associative and idempotent, so nodes that receive the same claims converge, in any order.
 */
import { CONFIRMATIONS_MAX } from './swim-timing.ts';

export type MemberState = 'alive' | 'suspect' | 'faulty';

export interface Claim {
  readonly name: string;
  /** The id of the member's data directory. Claims about another identity with the same name are ignored. */
  readonly identity: string;
  /** A counter that only the member itself raises: at every start, and to refute a suspicion. */
  readonly incarnation: number;
  readonly state: MemberState;
  /** The members whose probes of it failed. Sorted, and empty unless the state is `suspect`. */
  readonly by: readonly string[];
}

/** A higher incarnation is rejected, even from the member itself. */
export const INCARNATION_MAX = 2 ** 40;

/**
 * The most by which a second-hand claim may raise a member's incarnation. Without a bound, one corrupt message could
 * raise it so far that the member could never refute a suspicion again (memberlist #359).
 */
export const INCARNATION_JUMP_MAX = 2 ** 20;

/** With this many suspectors the suspicion timeout is at its minimum, so further names add nothing. */
export const SUSPECTORS_MAX = CONFIRMATIONS_MAX + 1;

const RANK: Readonly<Record<MemberState, number>> = { alive: 0, suspect: 1, faulty: 2 };

/**
 * Whether a second-hand incarnation is plausible. It is compared with the known incarnation, never with a clock: such a
 * check once rejected members that had been up for a year (CASSANDRA-10969).
 */
export function isPlausible(known: number, claimed: number): boolean {
  return claimed <= INCARNATION_MAX && claimed <= known + INCARNATION_JUMP_MAX;
}

/**
 * Merges two claims. The higher incarnation wins, then the worse state (SWIM §4.2). Two suspicions of the same
 * incarnation combine their suspectors.
 * @returns `held` itself if `received` adds nothing.
 */
export function merge(held: Claim, received: Claim): Claim {
  if (received.incarnation !== held.incarnation)
    return received.incarnation > held.incarnation ? received : held;
  if (received.state !== held.state) return RANK[received.state] > RANK[held.state] ? received : held;
  if (received.state !== 'suspect') return held;
  const by = suspectors([...held.by, ...received.by]);
  const isSame = by.length === held.by.length && by.every((name, i) => name === held.by[i]);
  return isSame ? held : { ...held, by };
}

/** Deduplicates and sorts the names, and keeps at most {@link SUSPECTORS_MAX}. */
export function suspectors(names: readonly string[]): readonly string[] {
  return [...new Set(names)].sort().slice(0, SUSPECTORS_MAX);
}
