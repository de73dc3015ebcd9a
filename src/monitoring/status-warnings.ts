/** Derives operator warnings from the status of one or more nodes. */

import { waitingLine } from '../base/join-waits.js';
import { reasonIn } from '../base/network-errors.js';
import type { ReportedStatus } from '../base/node-status.js';
import { formatBytes, plural } from '../base/quantity.js';
import { securityWarnings } from '../base/security-status.js';
import { STORED_ACCEPTORS_LEVEL } from '../membership/config/feature-level.js';
import { addressWarnings } from './address-warnings.js';
import { DOWN_STATES } from './broken-links.js';
import { targetReplicas } from './cluster-health.js';
import { doubtWarnings } from './doubt-warnings.js';
import { evictionWarnings } from './eviction-status.js';
import { conditionOf, reportedCondition } from './member-condition.js';
import { type MemberCondition, memberSentence } from './member-words.js';
import { memoryWarnings } from './memory-status.js';
import { minorityWarnings } from './minority-warnings.js';
import { recoveryLine } from './progress-text.js';
import { backlogWarnings, roomAdvice } from './room-advice.js';
import { byName, count, duration, isNumber, type NodeReport, numberOf, text } from './status-fields.js';
import { tlsWarnings } from './tls-warnings.js';

export interface Warning {
  readonly text: string;
  /** A key for deduplicating a warning that several nodes may report. Undefined for a warning about the node itself. */
  readonly subject?: string;
}

/** The local health score at which to warn. A brief burst of work is enough to reach 2. */
const HEALTH_WARNING = 3;

/** The offset from the cluster time at which a member's clock needs attention. */
const CLOCK_OFFSET_WARNING_MS = 1000;

/** @param reports those of the other members, if they were asked. They tell a member that is down from one that is unreachable. */
export function warningsOf(status: ReportedStatus, reports: readonly NodeReport[] = []): Warning[] {
  return [...ownWarnings(status).map((text) => ({ text })), ...clusterWarnings(status, reports)];
}

/**
 * One line per distinct warning: those of the queried node, one for each member that did not respond, and then those that only other nodes
 * report, prefixed with their names.
 * @param queried null to prefix the warnings of every node.
 */
export function warningLines(
  reports: readonly NodeReport[],
  queried: NodeReport | null = reports[0] ?? null,
): string[] {
  const own = warningsOf(queried?.status ?? {}, reports);
  const silent = silentMemberWarnings(reports).filter(
    ({ subject }) => !own.some((one) => one.subject === subject),
  );
  const first = [...own, ...silent];
  const reported = new Set(first.map(({ subject }) => subject));
  const linesOf = new Map<string, { text: string; names: string[] }>();
  for (const { name, status } of byName(reports.filter((report) => report !== queried))) {
    for (const warning of warningsOf(status ?? {}, reports)) {
      if (warning.subject !== undefined && reported.has(warning.subject)) continue;
      const key = warning.subject ?? warning.text;
      const line = linesOf.get(key) ?? { text: warning.text, names: [] };
      line.names.push(name);
      linesOf.set(key, line);
    }
  }
  const prefixed = [...linesOf.values()].map(({ text, names }) => `${names.join(', ')}: ${text}`);
  return [...first.map(({ text }) => text), ...prefixed];
}

/** A warning for each member whose status could not be fetched. */
export function silentMemberWarnings(reports: readonly NodeReport[]): Warning[] {
  return byName(reports)
    .filter(({ status }) => status === undefined)
    .map((report) => memberWarning(reportedCondition(report, reports), report.problem));
}

function memberWarning(member: MemberCondition, problem: string | undefined): Warning {
  return { text: memberSentence(member, problem), subject: `member ${member.name}` };
}

function diskWarnings(status: ReportedStatus): string[] {
  const { state, freeBytes, reserveBytes, files } = status.disk ?? {};
  if (isNumber(files?.open) && (state === 'full' || state === 'low')) {
    const counts = `${files.open} of at most ${numberOf(files.max)} data files`;
    const advice = roomAdvice(status, 'disk', 'raise the open file limit (ulimit -n) if it is below 70000');
    return [
      `${counts}; ${state === 'full' ? 'refusing new data' : 'new data will soon be refused'}: ${advice}`,
    ];
  }
  const free = `${formatBytes(numberOf(freeBytes))} free`;
  const advice = roomAdvice(status, 'disk', 'enlarge the disk');
  if (state === 'full') return [`disk full (${free}); refusing new data: ${advice}`];
  if (state !== 'low') return [];
  return [
    `disk almost full (${free}); new data is refused below ${formatBytes(numberOf(reserveBytes))}: ${advice}`,
  ];
}

/** On a full disk, writes also wait for merges. */
function slowDiskWarnings({ storage, disk }: ReportedStatus): string[] {
  const times = Object.entries({ writes: storage?.slowWriteMs, syncs: storage?.slowSyncMs })
    .filter(([, ms]) => numberOf(ms) > 0)
    .map(([what, ms]) => `${what} take ${duration(ms)}`);
  if (times.length === 0 || disk?.state === 'full') return [];
  return [
    `slow disk (${times.join(', ')}): check the device, its I/O limits and other processes that use it`,
  ];
}

/** While all its peers are faulty, no probe can lower a node's score, which then says nothing about the present. */
function isRunningSlowly({ health, members = [] }: ReportedStatus): boolean {
  const peers = members.filter(({ state }) => state !== 'self');
  const isCutOff = peers.length > 0 && peers.every(({ state }) => state === 'faulty');
  return numberOf(health) >= HEALTH_WARNING && !isCutOff;
}

function ownWarnings(status: ReportedStatus): string[] {
  const lines: string[] = [];
  if (status.state === 'storage-failed')
    lines.push('storage failed; excluded from quorums until repaired: check the log and the disk');
  if (status.state === 'joining')
    lines.push(
      `not in a cluster yet; ${waitingLine(status.waitingFor) ?? 'contacting the --join addresses: see the log for their replies'}`,
    );
  if (status.state === 'disowned')
    lines.push('a node with another data directory has taken over this name: stop this node');
  if (status.state === 'syncing') lines.push(syncWarning(status));
  lines.push(...diskWarnings(status));
  lines.push(...securityWarnings(status.security));
  lines.push(...addressWarnings(status.address));
  const nonVoting = numberOf(status.move?.slotsNonVoting);
  if (nonVoting > 0) lines.push(`taking over ${plural(nonVoting, 'slot')}; not voting on them yet`);
  if (status.clock?.problem) lines.push(status.clock.problem);
  lines.push(...memoryWarnings(status));
  lines.push(...evictionWarnings(status));
  lines.push(...backlogWarnings(status));
  lines.push(...tlsWarnings(status.tls));
  lines.push(...doubtWarnings(status.doubt));
  lines.push(...minorityWarnings(status.minorityWrites));
  const { corruptRecords } = status.storage ?? {};
  if (isNumber(corruptRecords) && corruptRecords > 0)
    lines.push(`${plural(corruptRecords, 'corrupt record')} found on disk`);
  lines.push(...slowDiskWarnings(status));
  if (isRunningSlowly(status))
    lines.push('running slowly, so it takes longer to detect failures: check its CPU, swapping and network');
  const { peer, problem } = status.antiEntropy?.lastRound ?? {};
  if (problem) lines.push(`last anti-entropy exchange with ${text(peer)}: ${problem}`);
  return lines;
}

function syncWarning({ members = [], sync }: ReportedStatus): string {
  const isMarked = members.some(({ state, absence }) => state === 'self' && absence !== undefined);
  return isMarked
    ? `resyncing; voting only on the slots that are done: ${recoveryLine(sync)}`
    : `recovering lost data; excluded from quorums until done: ${recoveryLine(sync)}`;
}

function clusterWarnings(status: ReportedStatus, reports: readonly NodeReport[]): Warning[] {
  const warnings: Warning[] = [];
  if (status.underReplicated === true) {
    const has = count(status.effectiveReplicas);
    const isCopying = targetReplicas(status) > numberOf(status.effectiveReplicas);
    const advice = isCopying ? 'data is being copied to new members' : 'add nodes';
    const line = `under-replicated: keys have ${has} of ${count(status.replicas)} replicas; ${advice}`;
    warnings.push({ text: line, subject: 'under-replicated' });
  }
  warnings.push(...zoneWarnings(status));
  const members = status.members ?? [];
  for (const member of members.filter(({ state }) => DOWN_STATES.includes(text(state))))
    warnings.push(memberWarning(conditionOf(member, reports), member.problem && reasonIn(member.problem)));
  // If this node's clock is the wrong one, every member has an offset from it.
  for (const { name, clockOffsetMs } of numberOf(status.clock?.aheadMs) === 0 ? members : []) {
    if (!isNumber(clockOffsetMs) || Math.abs(clockOffsetMs) < CLOCK_OFFSET_WARNING_MS) continue;
    const side = clockOffsetMs > 0 ? 'ahead' : 'behind';
    const line = `the clock of ${text(name)} is ${duration(Math.abs(clockOffsetMs))} ${side}`;
    warnings.push({ text: line, subject: `clock ${text(name)}` });
  }
  return warnings;
}

/** Nothing for a node that does not report its configuration acceptors. */
function zoneWarnings(status: ReportedStatus): Warning[] {
  const { criticalZones = [] } = status.acceptors ?? {};
  if (criticalZones.length === 0) return [];
  const zones = criticalZones.map((zone) =>
    zone === '' ? 'the members without a zone' : `zone ${text(zone)}`,
  );
  const isSpread = numberOf(status.featureLevel?.current) >= STORED_ACCEPTORS_LEVEL;
  const advice = isSpread
    ? 'run members in three zones (weight 0 is enough)'
    : `surviving it needs feature level ${STORED_ACCEPTORS_LEVEL} and members in three zones`;
  return [{ text: `losing ${zones.join(' or ')} would block cluster changes: ${advice}`, subject: 'zones' }];
}
