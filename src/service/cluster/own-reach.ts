/** Measures this node's reach from its placement and the state of its links. */
import { holdersOf, majority, quorumOf } from '../../membership/config/cluster-config.ts';
import { firstSlotOf, partOf } from '../../membership/config/move.ts';
import { FULL_REACH, MAJORITY_REACH, NO_REACH, type Reach } from '../../membership/reach.ts';
import { isBehind, type Placement } from '../../replication/peer.ts';
import { ALL_SLOTS, type Slot } from '../../ring/slot.ts';
import type { ClusterParts } from './parts.ts';
import { readinessOf } from './readiness.ts';

const samples = new WeakMap<Placement, readonly Slot[]>();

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

/** Whether every slot has enough live replicas for its read and write quorums. One that must resync the slot does not count. */
export function hasAllQuorums(placement: Placement): boolean {
  if (placement.epoch === 0) return false;
  const slots = samples.getOrInsertComputed(placement, () => sampleSlots(placement));
  const { readQuorum, writeQuorum } = placement;
  return slots.every((slot) => {
    const owners = placement.owners(slot);
    const live = owners.filter((owner) => owner.isLive && !isBehind(placement, owner, slot)).length;
    return live >= quorumOf(readQuorum, owners.length) && live >= quorumOf(writeQuorum, owners.length);
  });
}

/** One slot for each list of owners, of which there are far fewer than slots. Absence marks also differ by part. */
function sampleSlots(placement: Placement): Slot[] {
  const seen = new Set<unknown>();
  return ALL_SLOTS.filter((slot) => {
    if (placement.absences.size > 0 && slot === firstSlotOf(partOf(slot))) seen.clear();
    const owners = placement.owners(slot);
    const isNew = !seen.has(owners);
    seen.add(owners);
    return isNew;
  });
}
