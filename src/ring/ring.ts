/**
 * The ring maps each slot to its owners, as a pure function of the members' names, weights and zones. Every node and
 * client computes the same ring, in whatever order it lists the members. Liveness never affects it.
 *
 * Measured with 3 replicas and 5 to 30 equal members: the fullest member holds 1.05 times the mean, and a join or leave
 * moves 0.93 to 1.07 times the ideal amount of data (at most 1.08 over 540 sets of names).
 */

import { clockwiseMembers } from './clockwise.ts';
import { fairShares } from './fair-share.ts';
import type { KeyHasher } from './hash.ts';
import { place } from './placement.ts';
import { balancePrimaries } from './primaries.ts';
import { SLOT_COUNT } from './slot.ts';
import { buildTokens, compareNames } from './tokens.ts';

/** A member's load may exceed its fair share by this factor before slots overflow to other members. */
const LOAD_BOUND = 1.05;

/** Weights are relative, and 1 is an ordinary node. The maximum bounds the cost of building a ring. */
export const WEIGHT_MAX = 100;

/** Includes members of weight 0. */
export const MEMBERS_MAX = 1024;

/** The properties of a node that determine placement. */
export interface RingMember {
  /** Must be unique. */
  readonly name: string;
  /** Share of the data relative to the other members: from 0 (owns nothing) to {@link WEIGHT_MAX}, fractions allowed. */
  readonly weight: number;
  /** A failure domain, as any string. A slot's replicas are placed in different zones where possible. */
  readonly zone: string;
}

/** By slot, a list of member indexes. Slots with equal lists share one array. */
export type MemberLists = readonly (readonly number[])[];

/** An immutable slot assignment, created by {@link buildRing}. Members are identified by their index in its input. */
export class Ring {
  /** Owners per slot: N, or the number of members with a positive weight if that is smaller. */
  readonly replicas: number;
  /** The preference lists. */
  readonly lists: MemberLists;
  /** The number of slots that each member owns. Computed lazily. */
  #slotCounts: ReadonlyMap<number, number> | undefined;

  /** @param owners for each slot, `replicas` distinct member indexes. */
  constructor(owners: MemberLists, replicas: number) {
    this.replicas = replicas;
    this.lists = owners;
  }

  /**
   * The slot's preference list: {@link replicas} distinct member indexes, primary first. Do not modify it, because
   * slots with equal lists share one array. Validate untrusted slot numbers with `isSlot` first.
   */
  owners(slot: number): readonly number[] {
    return this.lists[slot]!;
  }

  /** The fraction of all slot replicas that the member holds. The shares of all members add up to 1. */
  share(memberIndex: number): number {
    this.#slotCounts ??= countEach(this.lists.flat());
    return (this.#slotCounts.get(memberIndex) ?? 0) / (SLOT_COUNT * Math.max(1, this.replicas));
  }
}

/**
 * Builds the ring. Takes about 25 ms for 30 members of weight 1, and may overwrite `hasher.hi` and `hasher.lo`.
 *
 * @param replicas N, the number of owners per slot. If fewer members have a positive weight, each of them owns every
 *   slot. If none has, slots have no owners.
 * @throws RangeError for duplicate names, more than {@link MEMBERS_MAX} members, a weight outside 0 to {@link
 *   WEIGHT_MAX}, or a replica count that is not a positive integer.
 */
export function buildRing(members: readonly RingMember[], replicas: number, hasher: KeyHasher): Ring {
  const key = keyOf(members, replicas);
  const known = recentRings.get(key);
  if (known !== undefined) return known;
  const ring = computeRing(members, replicas, hasher);
  remember(recentRings, key, ring);
  return ring;
}

function keyOf(members: readonly RingMember[], replicas: number): string {
  return JSON.stringify([replicas, members.map(({ name, weight, zone }) => [name, weight, zone])]);
}

function remember<T>(recent: Map<string, T>, key: string, value: T): void {
  if (recent.size >= RECENT_MAX) recent.delete(recent.keys().next().value!);
  recent.set(key, value);
}

/**
 * A cache of recent rings. A ring is immutable and takes milliseconds to build, and one process may run many clients of
 * a cluster, or all of its nodes in a test.
 */
const recentRings = new Map<string, Ring>();
const recentPlacements = new Map<string, Int32Array>();
const RECENT_MAX = 16;

function computeRing(members: readonly RingMember[], replicas: number, hasher: KeyHasher): Ring {
  validate(members, replicas);
  // Sort by name, so that not even floating-point rounding depends on the input order.
  const holders = members
    .map((member, index) => ({ ...member, index }))
    .filter(({ weight }) => weight > 0)
    .sort((a, b) => compareNames(a.name, b.name));
  const ownersPerSlot = Math.min(replicas, holders.length);
  if (ownersPerSlot === 0) return new Ring(new Array<readonly number[]>(SLOT_COUNT).fill([]), 0);
  const owners = cachedPlacement(holders, ownersPerSlot, hasher);
  return new Ring(
    preferenceLists(
      owners.map((holder) => holders[holder]!.index),
      ownersPerSlot,
    ),
    ownersPerSlot,
  );
}

/**
 * {@link placeBounded}, with a cache. Adding a member of weight 0 changes the ring but not the placement, so a growing
 * cluster requests the same placement repeatedly.
 */
function cachedPlacement(holders: readonly RingMember[], replicas: number, hasher: KeyHasher): Int32Array {
  const key = keyOf(holders, replicas);
  const known = recentPlacements.get(key);
  if (known !== undefined) return known;
  const owners = placeBounded(holders, replicas, hasher);
  remember(recentPlacements, key, owners);
  return owners;
}

/** The owners of all slots, as indexes into `holders`, with `replicas` entries per slot. */
function placeBounded(holders: readonly RingMember[], replicas: number, hasher: KeyHasher): Int32Array {
  const shares = fairShares(holders, replicas);
  const fillOrder = slotsByHash(hasher);
  const owners = place({
    nearest: clockwiseMembers(buildTokens(holders, hasher), holders.length),
    fillOrder,
    zones: numberZones(holders),
    bounds: shares.map(loadBound),
    replicas,
  });
  balancePrimaries({
    owners,
    fillOrder,
    bounds: shares.map((share) => loadBound(share / replicas)),
    replicas,
  });
  return owners;
}

function validate(members: readonly RingMember[], replicas: number): void {
  if (!Number.isInteger(replicas) || replicas < 1) {
    throw new RangeError(`replicas must be an integer of at least 1, not ${replicas}`);
  }
  if (members.length > MEMBERS_MAX) {
    throw new RangeError(`a ring has at most ${MEMBERS_MAX} members, not ${members.length}`);
  }
  const names = new Set<string>();
  for (const { name, weight } of members) {
    if (names.has(name)) throw new RangeError(`two members are named ${JSON.stringify(name)}`);
    names.add(name);
    // The negated comparison also rejects NaN.
    if (!(weight >= 0 && weight <= WEIGHT_MAX)) {
      throw new RangeError(
        `the weight of ${JSON.stringify(name)} must be from 0 to ${WEIGHT_MAX}, not ${weight}`,
      );
    }
  }
}

/** A member's capacity in whole slots. It is at least the share, so that the capacities cover all slots. */
function loadBound(share: number): number {
  return Math.min(SLOT_COUNT, Math.max(Math.ceil(share), Math.floor(LOAD_BOUND * share)));
}

let slotOrder: readonly number[] | undefined;

/** All slots, sorted by their own hash. This order separates ring neighbours, and is the same for every ring. */
function slotsByHash(hasher: KeyHasher): readonly number[] {
  slotOrder ??= sortSlots(hasher);
  return slotOrder;
}

function sortSlots(hasher: KeyHasher): readonly number[] {
  const hashed = Array.from({ length: SLOT_COUNT }, (_, slot) => {
    const lo = hasher.hash32(`slot#${slot}`);
    return { slot, hi: hasher.hi, lo };
  });
  return hashed.sort((a, b) => a.hi - b.hi || a.lo - b.lo).map(({ slot }) => slot);
}

function numberZones(members: readonly RingMember[]): number[] {
  const numbers = new Map<string, number>();
  return members.map(({ zone }) => {
    if (!numbers.has(zone)) numbers.set(zone, numbers.size);
    return numbers.get(zone)!;
  });
}

/**
 * Splits the flat list into one array per slot. Equal lists share an array, so a small cluster's lists fit in the CPU
 * cache.
 */
function preferenceLists(owners: Int32Array, replicas: number): readonly number[][] {
  const lists = new Map<string, number[]>();
  return Array.from({ length: SLOT_COUNT }, (_, slot) => {
    const [start, end] = [slot * replicas, (slot + 1) * replicas];
    let key = '';
    for (let at = start; at < end; at++) key += String.fromCharCode(owners[at]!);
    if (!lists.has(key)) lists.set(key, Array.from(owners.subarray(start, end)));
    return lists.get(key)!;
  });
}

function countEach(values: readonly number[]): Map<number, number> {
  const counts = new Map<number, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return counts;
}
