/** Derives the overview from the configuration and the members' statuses, without I/O. */

import type { Condition } from '../base/condition.ts';
import type { ReportedMember } from '../base/node-status.ts';
import type { MemberState, Overview, OverviewLinks, OverviewMember, Verdict } from '../base/overview.ts';
import {
  describePendingChange,
  describePendingChanges,
  moveProgress,
} from '../membership/changes/move-progress.ts';
import type { ClusterConfig } from '../membership/config/cluster-config.ts';
import type { SlotOwners } from '../membership/config/slot-owners.ts';
import { SLOT_COUNT } from '../ring/slot.ts';
import { absenceField } from './absence-state.ts';
import { checkHealth, healthLine } from './cluster-health.ts';
import type { ClusterTraffic } from './cluster-traffic.ts';
import { conditionsOf } from './conditions/conditions.ts';
import { availabilityOf, type Tolerance } from './failure-tolerance.ts';
import { outageOf } from './member-condition.ts';
import { reportedFields } from './overview-member.ts';
import { byName, isNumber, lastMomentOf, type NodeReport, numberOf } from './status-fields.ts';

/** The gateway adds `cluster`. */
export type OverviewCore = Omit<Overview, 'cluster'>;

/** What this node knows of one member. */
export interface MemberReport extends NodeReport {
  readonly isLive: boolean;
  readonly isSuspect: boolean;
  /** Empty if unknown. */
  readonly http: string;
  /** This node's epoch when it requested the status. */
  readonly askedEpoch: number;
}

export interface OverviewInput {
  readonly node: string;
  readonly atMs: number;
  readonly config: ClusterConfig;
  readonly slots: SlotOwners;
  /** In the order of the configuration's members. */
  readonly reports: readonly MemberReport[];
  readonly own: NodeReport;
  readonly traffic: ClusterTraffic;
}

export function overviewOf({
  node,
  atMs,
  config,
  slots,
  own,
  traffic,
  ...input
}: OverviewInput): OverviewCore {
  const reports = input.reports.map(withoutUnreachable);
  const availability = availabilityOf(config, slots, reports);
  const { linked: tolerance, worst } = availability;
  // This node comes first, so that its view of a member decides. The other statuses are older.
  const ordered = [
    ...reports.filter(({ name }) => name === node),
    ...byName(reports).filter(({ name }) => name !== node),
  ];
  const conditions = conditionsOf(ordered, { availability });
  const views = new Map(own.status?.members?.map((view) => [view.name, view]));
  const members = config.members.map((member, index): OverviewMember => {
    const { name, address, http, status } = reports[index]!;
    const change = describePendingChange(member);
    const load = status === undefined ? undefined : traffic.loadOf(name);
    const state = stateOf(reports[index]!);
    const outage = state === 'down' ? outageOf(views.get(name) ?? {}) : undefined;
    return {
      name,
      address,
      ...(http !== '' && { http }),
      zone: member.zone,
      state,
      ...(outage && { outage }),
      ...absenceField(member),
      share: slots.share(index),
      ...(change !== '' && { change }),
      ...reportedFields(status ?? {}),
      ...(load !== undefined && { load }),
    };
  });
  // The other members' statuses may be older than the end of a move.
  const moving = own.status?.move ? reports : [];
  const lastMomentAtMs = lastMomentOf(reports);
  return {
    node,
    atMs,
    verdict: verdictOf(ordered, config.epoch, tolerance, conditions),
    warnings: conditions.map(({ text }) => ({ text })),
    conditions,
    tolerates: worst.tolerates,
    slotsUnavailable: tolerance.slotsUnavailable,
    ...(lastMomentAtMs !== undefined && { lastMomentAtMs }),
    moves: {
      moves: moveProgress(moving.map(({ name, status }) => ({ name, move: status?.move }))) ?? null,
      wishes: describePendingChanges(config.members),
    },
    members: byName(members),
    traffic: traffic.view(reports.filter(({ status }) => status !== undefined).map(({ name }) => name)),
  };
}

/** A member that claims to serve is still down for this node if their link does not work. */
function withoutUnreachable(report: MemberReport): MemberReport {
  const { status, ...rest } = report;
  if (report.isLive || (status?.state !== 'serving' && status?.state !== 'syncing')) return report;
  return { ...rest, problem: 'its peer link is down' };
}

function stateOf({ status, isLive, isSuspect }: MemberReport): MemberState {
  if (status === undefined) return isLive ? 'no answer' : 'down';
  return status.state === 'serving' && isSuspect ? 'suspect' : (status.state as MemberState);
}

function verdictOf(
  reports: readonly MemberReport[],
  epoch: number,
  { slotsUnavailable, slotsFull }: Tolerance,
  conditions: readonly Condition[],
): Verdict {
  // The statuses were fetched at different times. A member is behind only if it was behind when it was asked.
  const current = reports.map((report) =>
    numberOf(report.status?.epoch) >= report.askedEpoch
      ? { ...report, status: { ...report.status, epoch } }
      : report,
  );
  const health = checkHealth(current);
  const text = healthLine(health);
  if (slotsUnavailable > 0) return { level: 'unavailable', text };
  if (slotsFull > 0)
    return { level: 'degraded', text: `${text}; ${slotsFull} of ${SLOT_COUNT} slots refuse new data` };
  if (!health.isHealthy) return { level: 'degraded', text };
  return { level: conditions.length > 0 ? 'warning' : 'healthy', text };
}

/** The link states in which a measurement is current. */
const MEASURED: readonly unknown[] = ['alive', 'suspect'];

export function linksOf(reports: readonly MemberReport[]): OverviewLinks {
  const sorted = byName(reports.map(withoutUnreachable));
  const down = new Set(sorted.filter(({ isLive }) => !isLive).map(({ name }) => name));
  const rows = sorted.map(({ status }) => {
    const links = new Map((status?.members ?? []).map((member) => [member.name, member]));
    return sorted.map(({ name }): ReportedMember => (down.has(name) ? {} : (links.get(name) ?? {})));
  });
  const matrix = (field: 'rttMs' | 'clockOffsetMs'): (number | null)[][] =>
    rows.map((row) =>
      row.map(({ state, [field]: value }) =>
        MEASURED.includes(state) && isNumber(value) ? Math.round(value * 100) / 100 : null,
      ),
    );
  return {
    names: sorted.map(({ name }) => name),
    rttMs: matrix('rttMs'),
    clockOffsetMs: matrix('clockOffsetMs'),
  };
}
