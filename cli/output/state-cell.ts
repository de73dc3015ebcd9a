/** The table cells for the state of a member. */
import type { ReportedMember } from '../../src/base/node-status.ts';
import { describeMember, type MemberCondition } from '../../src/monitoring/member-words.ts';
import { duration, UNKNOWN } from '../../src/monitoring/status-fields.ts';
import type { Colour } from './colour.ts';

const COLOURS = { ok: 'green', warn: 'yellow', bad: 'red' } as const;

/** Such as `up`, or `down, excused`. */
export function stateCell(member: MemberCondition, colour: Colour): string {
  const { word, tone, isExcused } = describeMember(member);
  return colour[COLOURS[tone]](word) + (isExcused ? `, ${colour.yellow('excused')}` : '');
}

/** The queried node knows only how long a member has been up or down. */
export function sinceCell(member: MemberCondition, { sinceMs }: ReportedMember): string {
  const { outage } = member;
  if (outage !== undefined) return (outage.isLowerBound ? '>' : '') + duration(outage.forMs);
  return describeMember(member).word === 'up' ? duration(sinceMs) : UNKNOWN;
}
