/** Builds the coordinator's view of slot ownership from the configuration and the peer links. */
import type { ClusterConfig } from '../membership/config/cluster-config.js';
import { BASE_LEVEL, featureLevelOf } from '../membership/config/feature-level.js';
import { firstSlotOf, PARTS, partOf } from '../membership/config/move.js';
import type { SlotOwners } from '../membership/config/slot-owners.js';
import type { Placement, ReplicaPeer } from '../replication/peer.js';
import { SLOT_COUNT } from '../ring/slot.js';

const NO_REPLICAS: readonly ReplicaPeer[] = [];

/** The placement of a non-member: no slot has a replica, so every request is rejected. */
export const EMPTY_PLACEMENT: Placement = {
  epoch: 0,
  featureLevel: BASE_LEVEL,
  readQuorum: 1,
  writeQuorum: 1,
  owners: () => NO_REPLICAS,
  since: () => 0,
  previousOwners: () => undefined,
  incomingOwners: () => NO_REPLICAS,
  lossAccepted: new Set(),
};

/**
 * Every lookup is a method that reads a table. New closures, or the varying shapes of configurations, would make V8
 * deoptimize the request path at each cutover.
 */
export class MemberPlacement implements Placement {
  readonly epoch: number;
  readonly featureLevel: number;
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly lossAccepted: ReadonlySet<ReplicaPeer>;
  readonly #owners: (readonly ReplicaPeer[])[] = [];
  readonly #previous: (readonly ReplicaPeer[] | undefined)[] = [];
  readonly #incoming: (readonly ReplicaPeer[])[] = [];
  readonly #sinceByPart: Float64Array;

  /** @param members the peer object of each member, in configuration order. */
  constructor(config: ClusterConfig, slots: SlotOwners, members: readonly ReplicaPeer[]) {
    this.epoch = config.epoch;
    this.featureLevel = featureLevelOf(config);
    this.readQuorum = config.readQuorum;
    this.writeQuorum = config.writeQuorum;
    this.lossAccepted = new Set(members.filter((_, index) => config.members[index]!.lossAccepted === true));
    this.#sinceByPart = Float64Array.from({ length: PARTS }, (_, part) => slots.since(firstSlotOf(part)));
    this.#fillTables(slots, members);
  }

  owners(slot: number): readonly ReplicaPeer[] {
    return this.#owners[slot]!;
  }

  since(slot: number): number {
    return this.#sinceByPart[partOf(slot)]!;
  }

  previousOwners(slot: number): readonly ReplicaPeer[] | undefined {
    return this.#previous[slot];
  }

  incomingOwners(slot: number): readonly ReplicaPeer[] {
    return this.#incoming[slot]!;
  }

  #fillTables(slots: SlotOwners, members: readonly ReplicaPeer[]): void {
    // Slots with equal preference lists share one array.
    const lists = new Map<readonly number[], readonly ReplicaPeer[]>();
    const peersOf = (indexes: readonly number[]): readonly ReplicaPeer[] => {
      if (indexes.length === 0) return NO_REPLICAS;
      let list = lists.get(indexes);
      if (list === undefined) {
        // `map` would return another kind of array once it is optimized.
        list = Array.from(indexes, (index) => members[index]!);
        lists.set(indexes, list);
      }
      return list;
    };
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const previous = slots.previous(slot);
      this.#owners.push(peersOf(slots.owners(slot)));
      this.#previous.push(previous && peersOf(previous));
      this.#incoming.push(peersOf(slots.incoming(slot)));
    }
  }
}
