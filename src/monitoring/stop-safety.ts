/** Whether a member may be stopped now: without it, every running member must still reach a quorum of every slot. */
import { plural } from '../base/quantity.ts';
import type { ClusterConfig } from '../membership/config/cluster-config.ts';
import type { SlotOwners } from '../membership/config/slot-owners.ts';
import { worstTolerance } from './failure-tolerance.ts';
import type { NodeReport } from './status-fields.ts';

/**
 * @param reports the members' statuses. A member without one counts as down.
 * @returns what stopping the member would cause, or undefined if it is safe.
 */
export function stopProblem(
  name: string,
  config: ClusterConfig,
  slots: SlotOwners,
  reports: readonly NodeReport[],
): string | undefined {
  const without = (stopped?: string) => {
    const members = config.members.map((member) => {
      const status = reports.find((report) => report.name === member.name)?.status;
      // A node that has lost its disk may have formed another cluster.
      const isLive = member.name !== stopped && status?.clusterId === config.clusterId;
      return { name: member.name, isLive, ...(isLive && { status }) };
    });
    return worstTolerance(config, slots, members);
  };
  const after = without(name);
  if (after.slotsUnavailable > 0) return 'some keys would have no quorum';
  // Slots that are full anyway do not count, because a restart with a higher limit is their remedy.
  const filled = after.slotsFull - without().slotsFull;
  return filled > 0 ? `${plural(filled, 'slot')} would refuse new data` : undefined;
}
