/** Renders the member table of `kvcli members`. */

import type { ReportedMember } from '../../src/base/node-status.js';
import { formatShare } from '../../src/base/quantity.js';
import { describePendingChange } from '../../src/membership/changes/move-progress.js';
import { byName, duration, isNumber, text, UNKNOWN } from '../../src/monitoring/status-fields.js';
import { memberStateCell } from './state-cell.js';
import { renderTable, type TableStyle } from './table.js';

export function renderMembers(members: readonly ReportedMember[], style: TableStyle): string {
  const columns = [
    { title: 'NAME' },
    { title: 'ADDRESS' },
    { title: 'STATE' },
    { title: 'SINCE', align: 'right' },
    { title: 'INC', align: 'right', dropOrder: 5 },
    { title: 'ZONE', dropOrder: 1 },
    { title: 'WEIGHT', align: 'right', dropOrder: 3 },
    { title: 'RTT', align: 'right', dropOrder: 2 },
    { title: 'CLOCK', align: 'right', dropOrder: 4 },
    { title: 'SHARE', align: 'right' },
    { title: 'BECOMES', isOptional: true },
  ] as const;
  const rows = byName(members).map((member) => [
    text(member.name),
    text(member.address),
    memberStateCell(member, style.colour),
    duration(member.sinceMs),
    text(member.incarnation),
    text(member.zone),
    text(member.weight),
    isNumber(member.rttMs) ? `${member.rttMs.toFixed(1)} ms` : UNKNOWN,
    clockCell(member),
    shareCell(member),
    describePendingChange(member),
  ]);
  return renderTable(columns, rows, style);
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
