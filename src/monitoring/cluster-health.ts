/**
 * The definition of a healthy cluster: every member is serving and reaches every other, and every slot has
 * min(N, members) voting replicas. Members that store no data or are leaving do not count towards that minimum. Health
 * is derived from the members' statuses.
 */

import { waitingLine } from '../base/join-waits.ts';
import type { ReportedMember, ReportedStatus } from '../base/node-status.ts';
import { plural } from '../base/quantity.ts';
import { type BrokenLink, brokenLinkLines, brokenLinks } from './broken-links.ts';
import { reportedCondition } from './member-condition.ts';
import { describeMember, type MemberCondition } from './member-words.ts';
import { isNumber, type NodeReport, numberOf, text } from './status-fields.ts';

export interface Health {
  readonly isHealthy: boolean;
  readonly serving: number;
  /** How many of the expected members have not joined. */
  readonly missing: number;
  /** The members that are not serving, with their states as in JSON. */
  readonly states: readonly { readonly name: string; readonly state: string }[];
  /** The same members, for people. */
  readonly conditions: readonly MemberCondition[];
  readonly replication: readonly string[];
  readonly links: readonly BrokenLink[];
  /** A line for each node that waits for others to form or join a cluster. */
  readonly waiting: readonly string[];
}

/**
 * @param reports one per member.
 * @param expected the minimum number of members.
 */
export function checkHealth(reports: readonly NodeReport[], expected = 0): Health {
  const missing = Math.max(0, expected - reports.length);
  const others = reports.filter(({ status }) => !isServing(status));
  const conditions = others.map((report) => reportedCondition(report, reports));
  const states = others.map(({ name, status }) => ({
    name,
    state: status === undefined ? 'no answer' : text(status.state),
  }));
  const replication = replicationProblems(
    reports.flatMap(({ status }) => (status === undefined ? [] : [status])),
  );
  const links = brokenLinks(reports);
  const waiting = reports.flatMap(({ name, status }) => {
    const line = waitingLine(status?.waitingFor);
    return line === undefined ? [] : `${name} is ${line}`;
  });
  const isHealthy = missing === 0 && links.length === 0 && states.length === 0 && replication.length === 0;
  return {
    isHealthy,
    serving: reports.length - states.length,
    missing,
    states,
    conditions,
    replication,
    links,
    waiting,
  };
}

/** Such as `4 of 5 members serving; n3: down for 13 minutes`. */
export function healthLine({ serving, missing, conditions, replication, links, waiting }: Health): string {
  return [
    `${serving} of ${plural(serving + conditions.length, 'member')} serving`,
    ...conditions.map((member) => `${member.name}: ${describeMember(member).phrase}`),
    ...(missing > 0 ? [`${plural(missing, 'member')} not yet joined`] : []),
    ...waiting,
    ...brokenLinkLines(links),
    ...replication,
  ].join('; ');
}

/** Whether the node is a member, its storage works, and it has no slot to recover or resync. */
export function isServing(status: ReportedStatus | undefined): boolean {
  return status?.state === 'serving';
}

/**
 * The reasons why some slot has too few voting replicas although all members are serving. Empty if there are none.
 * @param statuses one per member.
 */
export function replicationProblems(statuses: readonly ReportedStatus[]): string[] {
  const problems = new Set(statuses.flatMap((status) => missingReplicas(status) ?? []));
  for (const status of statuses) {
    const slots = numberOf(status.move?.slotsNonVoting);
    if (slots > 0) problems.add(`${text(status.name)} is not yet voting on ${plural(slots, 'slot')}`);
    // A marked member reports `serving` before it learns of its mark, and while only single keys lack its vote.
    for (const { name, absence } of status.members ?? [])
      if (absence !== undefined) problems.add(`${text(name)} has yet to resync`);
  }
  // A member with an old epoch may own slots that it is unaware of, and one that bootstrapped another cluster holds
  // none.
  const members = statuses.filter(({ epoch }) => isNumber(epoch));
  const configurations = new Set(members.map(({ clusterId, epoch }) => `${text(clusterId)}/${text(epoch)}`));
  if (configurations.size > 1) problems.add('the members have different configurations');
  return [...problems];
}

/** The number of replicas per slot once rebalancing has finished. */
export function targetReplicas(status: ReportedStatus): number {
  const keepsData = ({ weight, goal, leaving }: ReportedMember): boolean =>
    leaving === undefined && numberOf(goal?.weight ?? weight) > 0;
  return Math.min(numberOf(status.replicas), (status.members ?? []).filter(keepsData).length);
}

function missingReplicas(status: ReportedStatus): string | undefined {
  const fewest = numberOf(status.move?.replicasMin ?? status.effectiveReplicas);
  const target = targetReplicas(status);
  return fewest < target ? `some slots have ${fewest} of ${target} replicas` : undefined;
}
