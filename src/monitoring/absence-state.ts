/** How the node status and the overview show a member's absence mark. */
import type { OverviewMember } from '../base/overview.ts';
import { isExcused } from '../membership/config/absence.ts';
import type { Member } from '../membership/config/cluster-config.ts';

/** A member that was removed as dead will never resync, so its mark is left out. */
export function absenceField({ absence, leaving }: Member): Pick<OverviewMember, 'absence'> {
  if (absence === undefined || leaving === 'dead') return {};
  return { absence: isExcused(absence) ? 'excused' : 'resyncing' };
}
