/** Combines a member's own status and another node's view of it into one condition, which `member-words.ts` describes. */
import { type ReportedMember, STORAGE_FAILED } from '../base/node-status.ts';
import type { Outage } from '../base/overview.ts';
import { brokenLinkReason } from './broken-links.ts';
import type { MemberCondition } from './member-words.ts';
import { isNumber, type NodeReport, text } from './status-fields.ts';

/** @param reports those of the members that were asked for their status. */
export function conditionOf(view: ReportedMember, reports: readonly NodeReport[]): MemberCondition {
  const name = text(view.name);
  const report = reports.find((each) => each.name === name);
  const state = stateOf(view, report);
  const outage = state === 'down' ? outageOf(view) : undefined;
  return { name, state, absence: view.absence, outage, isGivenUp: view.leaving === 'dead' };
}

/** A member that has responded describes itself. For any other, the first report that lists it decides. */
export function reportedCondition(report: NodeReport, reports: readonly NodeReport[]): MemberCondition {
  const { name } = report;
  for (const { status } of report.status === undefined ? reports : [report]) {
    const view = status?.members?.find((member) => member.name === name);
    if (view !== undefined) return conditionOf(view, [report]);
  }
  return conditionOf({ name }, [report]);
}

/** Without `outage`, the age of the failure detector's verdict is a lower bound: the verdict follows the failure, or the viewer's start. */
export function outageOf({ outage, state, sinceMs }: ReportedMember): Outage | undefined {
  if (isNumber(outage?.forMs)) return { forMs: outage.forMs, isPlanned: outage.isPlanned === true };
  return state === 'faulty' && isNumber(sinceMs) ? { forMs: sinceMs, isLowerBound: true } : undefined;
}

function stateOf(view: ReportedMember, report: NodeReport | undefined): string {
  const isLinkDown = brokenLinkReason(view) !== undefined;
  const isDoubted = view.state === 'suspect' || view.state === 'faulty';
  if (report?.status === undefined) {
    if (view.problem === STORAGE_FAILED) return 'storage-failed';
    if (isLinkDown) return 'down';
    if (report !== undefined) return 'no answer';
    if (isDoubted) return 'suspect';
    return view.state === 'alive' || view.state === 'self' ? 'serving' : text(view.state);
  }
  const own = text(report.status.state);
  if (isLinkDown && (own === 'serving' || own === 'syncing')) return 'unreachable';
  return isDoubted && own === 'serving' ? 'suspect' : own;
}
