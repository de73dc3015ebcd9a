/** The conditions of the other members and of the whole cluster, as one node's status shows them. */
import { reasonIn } from '../../base/network-errors.ts';
import type { ReportedStatus } from '../../base/node-status.ts';
import { describePendingChanges } from '../../membership/changes/move-progress.ts';
import { STORED_ACCEPTORS_LEVEL } from '../../membership/config/feature-level.ts';
import { DOWN_STATES } from '../broken-links.ts';
import { targetReplicas } from '../cluster-health.ts';
import { conditionOf } from '../member-condition.ts';
import { describeMember, type MemberCondition } from '../member-words.ts';
import { count, duration, isNumber, type NodeReport, numberOf, text } from '../status-fields.ts';
import { type ConditionName, type Finding, finding } from './kinds.ts';
import { RESUME, rebalanceAdvice } from './rebalance-advice.ts';

/** The offset from the cluster time at which a member's clock needs attention. */
const CLOCK_OFFSET_WARNING_MS = 1000;
const DROPS_MIN = 5;

const ABSENCES = new Map<string, readonly [ConditionName, advice: string]>([
  ['unreachable', ['link-broken', 'it is running, so repair the link to it']],
  ['storage-failed', ['storage-failed', 'check its log and its disk']],
]);

/** @param reports those of the members that were asked. They tell a member that is down from one that is unreachable. */
export function clusterFindings(status: ReportedStatus, reports: readonly NodeReport[]): Finding[] {
  const absent = (status.members ?? []).filter(({ state }) => DOWN_STATES.includes(text(state)));
  return [
    ...absent.map((view) =>
      absenceFinding(conditionOf(view, reports), view.problem && reasonIn(view.problem), status, reports),
    ),
    ...flappingFindings(status),
    ...clockFindings(status),
    ...loadingFindings(status),
    ...pauseFindings(status),
    ...replicationFindings(status),
    ...zoneFindings(status),
  ];
}

/** Such as `n3 has been down for 13 minutes (connection refused)`. @param viewer any status that lists the members. */
export function absenceFinding(
  member: MemberCondition,
  reason: string | undefined,
  viewer: ReportedStatus,
  reports: readonly NodeReport[],
): Finding {
  const { word, phrase, isExcused } = describeMember(member);
  const problem = [
    `${member.name} ${phrase === word ? 'is' : 'has been'} ${phrase}`,
    reason && member.state !== 'storage-failed' ? ` (${reason})` : '',
    isExcused ? '; it is excused, and will resync when it returns' : '',
  ].join('');
  const [name, advice] =
    member.state === 'down'
      ? (['member-down', downAdvice(member, viewer, reports)] as const)
      : (ABSENCES.get(member.state) ?? ['member-unresponsive', 'check its load, and the network to it']);
  return { name, problem, advice, member: member.name, forMs: member.outage?.forMs };
}

/** A removal is refused if it leaves fewer members than replicas. While a second member is away, giving up the first can lose writes. */
function downAdvice(
  { name, outage, isGivenUp }: MemberCondition,
  viewer: ReportedStatus,
  reports: readonly NodeReport[],
): string {
  if (isGivenUp) return rebalanceAdvice(viewer, 'wait for its removal to finish');
  const start = outage?.isPlanned ? 'start it' : 'start it or reconnect it';
  const others = (viewer.members ?? []).filter(
    (member) => member.name !== name && member.leaving === undefined,
  );
  if (others.some((view) => conditionOf(view, reports).state !== 'serving'))
    return `${start}, and keep its data, which may be the only copy of some writes; if it is lost for good, see "Troubleshoot" in the manual`;
  const ifLost =
    others.filter(({ weight }) => weight !== 0).length >= numberOf(viewer.replicas)
      ? `run "kvcli cluster remove ${name}"`
      : `start a new node with "--name ${name}", an empty data directory and --join`;
  return `${start}, or ${ifLost} if it is lost for good`;
}

/** A node that keeps losing all its peers is the cause itself, and they report it. */
function flappingFindings({ members = [] }: ReportedStatus): Finding[] {
  const flapping = members.filter(({ drops }) => numberOf(drops?.count) >= DROPS_MIN);
  if (flapping.length > 1 && flapping.length === members.length - 1) return [];
  return flapping.map(({ name, drops }) => ({
    name: 'member-flapping',
    problem: `${text(name)} has disconnected ${count(drops?.count)} times in the last ${duration(drops?.sinceMs)}`,
    advice: 'look for crashes in its log and in "kvcli events", and otherwise check the network to it',
    member: text(name),
    forMs: drops?.sinceMs,
  }));
}

/** If this node's clock is the wrong one, every member has an offset from it. */
function clockFindings({ clock, members = [] }: ReportedStatus): Finding[] {
  if (numberOf(clock?.aheadMs) !== 0) return [];
  return members.flatMap(({ name, clockOffsetMs }) => {
    if (!isNumber(clockOffsetMs) || Math.abs(clockOffsetMs) < CLOCK_OFFSET_WARNING_MS) return [];
    const problem = `the clock of ${text(name)} is ${duration(Math.abs(clockOffsetMs))} ${clockOffsetMs > 0 ? 'ahead' : 'behind'}`;
    return { ...finding('clock-offset', problem, 'correct its system time'), member: text(name) };
  });
}

function loadingFindings({ isLoading }: ReportedStatus): Finding[] {
  if (isLoading !== true) return [];
  const advice = 'wait for it; if it has stopped, run it again to resume, or run "kvcli restore --abandon"';
  return [{ ...finding('loading', 'a restore is unfinished', advice), member: null }];
}

/** A pause matters only while a change is pending. */
function pauseFindings({ move, members = [] }: ReportedStatus): Finding[] {
  if (move?.isPaused !== true) return [];
  const changes = describePendingChanges(members);
  const problem = `rebalancing is paused${changes.length === 0 ? '' : ` (${changes.join('; ')})`}`;
  return [{ ...finding('rebalance-paused', problem, `${RESUME} to continue`), member: null }];
}

function replicationFindings(status: ReportedStatus): Finding[] {
  if (status.underReplicated !== true) return [];
  const problem = `under-replicated, with ${count(status.effectiveReplicas)} of ${count(status.replicas)} replicas for each key`;
  const isCopying = targetReplicas(status) > numberOf(status.effectiveReplicas);
  const advice = isCopying
    ? rebalanceAdvice(status, 'wait while data is copied to the new members')
    : 'add nodes';
  return [{ ...finding('under-replicated', problem, advice), member: null }];
}

/** Nothing for a node that does not report its configuration acceptors. */
function zoneFindings(status: ReportedStatus): Finding[] {
  const { criticalZones = [] } = status.acceptors ?? {};
  if (criticalZones.length === 0) return [];
  const zones = criticalZones.map((zone) =>
    zone === '' ? 'the members without a zone' : `zone ${text(zone)}`,
  );
  const isSpread = numberOf(status.featureLevel?.current) >= STORED_ACCEPTORS_LEVEL;
  const advice = isSpread
    ? 'run members in three zones (weight 0 is enough)'
    : `surviving it needs feature level ${STORED_ACCEPTORS_LEVEL} and members in three zones`;
  return [
    {
      ...finding('zone-critical', `losing ${zones.join(' or ')} would block cluster changes`, advice),
      member: null,
    },
  ];
}
