/**
 * The owners of each slot, as a pure function of a configuration, including during a move. Members are identified by
 * their index in `config.members`.
 */
import type { KeyHasher } from '../../ring/hash.ts';
import { buildRing, type MemberLists, type Ring } from '../../ring/ring.ts';
import { ALL_SLOTS, SLOT_COUNT } from '../../ring/slot.ts';
import { type ClusterConfig, markedHolder } from './cluster-config.ts';
import { targetLayout } from './config-changes.ts';
import type { Layout } from './layout.ts';
import { firstSlotOf, hasPart, PARTS, partOf } from './move.ts';

const NO_MEMBERS: readonly number[] = [];

/** The tables that apply to the slots of one part. All configurations of a move choose among the same three. */
export interface PartLists {
  readonly owners: MemberLists;
  /** Only between cutover and finalization. */
  readonly previous: MemberLists | undefined;
  /** Only before the cutover, and not while the move is suspended. */
  readonly incoming: MemberLists | undefined;
}

/** What follows from the two rings of a move alone. Each field is computed on first use. */
interface RingDifference {
  /** By slot, the members that gain it. */
  gained?: MemberLists;
  changes?: readonly PartChange[];
  gains?: { readonly target: Ring; readonly byMember: readonly SlotGains[] };
}

/** By current and next ring. A move goes through dozens of configurations, which all have the same rings. */
const differences = new WeakMap<Ring, WeakMap<Ring, RingDifference>>();

export class SlotOwners {
  readonly epoch: number;
  readonly parts: readonly PartLists[];
  readonly #config: ClusterConfig;
  readonly #hasher: KeyHasher;
  readonly #current: Ring;
  readonly #next: Ring | undefined;
  readonly #difference: RingDifference;
  /** The ring after all pending changes. This and the field below are computed on first use. */
  #target: Ring | undefined;
  /** The number of slots that each member owns now, by member index. */
  #held: readonly number[] | undefined;

  constructor(config: ClusterConfig, hasher: KeyHasher) {
    this.epoch = config.epoch;
    this.#config = config;
    this.#hasher = hasher;
    this.#current = buildRing(config.members, config.replicas, hasher);
    this.#next = config.move === undefined ? undefined : ringOf(config, config.move.to, hasher);
    this.#difference = differenceOf(this.#current, this.#next ?? this.#current);
    this.parts = Array.from({ length: PARTS }, (_, part) => this.listsOf(part));
  }

  listsOf(part: number): PartLists {
    const { move } = this.#config;
    const { lists } = this.#current;
    if (move === undefined) return { owners: lists, previous: undefined, incoming: undefined };
    const isMoved = hasPart(move.moved, part);
    return {
      owners: isMoved ? this.#next!.lists : lists,
      previous: hasPart(move.settling, part) ? lists : undefined,
      incoming: isMoved || markedHolder(this.#config) !== undefined ? undefined : this.#gained(),
    };
  }

  /** The preference list: the order in which clients should try the owners. */
  owners(slot: number): readonly number[] {
    return this.parts[partOf(slot)]!.owners[slot]!;
  }

  /** The previous owners, between cutover and finalization; undefined at any other time. */
  previous(slot: number): readonly number[] | undefined {
    return this.parts[partOf(slot)]!.previous?.[slot];
  }

  /** The members that gain the slot at its cutover. */
  incoming(slot: number): readonly number[] {
    return this.parts[partOf(slot)]!.incoming?.[slot] ?? NO_MEMBERS;
  }

  /** The owners at the start and at the end of the current move. They are the same if there is none. */
  transition(slot: number): { readonly from: readonly number[]; readonly to: readonly number[] } {
    return { from: this.#current.owners(slot), to: (this.#next ?? this.#current).owners(slot) };
  }

  /** The owners after all pending changes. */
  target(slot: number): readonly number[] {
    return this.#targetRing().owners(slot);
  }

  #targetRing(): Ring {
    this.#target ??= ringOf(this.#config, targetLayout(this.#config), this.#hasher);
    return this.#target;
  }

  /** The epoch in which the owners of the slot's part last changed. */
  since(slot: number): number {
    return this.#config.since?.[partOf(slot)] ?? this.#config.epoch;
  }

  /** The fewest owners that any slot has now. */
  fewestOwners(): number {
    let fewest = Infinity;
    for (let part = 0; part < PARTS; part++) fewest = Math.min(fewest, this.owners(firstSlotOf(part)).length);
    return fewest;
  }

  /** The ownership changes of the current move, by part. */
  changes(): readonly PartChange[] {
    this.#difference.changes ??= this.#findChanges();
    return this.#difference.changes;
  }

  #findChanges(): readonly PartChange[] {
    const { members } = this.#config;
    const gainers = Array.from({ length: PARTS }, () => new Set<number>());
    const catchingUp = Array.from({ length: PARTS }, () => new Set<number>());
    const changed = new Array<boolean>(PARTS).fill(false);
    for (let slot = 0; slot < SLOT_COUNT && this.#next !== undefined; slot++) {
      const gained = this.#gained()[slot]!;
      const [current, next] = [this.#current.owners(slot), this.#next.owners(slot)];
      for (const member of gained) gainers[partOf(slot)]!.add(member);
      for (const member of next)
        if (mustCatchUp(current, next, current.includes(member))) catchingUp[partOf(slot)]!.add(member);
      if (gained.length > 0 || next.length !== current.length) changed[partOf(slot)] = true;
    }
    const namesOf = (indexes: ReadonlySet<number>): string[] =>
      [...indexes].map((index) => members[index]!.name);
    return gainers.map((indexes, part) => ({
      gainers: namesOf(indexes),
      catchingUp: namesOf(catchingUp[part]!),
      isChanged: changed[part]!,
    }));
  }

  /** The fraction of all slot replicas that a member owns now, from 0 to 1. */
  share(index: number): number {
    this.#held ??= this.#countHeld();
    const all = this.#held.reduce((sum, held) => sum + held, 0);
    return all === 0 ? 0 : this.#held[index]! / all;
  }

  /** The slots that a member gains in the current move, and in later moves. */
  gains(index: number): SlotGains {
    const [difference, target] = [this.#difference, this.#targetRing()];
    if (difference.gains?.target !== target) difference.gains = { target, byMember: this.#countGains() };
    return difference.gains.byMember[index] ?? { now: 0, later: 0 };
  }

  #countGains(): readonly SlotGains[] {
    const gains = this.#config.members.map(() => ({ now: 0, later: 0 }));
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const next = (this.#next ?? this.#current).owners(slot);
      if (this.#next !== undefined) for (const index of this.#gained()[slot]!) gains[index]!.now++;
      for (const index of this.target(slot)) if (!next.includes(index)) gains[index]!.later++;
    }
    return gains;
  }

  #countHeld(): readonly number[] {
    const held = this.#config.members.map(() => 0);
    for (let slot = 0; slot < SLOT_COUNT; slot++) for (const index of this.owners(slot)) held[index]!++;
    return held;
  }

  #gained(): MemberLists {
    this.#difference.gained ??= gainedBySlot(this.#current, this.#next!);
    return this.#difference.gained;
  }
}

/** Slot counts. `now` includes the slots that the member has already received. */
export interface SlotGains {
  readonly now: number;
  readonly later: number;
}

export interface PartChange {
  /** The members that gain a slot in this part. */
  readonly gainers: readonly string[];
  /** The members that must catch up from the previous owners; see {@link mustCatchUp}. */
  readonly catchingUp: readonly string[];
  readonly isChanged: boolean;
}

/**
 * Whether an owner must catch up from the slot's previous owners. A new owner always must. If the replica set shrinks,
 * the remaining owners must too: a write accepted by two of three replicas may be on only one of the remaining two, and
 * would be lost if that replica were removed next.
 */
export function mustCatchUp(
  previous: readonly unknown[],
  owners: readonly unknown[],
  wasOwner: boolean,
): boolean {
  return !wasOwner || owners.length < previous.length;
}

/** Equal lists share one array, as in a ring. */
function gainedBySlot(current: Ring, next: Ring): MemberLists {
  const lists = new Map<string, readonly number[]>();
  return ALL_SLOTS.map((slot) => {
    const gained = next.owners(slot).filter((member) => !current.owners(slot).includes(member));
    const key = gained.join();
    if (!lists.has(key)) lists.set(key, gained);
    return lists.get(key)!;
  });
}

function differenceOf(current: Ring, next: Ring): RingDifference {
  const byNext = differences.get(current) ?? new WeakMap<Ring, RingDifference>();
  const difference = byNext.get(next) ?? {};
  differences.set(current, byNext.set(next, difference));
  return difference;
}

/** The ring of another layout, with the same member indexes. */
function ringOf({ members }: ClusterConfig, { replicas, shares }: Layout, hasher: KeyHasher): Ring {
  const byName = new Map(shares.map((share) => [share.name, share]));
  const holders = members.map(({ name, zone }) => byName.get(name) ?? { name, weight: 0, zone });
  return buildRing(holders, replicas, hasher);
}
