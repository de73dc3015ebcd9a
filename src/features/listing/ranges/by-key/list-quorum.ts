/**
 * Which members a page needs under one placement. Any range can have keys in every slot, so each page needs a quorum of all slots.
 * Slots with the same owners are checked once, and the usual page, which follows the cached plan, checks none.
 */

import { nearestFirst } from '../../../../base/distance.ts';
import { quorumOf } from '../../../../membership/config/cluster-config.ts';
import type { ReplicaPeer } from '../../../../replication/peer.ts';
import { SLOT_COUNT } from '../../../../ring/slot.ts';
import { isDoubtful, type RangePlacement, type RunPlan, RunQuorum } from '../run-quorum.ts';
import type { Run } from './run.ts';

export type Runs = ReadonlyMap<ReplicaPeer, Run>;
/** `first` is empty if too few members are live. */
type ListPlan = RunPlan<ReplicaPeer>;

export class ListQuorum extends RunQuorum<ReplicaPeer, Run> {
  /** The owners of any slot. Each node starts with itself, so that they prefer different peers. */
  readonly members: readonly ReplicaPeer[];
  /** One slot for each distinct set of owners. */
  readonly #samples: readonly number[];
  #ranked: readonly ReplicaPeer[] = [];
  #plan: ListPlan = { first: [], spare: [] };

  constructor(placement: RangePlacement<ReplicaPeer>) {
    super(placement);
    const samples = new Map<string, number>();
    for (let slot = SLOT_COUNT - 1; slot >= 0; slot--) {
      const names = placement.owners(slot).map(({ name }) => name);
      samples.set(names.sort().join(' '), slot);
    }
    this.#samples = [...samples.values()];
    const members = [...new Set(this.#samples.flatMap((slot) => placement.owners(slot)))];
    const own = members.findIndex(({ isSelf }) => isSelf);
    this.members = [...members.slice(own), ...members.slice(0, own)];
  }

  /** A majority, or the default R if that is higher: with a low W, only R is sure to meet every write. */
  needed(slot: number): number {
    const replicas = this.placement.owners(slot).length;
    return Math.max(this.majorityOf(slot), quorumOf(this.placement.readQuorum, replicas));
  }

  isMetBy(runs: Runs): boolean {
    return this.uncoveredSlot(runs) === undefined;
  }

  hasMajority(runs: Runs): boolean {
    return this.uncoveredSlot(runs, (slot) => this.majorityOf(slot)) === undefined;
  }

  /** A slot of which these runs are no quorum, if there is one. @param needed may only lower the quorum. */
  uncoveredSlot(runs: Runs, needed = (slot: number) => this.needed(slot)): number | undefined {
    const isUncovered = (slot: number): boolean => this.votesOn(slot, runs) < needed(slot);
    for (const { nonVoting } of runs.values())
      for (const slot of nonVoting) if (isUncovered(slot)) return slot;
    const { first } = this.#plan;
    const isPlanned = first.length > 0 && first.every((member) => runs.has(member));
    return isPlanned ? undefined : this.#samples.find(isUncovered);
  }

  plan(): ListPlan {
    const live = nearestFirst(this.members.filter(({ isLive }) => isLive));
    const ranked = live.some(isDoubtful) ? live.sort((a, b) => +isDoubtful(a) - +isDoubtful(b)) : live;
    if (ranked.length !== this.#ranked.length || ranked.some((member, i) => member !== this.#ranked[i])) {
      this.#ranked = ranked;
      this.#plan = this.#choose(ranked);
    }
    return this.#plan;
  }

  /** Leaves out every member that it can, the worst first. */
  #choose(ranked: readonly ReplicaPeer[]): ListPlan {
    const chosen = new Set(ranked);
    const isCovered = (slot: number): boolean =>
      this.placement.owners(slot).filter((owner) => chosen.has(owner)).length >= this.needed(slot);
    if (!this.#samples.every(isCovered)) return { first: [], spare: ranked };
    for (const member of ranked.toReversed()) {
      chosen.delete(member);
      if (!this.#samples.every(isCovered)) chosen.add(member);
    }
    return {
      first: ranked.filter((member) => chosen.has(member)),
      spare: ranked.filter((member) => !chosen.has(member)),
    };
  }
}
