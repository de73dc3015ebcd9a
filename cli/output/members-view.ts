/** Renders the member table of `kvcli members`. */

import type { ReportedMember, ReportedStatus } from '../../src/base/node-status.ts';
import { formatShare } from '../../src/base/quantity.ts';
import { describePendingChange } from '../../src/membership/changes/move-progress.ts';
import { conditionOf } from '../../src/monitoring/member-condition.ts';
import type { MemberCondition } from '../../src/monitoring/member-words.ts';
import { byName, isNumber, text, UNKNOWN } from '../../src/monitoring/status-fields.ts';
import { sinceCell, stateCell } from './state-cell.ts';
import { renderTable, type TableStyle } from './table.ts';

export function renderMembers(status: ReportedStatus, style: TableStyle): string {
  const columns = [
    { title: 'NAME' },
    { title: 'ADDRESS' },
    { title: 'STATE' },
    { title: 'SINCE', align: 'right' },
    { title: 'ZONE', dropOrder: 1 },
    { title: 'WEIGHT', align: 'right', dropOrder: 3 },
    { title: 'RTT', align: 'right', dropOrder: 2 },
    { title: 'CLOCK', align: 'right', dropOrder: 4 },
    { title: 'SHARE', align: 'right' },
    { title: 'BECOMES', isOptional: true },
  ] as const;
  const rows = memberConditions(status).map(([member, condition]) => [
    text(member.name),
    text(member.address),
    stateCell(condition, style.colour),
    sinceCell(condition, member),
    text(member.zone),
    text(member.weight),
    isNumber(member.rttMs) ? `${member.rttMs.toFixed(1)} ms` : UNKNOWN,
    clockCell(member),
    shareCell(member),
    describePendingChange(member),
  ]);
  return renderTable(columns, rows, style);
}

/** The members in name order, as this one status shows them. */
export function memberConditions(status: ReportedStatus): [ReportedMember, MemberCondition][] {
  const reports = [{ name: text(status.name), address: text(status.address), status }];
  return byName(status.members ?? []).map((member) => [member, conditionOf(member, reports)]);
}

/** How far the member's clock is ahead of the queried node's. */
export function clockCell({ clockOffsetMs }: ReportedMember): string {
  return isNumber(clockOffsetMs) ? `${signed(Math.round(clockOffsetMs))} ms` : UNKNOWN;
}

/** The member's fraction of all replicas. */
export function shareCell({ share }: ReportedMember): string {
  return isNumber(share) ? formatShare(share) : UNKNOWN;
}

function signed(value: number): string {
  return value > 0 ? `+${value}` : String(value);
}
