/** Measures this node's reach from its placement and the state of its links. */
import { holdersOf, majority, quorumOf } from '../../membership/config/cluster-config.js';
import { FULL_REACH, MAJORITY_REACH, NO_REACH, type Reach } from '../../membership/reach.js';
import type { Placement, ReplicaPeer } from '../../replication/peer.js';
import { ALL_SLOTS } from '../../ring/slot.js';
import type { ClusterParts } from './parts.js';
import { readinessOf } from './readiness.js';

/** Slots with the same owners share one list, so there are far fewer lists than slots. */
const ownerLists = new WeakMap<Placement, readonly (readonly ReplicaPeer[])[]>();

export function ownReach(parts: ClusterParts): Reach {
  if (readinessOf(parts, true).some(({ problem }) => problem !== undefined)) return NO_REACH;
  const holders = holdersOf(parts.state.config!);
  const { me } = parts.state;
  // A leaving node that has handed over its data is about to refuse all requests.
  if (me === undefined || (me.leaving !== undefined && !holders.includes(me))) return NO_REACH;
  if (hasAllQuorums(parts.coordinator.placement)) return FULL_REACH;
  const live = holders.filter(({ name }) => (parts.peers.get(name) ?? parts.self).isLive);
  return live.length >= majority(holders.length) ? MAJORITY_REACH : NO_REACH;
}

/** Whether every slot has enough live replicas for its read and write quorums. */
export function hasAllQuorums(placement: Placement): boolean {
  if (placement.epoch === 0) return false;
  const lists = ownerLists.get(placement) ?? [...new Set(ALL_SLOTS.map((slot) => placement.owners(slot)))];
  ownerLists.set(placement, lists);
  const { readQuorum, writeQuorum } = placement;
  return lists.every((owners) => {
    const live = owners.filter(({ isLive }) => isLive).length;
    return live >= quorumOf(readQuorum, owners.length) && live >= quorumOf(writeQuorum, owners.length);
  });
}
