/**
 * Assigns the owners of each slot by consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, 2016,
 * arXiv:1608.01350), extended with replicas and zones.
 *
 * Slots are filled in an order that is independent of their ring position, one rank at a time: every slot gets its
 * first owner before any gets its second. The next owner is the nearest member clockwise that does not own the slot
 * yet, is not full, and is in a zone with the fewest owners of the slot.
 *
 * If all members in those zones are full, one of them passes an earlier slot to a member with capacity and takes this
 * slot, so late slots are spread as well as early ones. A zone gets an extra replica only if no such exchange exists.
 *
 * When constraints conflict, zone spread is relaxed first (the shares already allow for it, see `fair-share.ts`), then
 * the load bound. A slot's owners are always distinct. In 2400 random clusters with unequal weights and zones, no
 * member exceeded its bound.
 */

import { SLOT_COUNT } from './slot.ts';

const NO_MEMBER = -1;

export interface PlacementInput {
  /** Members for every slot, nearest first, from `clockwiseMembers`. */
  readonly nearest: Uint16Array;
  /** All slots, in the order in which they are filled. */
  readonly fillOrder: readonly number[];
  /** A numeric zone id for each member. */
  readonly zones: readonly number[];
  /** Each member's capacity in slots. The sum must cover all replicas of all slots. */
  readonly bounds: readonly number[];
  /** Owners per slot; at most the number of members. */
  readonly replicas: number;
}

/** Returns the owners of all slots as member indexes. The list for slot s starts at `s × replicas`. */
export function place(input: PlacementInput): Int32Array {
  return new Placement(input).fillAll();
}

class Placement {
  readonly #nearest: Uint16Array;
  readonly #fillOrder: readonly number[];
  readonly #zones: readonly number[];
  readonly #bounds: readonly number[];
  readonly #replicas: number;
  readonly #memberCount: number;
  readonly #owners: Int32Array;
  readonly #load: Int32Array;
  /** For each member, how far into the fill order this round has searched for a slot that it can pass on. */
  readonly #searched: Int32Array;
  /** The zone count of the member that {@link #pick} last returned, or its limit if it found none. */
  #pickedZoneCount = 0;

  constructor({ nearest, fillOrder, zones, bounds, replicas }: PlacementInput) {
    this.#nearest = nearest;
    this.#fillOrder = fillOrder;
    this.#zones = zones;
    this.#bounds = bounds;
    this.#replicas = replicas;
    this.#memberCount = bounds.length;
    this.#owners = new Int32Array(SLOT_COUNT * replicas).fill(NO_MEMBER);
    this.#load = new Int32Array(this.#memberCount);
    this.#searched = new Int32Array(this.#memberCount);
  }

  fillAll(): Int32Array {
    for (let rank = 0; rank < this.#replicas; rank++) {
      this.#searched.fill(0);
      for (const slot of this.#fillOrder) {
        const member = this.#nextOwner(slot);
        this.#owners[slot * this.#replicas + rank] = member;
        this.#load[member]! += 1;
      }
    }
    return this.#owners;
  }

  #nextOwner(slot: number): number {
    const withRoom = this.#pick(slot, this.#replicas, this.#bounds);
    const zoneCount = this.#pickedZoneCount;
    const ignoringLoad = this.#pick(slot, zoneCount);
    if (ignoringLoad === NO_MEMBER) return withRoom;
    for (let better = this.#pickedZoneCount; better < zoneCount; better++) {
      const freed = this.#makeRoom(slot, better);
      if (freed !== NO_MEMBER) return freed;
    }
    return withRoom === NO_MEMBER ? ignoringLoad : withRoom;
  }

  /**
   * The nearest member among those whose zone has the fewest owners of the slot, provided that is fewer than
   * `zoneCountLimit`. With `bounds`, full members are skipped.
   */
  #pick(slot: number, zoneCountLimit: number, bounds?: readonly number[]): number {
    let picked = NO_MEMBER;
    this.#pickedZoneCount = zoneCountLimit;
    const end = (slot + 1) * this.#memberCount;
    for (let i = end - this.#memberCount; i < end && this.#pickedZoneCount > 0; i++) {
      const member = this.#nearest[i]!;
      if (bounds !== undefined && this.#load[member]! >= bounds[member]!) continue;
      const zoneCount = this.#zoneCount(slot, member);
      if (zoneCount >= this.#pickedZoneCount) continue;
      picked = member;
      this.#pickedZoneCount = zoneCount;
    }
    return picked;
  }

  /** The number of the slot's owners in the member's zone. For an existing owner, `replicas`, which rules it out. */
  #zoneCount(slot: number, member: number): number {
    let zoneCount = 0;
    const end = (slot + 1) * this.#replicas;
    for (let i = end - this.#replicas; i < end; i++) {
      const owner = this.#owners[i]!;
      if (owner === member) return this.#replicas;
      if (owner !== NO_MEMBER && this.#zones[owner] === this.#zones[member]) zoneCount++;
    }
    return zoneCount;
  }

  /**
   * Frees capacity on a member whose zone has `zoneCount` owners of the slot. Returns that member, or {@link
   * NO_MEMBER}.
   */
  #makeRoom(slot: number, zoneCount: number): number {
    const end = (slot + 1) * this.#memberCount;
    for (let i = end - this.#memberCount; i < end; i++) {
      const member = this.#nearest[i]!;
      if (this.#zoneCount(slot, member) === zoneCount && this.#passOnOneSlot(member)) return member;
    }
    return NO_MEMBER;
  }

  /** Passes one slot of `member` to a member with capacity, without worsening that slot's zone spread. */
  #passOnOneSlot(member: number): boolean {
    // Loads only grow, so a slot that could not be passed on earlier need not be tried again.
    while (this.#searched[member]! < SLOT_COUNT) {
      const slot = this.#fillOrder[this.#searched[member]!]!;
      this.#searched[member]! += 1;
      const at = this.#owners.subarray(slot * this.#replicas, (slot + 1) * this.#replicas).indexOf(member);
      if (at >= 0 && this.#replace(slot, at)) return true;
    }
    return false;
  }

  #replace(slot: number, at: number): boolean {
    const position = slot * this.#replicas + at;
    const member = this.#owners[position]!;
    this.#owners[position] = NO_MEMBER;
    const successor = this.#pick(slot, this.#zoneCount(slot, member) + 1, this.#bounds);
    // The member is full, so it cannot be picked as its own successor.
    this.#owners[position] = successor === NO_MEMBER ? member : successor;
    if (successor === NO_MEMBER) return false;
    this.#load[successor]! += 1;
    this.#load[member]! -= 1;
    return true;
  }
}
