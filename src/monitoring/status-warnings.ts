/** Derives operator warnings from the status of one or more nodes. */

import { waitingLine } from '../base/join-waits.js';
import { reasonIn } from '../base/network-errors.js';
import type { ReportedMember, ReportedStatus } from '../base/node-status.js';
import { formatBytes, plural } from '../base/quantity.js';
import { securityWarnings } from '../base/security-status.js';
import { STORED_ACCEPTORS_LEVEL } from '../membership/config/feature-level.js';
import { DOWN_STATES } from './broken-links.js';
import { targetReplicas } from './cluster-health.js';
import { doubtWarnings } from './doubt-warnings.js';
import { evictionWarnings } from './eviction-status.js';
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

export function warningsOf(status: ReportedStatus): Warning[] {
  return [...ownWarnings(status).map((text) => ({ text })), ...clusterWarnings(status)];
}

/**
 * One line per distinct warning: first those of the first report, then those that only other nodes report, prefixed
 * with their names. A node that did not respond also gets a line.
 */
export function warningLines(reports: readonly NodeReport[]): string[] {
  const [queried, ...others] = reports;
  const own = warningsOf(queried?.status ?? {});
  const reported = new Set(own.map(({ subject }) => subject));
  const lines = own.map((warning) => warning.text);
  const linesOf = new Map<string, { text: string; names: string[] }>();
  for (const { name, status, problem } of byName(others)) {
    // Do not report a member twice if the queried node already reports it as down.
    const isReported = own.some((warning) => isAboutOneOf(warning, [name]));
    if (status === undefined && !isReported)
      lines.push(`${name} is not responding: ${problem ?? 'unknown reason'}`);
    for (const warning of warningsOf(status ?? {})) {
      if (warning.subject !== undefined && reported.has(warning.subject)) continue;
      const key = warning.subject ?? warning.text;
      const line = linesOf.get(key) ?? { text: warning.text, names: [] };
      line.names.push(name);
      linesOf.set(key, line);
    }
  }
  return [...lines, ...[...linesOf.values()].map(({ text, names }) => `${names.join(', ')}: ${text}`)];
}

/** Whether the warning reports one of these members as down. */
export function isAboutOneOf({ subject }: Warning, names: readonly string[]): boolean {
  return names.some((name) => DOWN_STATES.some((state) => subject === `${state} ${name}`));
}

function diskWarnings(status: ReportedStatus): string[] {
  const { state, freeBytes, reserveBytes } = status.disk ?? {};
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
    lines.push(`running slowly (health ${text(status.health)}, 1 is best); probe timeouts are extended`);
  const { peer, problem } = status.antiEntropy?.lastRound ?? {};
  if (problem) lines.push(`last anti-entropy exchange with ${text(peer)}: ${problem}`);
  return lines;
}

function syncWarning({ members = [], sync }: ReportedStatus): string {
  const isMarked = members.some(({ state, absence }) => state === 'self' && absence !== undefined);
  return isMarked
    ? `catching up; voting only on the slots that are done: ${recoveryLine(sync)}`
    : `recovering lost data; excluded from quorums until done: ${recoveryLine(sync)}`;
}

function clusterWarnings(status: ReportedStatus): Warning[] {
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
  for (const state of DOWN_STATES) {
    for (const member of members.filter((one) => one.state === state)) {
      warnings.push({ text: memberProblem(state, member), subject: `${state} ${text(member.name)}` });
    }
  }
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

function memberProblem(state: string, { name, problem, absence }: ReportedMember): string {
  const reason = problem ? ` (${reasonIn(problem)})` : '';
  const excused = absence === 'excused' ? '; it is excused, and will resync when it returns' : '';
  return `${text(name)} is ${state}${reason}${excused}`;
}
