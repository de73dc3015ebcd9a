/**
 * Which members one page of a scan needs: few, but enough for a quorum of every slot that the page is expected to cover.
 * The choice is the same from page to page, so a replica continues in a slot that it has just sorted.
 */
import { compareBytes } from '../../../../base/bytes.ts';
import { nearestFirst } from '../../../../base/distance.ts';
import { quorumOf } from '../../../../membership/config/cluster-config.ts';
import { AT_LEAST_MAJORITY } from '../../../../replication/coordinator/blocked-requests.ts';
import type { ScanRangeResult } from '../../../../replication/replica/scan-range.ts';
import { SLOT_COUNT, type Slot } from '../../../../ring/slot.ts';
import { idOfEngineKey, SLOT_BYTES, slotOfEngineKey, slotRange } from '../../../../storage/keyspace.ts';
import {
  isDoubtful,
  type RangeMember,
  type RangePlacement,
  type RunPlan,
  RunQuorum,
  type VotingRun,
} from '../run-quorum.ts';

export interface ScanPlacement extends RangePlacement {
  readonly writeQuorum: number;
}

export interface ScanRun extends VotingRun, Pick<ScanRangeResult, 'entries' | 'upTo'> {
  readonly damaged: readonly Uint8Array[];
}

export type ScanRuns = ReadonlyMap<RangeMember, ScanRun>;

export interface DamagedKey {
  readonly engineKey: Uint8Array;
  readonly slot: number;
  /** How many voters have a corrupt record. */
  readonly count: number;
}

/** The plan extends this far past the expected slots where the members suffice, in case the estimate was low. */
const SPARE_SLOTS = 64;

export class ScanQuorum extends RunQuorum<RangeMember, ScanRun> {
  /** The page must end here, because the planned members may lack a quorum from here on. Undefined for no limit. */
  readonly bound: Uint8Array | undefined;
  declare readonly placement: ScanPlacement;
  readonly #firstSlot: number;
  readonly #r: number;
  readonly #plan: RunPlan<RangeMember>;

  /**
   * @param slots how many slots the page is expected to cover, from `firstSlot` on.
   * @param r the scan's R; 0 for the default.
   * @param endSlotMax the page ends before this slot at the latest.
   */
  constructor(
    placement: ScanPlacement,
    { firstSlot, slots, r }: Record<'firstSlot' | 'slots' | 'r', number>,
    endSlotMax = SLOT_COUNT,
  ) {
    super(placement);
    this.#firstSlot = firstSlot;
    this.#r = r;
    const { endSlot, ...plan } = this.#choose(Math.min(endSlotMax, firstSlot + slots), endSlotMax);
    this.#plan = plan;
    this.bound = endSlot < SLOT_COUNT ? slotRange(endSlot as Slot).from : undefined;
  }

  needed(slot: number): number {
    if (this.#r > 0) return this.#r;
    const configured = this.#r === AT_LEAST_MAJORITY ? 0 : this.placement.readQuorum;
    return quorumOf(configured, this.placement.owners(slot).length);
  }

  plan(): RunPlan<RangeMember> {
    return this.#plan;
  }

  /** A page settles for {@link needed} only if no member is left to ask. */
  isMetBy(runs: ScanRuns): boolean {
    return (
      this.uncoveredSlot(runs, (slot) => this.#wanted(slot)) === undefined &&
      this.damagedKeys(runs).every(
        ({ slot, count }) => this.votesOn(slot, runs) - count >= this.#wanted(slot),
      )
    );
  }

  /** The position up to which every run is complete; undefined: to the end. */
  endOf(runs: ScanRuns): Uint8Array | undefined {
    let end = this.bound;
    for (const { upTo } of runs.values()) if (upTo !== null && isBefore(upTo, end)) end = upTo;
    return end;
  }

  /** The first slot of the page of which these runs are no quorum, if there is one. */
  uncoveredSlot(runs: ScanRuns, needed = (slot: number) => this.needed(slot)): number | undefined {
    const end = this.endOf(runs);
    const last =
      end === undefined ? SLOT_COUNT - 1 : slotOfEngineKey(end) - (end.length === SLOT_BYTES ? 1 : 0);
    for (let slot = this.#firstSlot; slot <= last; slot++)
      if (this.votesOn(slot, runs) < needed(slot)) return slot;
    return undefined;
  }

  /** The keys of the page that are corrupt on a voter. */
  damagedKeys(runs: ScanRuns): DamagedKey[] {
    const end = this.endOf(runs);
    const keys = new Map<string, DamagedKey>();
    for (const [member, run] of runs)
      for (const engineKey of run.damaged) {
        const [id, slot] = [idOfEngineKey(engineKey), slotOfEngineKey(engineKey)];
        if (!this.hasVote(member, run, slot) || !isBefore(engineKey, end)) continue;
        keys.set(id, { engineKey, slot, count: (keys.get(id)?.count ?? 0) + 1 });
      }
    return [...keys.values()];
  }

  #wanted(slot: number): number {
    return wantedOf(this.placement, this.placement.owners(slot).length, this.#r);
  }

  #choose(expectedEnd: number, endSlotMax: number): RunPlan<RangeMember> & { readonly endSlot: number } {
    const first: RangeMember[] = [];
    const seen = new Set<RangeMember>();
    const limit = Math.min(endSlotMax, expectedEnd + SPARE_SLOTS);
    let slot = this.#firstSlot;
    for (; slot < limit; slot++) {
      const owners = this.placement.owners(slot);
      let missing = this.#wanted(slot);
      for (const owner of owners) if (first.includes(owner)) missing--;
      if (missing > 0 && slot >= expectedEnd) break;
      for (const owner of owners) seen.add(owner);
      if (missing <= 0) continue;
      const candidates = nearestFirst(owners.filter((owner) => owner.isLive && !first.includes(owner)));
      first.push(...candidates.sort((x, y) => rankOf(x) - rankOf(y)).slice(0, missing));
    }
    return {
      first,
      spare: [...seen].filter((owner) => owner.isLive && !first.includes(owner)),
      endSlot: slot,
    };
  }
}

export function isBefore(engineKey: Uint8Array, end: Uint8Array | undefined): boolean {
  return end === undefined || compareBytes(engineKey, end) < 0;
}

/** Whether a scan asks more replicas than both a majority and the default R. */
export function exceedsDefaultQuorum(placement: ScanPlacement, r: number): boolean {
  const owners = placement.owners(0).length;
  return (
    wantedOf(placement, owners, r) > Math.max(quorumOf(0, owners), quorumOf(placement.readQuorum, owners))
  );
}

/** R, but at least enough to include a replica of every write that a majority, or the default W, has acknowledged. */
function wantedOf({ readQuorum, writeQuorum }: ScanPlacement, owners: number, r: number): number {
  const overlap = owners - quorumOf(writeQuorum, owners) + 1;
  return Math.max(r === 0 ? quorumOf(readQuorum, owners) : r, quorumOf(0, owners), overlap);
}

function rankOf(member: RangeMember): number {
  if (member.isSelf) return 0;
  return isDoubtful(member) ? 2 : 1;
}
