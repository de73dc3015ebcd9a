/** Builds the coordinator's view of slot ownership from the configuration and the peer links. */
import type { ClusterConfig } from '../membership/config/cluster-config.js';
import { BASE_LEVEL, featureLevelOf } from '../membership/config/feature-level.js';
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

/** @param members the peer object of each member, in configuration order. */
export function placementOf(
  config: ClusterConfig,
  slots: SlotOwners,
  members: readonly ReplicaPeer[],
): Placement {
  // Slots with equal preference lists share one array.
  const lists = new Map<readonly number[], readonly ReplicaPeer[]>();
  const peersOf = (indexes: readonly number[]): readonly ReplicaPeer[] => {
    let list = lists.get(indexes);
    if (list === undefined) {
      list = indexes.map((index) => members[index]!);
      lists.set(indexes, list);
    }
    return list;
  };
  const bySlot: (readonly ReplicaPeer[])[] = [];
  const since = new Float64Array(SLOT_COUNT);
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    bySlot.push(peersOf(slots.owners(slot)));
    since[slot] = slots.since(slot);
  }
  return {
    epoch: config.epoch,
    featureLevel: featureLevelOf(config),
    readQuorum: config.readQuorum,
    writeQuorum: config.writeQuorum,
    owners: (slot) => bySlot[slot]!,
    since: (slot) => since[slot]!,
    previousOwners: (slot) => {
      const indexes = slots.previous(slot);
      return indexes === undefined ? undefined : peersOf(indexes);
    },
    incomingOwners: (slot) => slots.incoming(slot).map((index) => members[index]!),
    lossAccepted: new Set(members.filter((_, index) => config.members[index]!.lossAccepted === true)),
  };
}
