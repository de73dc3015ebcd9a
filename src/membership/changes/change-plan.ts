/** Estimates how much data a cluster change would move. A pure function of the configurations before and after it. */
import type { KeyHasher } from '../../ring/hash.ts';
import { buildRing } from '../../ring/ring.ts';
import { SLOT_COUNT } from '../../ring/slot.ts';
import { type ClusterConfig, memberNamed } from '../config/cluster-config.ts';
import { targetLayout } from '../config/config-changes.ts';
import type { Share } from '../config/layout.ts';
import { quorumWarnings } from '../config/quorum-change.ts';
import { SlotOwners } from '../config/slot-owners.ts';

export interface ChangePlan {
  /** The replication factor N before and after the change. */
  readonly replicas: number;
  readonly replicasAfter: number;
  /** The number of slot replicas to copy, and their estimated size in bytes (null if unknown). */
  readonly slots: number;
  readonly bytes: number | null;
  readonly members: readonly MemberPlan[];
  /** The guarantees that a change of N, R or W would weaken. Absent if there are none. */
  readonly warnings?: readonly string[];
}

export interface MemberPlan {
  readonly name: string;
  /** Null if the node is not a member before the change, or after it. */
  readonly before: PlannedShare | null;
  readonly after: PlannedShare | null;
  /** The number of slots that this member would copy. */
  readonly slots: number;
  readonly bytes: number | null;
}

export interface PlannedShare extends Share {
  /** The member's fraction of all slot replicas, from 0 to 1. */
  readonly share: number;
}

/** @param slotBytes the estimated size of one replica of a slot; null if unknown. */
export function planOf(
  before: ClusterConfig,
  after: ClusterConfig,
  slotBytes: number | null,
  hasher: KeyHasher,
): ChangePlan {
  const target = targetLayout(after);
  const owners = new SlotOwners(before, hasher);
  const ring = buildRing(target.shares, target.replicas, hasher);
  const gained = new Map<string, number>();
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const held = owners.owners(slot).map((index) => before.members[index]!.name);
    for (const index of ring.owners(slot)) {
      const { name } = target.shares[index]!;
      if (!held.includes(name)) gained.set(name, (gained.get(name) ?? 0) + 1);
    }
  }
  const bytesOf = (slots: number): number | null =>
    slotBytes === null ? null : Math.round(slots * slotBytes);
  const members = after.members.map(({ name, leaving, ...member }): MemberPlan => {
    const index = target.shares.findIndex((share) => share.name === name);
    const { weight, zone } = member.goal ?? member;
    const slots = gained.get(name) ?? 0;
    return {
      name,
      before: shareBefore(before, owners, name),
      after: leaving === undefined ? { weight, zone, share: index < 0 ? 0 : ring.share(index) } : null,
      slots,
      bytes: bytesOf(slots),
    };
  });
  const slots = [...gained.values()].reduce((sum, each) => sum + each, 0);
  const plan = {
    replicas: before.replicas,
    replicasAfter: target.replicas,
    slots,
    bytes: bytesOf(slots),
    members,
  };
  const warnings = quorumWarnings(before, after);
  return warnings.length === 0 ? plan : { ...plan, warnings };
}

function shareBefore(config: ClusterConfig, owners: SlotOwners, name: string): PlannedShare | null {
  const member = memberNamed(config, name);
  if (member === undefined) return null;
  const { weight, zone } = member;
  return { weight, zone, share: owners.share(config.members.indexOf(member)) };
}
