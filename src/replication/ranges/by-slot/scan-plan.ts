/**
 * Chooses the members to ask for one page of a scan: few, but enough for a quorum of every slot that the page is
 * expected to cover. The choice is the same from page to page, so a replica continues in a slot that it has just sorted.
 */
import { nearestFirst } from '../../../base/distance.js';
import { quorumOf } from '../../../membership/config/cluster-config.js';
import { SLOT_COUNT } from '../../../ring/slot.js';
import type { Placement, ReplicaPeer } from '../../peer.js';

export type ScanMember = Pick<ReplicaPeer, 'name' | 'isSelf' | 'isLive' | 'isSuspect' | 'roundTripMs'>;

export interface ScanPlacement extends Pick<Placement, 'readQuorum' | 'writeQuorum'> {
  owners(slot: number): readonly ScanMember[];
}

export interface ScanPlan {
  readonly members: readonly ScanMember[];
  /** The page must end before this slot, because the members may lack a quorum from there on. */
  readonly endSlot: number;
}

/** The plan extends this far past the expected slots where the members suffice, in case the estimate was low. */
const SPARE_SLOTS = 64;

/**
 * @param slots how many slots the page is expected to cover, from `first` on.
 * @param r the scan's R; 0 for the default.
 */
export function planScan(placement: ScanPlacement, first: number, slots: number, r: number): ScanPlan {
  const members: ScanMember[] = [];
  const missingOf = (owners: readonly ScanMember[]): number => {
    let missing = wantedOf(placement, owners.length, r);
    for (const owner of owners) if (members.includes(owner)) missing--;
    return missing;
  };
  let slot = first;
  for (; slot < Math.min(SLOT_COUNT, first + slots); slot++) {
    const owners = placement.owners(slot);
    const missing = missingOf(owners);
    if (missing <= 0) continue;
    const candidates = nearestFirst(owners.filter((owner) => owner.isLive && !members.includes(owner)));
    members.push(...candidates.sort((x, y) => rankOf(x) - rankOf(y)).slice(0, missing));
  }
  const spareEnd = Math.min(SLOT_COUNT, slot + SPARE_SLOTS);
  while (slot < spareEnd && missingOf(placement.owners(slot)) <= 0) slot++;
  return { members, endSlot: slot };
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

function rankOf(peer: ScanMember): number {
  if (peer.isSelf) return 0;
  return peer.isSuspect ? 2 : 1;
}
