/** Describes the plan of a cluster change, for `kvcli` and the web console. */
import { formatBytes, formatCount, formatShare, plural } from '../../src/base/quantity.ts';
import type { ChangePlan, MemberPlan } from '../../src/membership/changes/change-plan.ts';
import { byName, UNKNOWN } from '../../src/monitoring/status-fields.ts';

/** For each member: its name, its change, its share before and after, and the slots and bytes that it copies. */
export function planRows(plan: ChangePlan): string[][] {
  return byName(plan.members).map((member) => [
    member.name,
    changeOf(member),
    formatShare(member.before?.share ?? 0),
    formatShare(member.after?.share ?? 0),
    member.slots === 0 ? UNKNOWN : plural(member.slots, 'slot'),
    member.slots === 0 || member.bytes === null ? UNKNOWN : formatBytes(member.bytes),
  ]);
}

function changeOf({ before, after }: MemberPlan): string {
  if (after === null) return 'leaves';
  if (before === null) return 'joins';
  const weight = before.weight === after.weight ? [] : [`weight ${before.weight} → ${after.weight}`];
  const zone =
    before.zone === after.zone ? [] : [`zone ${before.zone || UNKNOWN} → ${after.zone || UNKNOWN}`];
  return [...weight, ...zone].join(', ') || UNKNOWN;
}

export function planSummary({ replicas, replicasAfter, slots, bytes, members }: ChangePlan): string {
  const holding = members.filter(({ after }) => after !== null && after.weight > 0).length;
  const fewer =
    holding < replicasAfter ? ` (limited to ${formatCount(holding)} until more members join)` : '';
  const count = replicas === replicasAfter ? '' : `${replicas} → ${replicasAfter} replicas per key${fewer}; `;
  if (slots === 0) return `${count}no data to move`;
  const size = bytes === null ? '' : `, about ${formatBytes(bytes)}`;
  return `${count}${plural(slots, 'slot replica')} to copy${size}`;
}
