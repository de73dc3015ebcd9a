/** The conditions of a node's state, process and data, from its own status. */
import { waitingLine } from '../../base/join-waits.ts';
import type { ReportedPart, ReportedStatus } from '../../base/node-status.ts';
import { formatCount, plural } from '../../base/quantity.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import { brokenLinkReason } from '../broken-links.ts';
import { recoveryLine } from '../progress-text.ts';
import { bytes, duration, isNumber, numberOf, text } from '../status-fields.ts';
import { type Finding, finding } from './kinds.ts';

/** The local health score at which to warn. A brief burst of work is enough to reach 2. */
const HEALTH_WARNING = 3;
const RECONNECTING_MS = 30_000;
const CRASHES_MIN = 3;
/** A crash loop has ended once the node has run for this long. */
const STABLE_MS = 300_000;
/** A node shows its corrupt records for this long after it has found the last one. */
const CORRUPT_SHOWN_MS = 3_600_000;

export function nodeFindings(status: ReportedStatus): Finding[] {
  return [
    ...stateFindings(status),
    ...processFindings(status),
    ...clockFindings(status.clock),
    ...doubtFindings(status.doubt),
    ...corruptionFindings(status.storage),
    ...minorityFindings(status.minorityWrites),
    ...slowDiskFindings(status),
    ...repairFindings(status),
  ];
}

function stateFindings(status: ReportedStatus): Finding[] {
  const { disk } = status;
  const obstacle = status.storage?.obstacle;
  switch (status.state) {
    case 'storage-failed':
      if (obstacle)
        return [finding('storage-failed', `storage failed: ${text(obstacle.cause)}`, text(obstacle.remedy))];
      return disk?.state === 'full'
        ? [
            finding(
              'storage-failed',
              `storage failed, because the disk is full (${bytes(disk.freeBytes)} free)`,
              'free some space or enlarge the disk, and the node resumes by itself',
            ),
          ]
        : [
            finding(
              'storage-failed',
              'storage failed; excluded from quorums until repaired',
              'its log has the error; repair or replace the disk',
            ),
          ];
    case 'joining': {
      const waiting = waitingLine(status.waitingFor);
      const advice =
        waiting === undefined ? 'see the log for their replies' : 'start those nodes, or correct --join';
      return [
        finding('joining', `not in a cluster yet; ${waiting ?? 'contacting the --join addresses'}`, advice),
      ];
    }
    case 'disowned':
      return [
        finding(
          'not-a-member',
          'a node with another data directory has taken over this name',
          'stop this node',
        ),
      ];
    case 'removed':
      return [finding('not-a-member', 'removed from the cluster', 'point its clients at other nodes')];
    case 'syncing':
      return [syncFinding(status)];
    default:
      return [];
  }
}

function syncFinding({ members = [], sync, effectiveReplicas }: ReportedStatus): Finding {
  const isResync = members.some(({ state, absence }) => state === 'self' && absence !== undefined);
  const problem = `${isResync ? 'resyncing; voting only on the slots that are done' : 'recovering lost data; excluded from quorums until done'}: ${recoveryLine(sync)}`;
  const absent = members
    .filter(({ state, share }) => state === 'faulty' && share !== 0)
    .map(({ name }) => text(name));
  const replicas = numberOf(effectiveReplicas);
  // Its peers do not know on which slots it votes, so only this node can tell that they lack a quorum.
  if (absent.length > 0 && replicas > 0 && replicas - 1 - absent.length < majority(replicas))
    return finding('recovery-blocked', problem, `bring back ${absent.join(', ')}`);
  return finding(isResync ? 'resyncing' : 'recovering', problem, WAIT);
}

const WAIT = 'stop no other node until "kvcli health" passes';

function processFindings(status: ReportedStatus): Finding[] {
  const { crashes, freeze, move } = status;
  const findings: Finding[] = [];
  if (numberOf(crashes?.count) >= CRASHES_MIN && numberOf(status.uptimeMs) < STABLE_MS)
    findings.push({
      ...finding(
        'crash-loop',
        `crashed ${formatCount(numberOf(crashes?.count))} times in the last ${duration(crashes?.sinceMs)}`,
        'read its log before each start, and the system log for kills by the kernel or a probe; "kvcli events" has the times',
      ),
      forMs: crashes?.sinceMs,
    });
  if (freeze !== undefined)
    findings.push(
      finding(
        'frozen',
        `did not run for ${duration(freeze.forMs)}, until ${duration(freeze.agoMs)} ago`,
        'the network is not at fault, so look for a paused process or machine, swapping or a CPU limit',
      ),
    );
  if (isRunningSlowly(status))
    findings.push(
      finding(
        'running-slowly',
        'running slowly, so it takes longer to detect failures',
        'check its CPU, swapping and network',
      ),
    );
  const nonVoting = numberOf(move?.slotsNonVoting);
  if (nonVoting > 0)
    findings.push(
      finding('taking-over', `taking over ${plural(nonVoting, 'slot')}; not voting on them yet`, WAIT),
    );
  return findings;
}

/** Broken links raise the score too. While they are broken, and just afterwards, it says nothing about the node's speed. */
function isRunningSlowly({ health, members = [] }: ReportedStatus): boolean {
  const peers = members.filter(({ state }) => state !== 'self');
  const isCutOff = peers.length > 0 && peers.every(({ state }) => state === 'faulty');
  const isReconnecting = peers.some(
    ({ state, sinceMs }) => state !== 'faulty' && isNumber(sinceMs) && sinceMs < RECONNECTING_MS,
  );
  return numberOf(health) >= HEALTH_WARNING && !isCutOff && !isReconnecting;
}

/** Every release reports the problem and the advice as one line. */
function clockFindings({ problem: line }: ReportedPart<'clock'> = {}): Finding[] {
  if (!line) return [];
  const [problem, advice = 'correct the system time'] = line.split(': ');
  return [finding('clock-wrong', problem!, advice)];
}

function doubtFindings(doubt: ReportedPart<'doubt'> | undefined): Finding[] {
  if (doubt === undefined) return [];
  const { slots = [], waitsFor = [], hasOtherReplicas } = doubt;
  const unnamed = numberOf(doubt.slotCount) - slots.length;
  const isOne = slots.length === 1 && unnamed <= 0;
  const named = `${isOne ? 'slot' : 'slots'} ${slots.join(', ')}${unnamed > 0 ? ` and ${formatCount(unnamed)} more` : ''}`;
  const problem = `unreadable records in ${named}`;
  const release = `give them up with "kvcli repair --all${isOne ? ` --slot ${slots[0]}` : ''} --accept-loss"`;
  if (hasOtherReplicas === false)
    return [
      finding(
        'records-lost',
        `${problem}; no other replica has them`,
        `write those keys again, or ${release}`,
      ),
    ];
  if (waitsFor.length > 0)
    return [
      finding(
        'records-lost',
        `${problem}; the repair waits for ${waitsFor.map(text).join(' and ')}`,
        `if that cannot end, ${release}`,
      ),
    ];
  return [
    finding(
      'records-unreadable',
      `${problem}; repairing them from the other replicas`,
      `if this lasts for minutes, ${release}`,
    ),
  ];
}

function corruptionFindings({ corruptRecords, corruption }: ReportedPart<'storage'> = {}): Finding[] {
  const pending = numberOf(corruption?.pending);
  if (numberOf(corruptRecords) === 0 || (pending === 0 && numberOf(corruption?.sinceMs) > CORRUPT_SHOWN_MS))
    return [];
  const progress =
    pending > 0
      ? `; ${formatCount(pending)} not repaired yet`
      : numberOf(corruption?.repaired) >= numberOf(corruptRecords)
        ? ', and repaired'
        : '';
  return [
    finding(
      'records-corrupt',
      `${plural(numberOf(corruptRecords), 'corrupt record')} found on disk${progress}`,
      'the node repairs them from the other replicas; check the system log, and replace the disk if this recurs',
    ),
  ];
}

function minorityFindings({ file, discarded }: ReportedPart<'minorityWrites'> = {}): Finding[] {
  if (file !== undefined)
    return [
      finding(
        'writes-set-aside',
        `writes with W below a majority were set aside in ${text(file)}`,
        'after the resync, review the file, load it with "kvcli import", and delete it',
      ),
    ];
  if (numberOf(discarded) === 0) return [];
  return [
    finding(
      'writes-set-aside',
      `a resync discarded ${plural(numberOf(discarded), 'write')} with W below a majority, because this node has no data directory`,
      'write those keys again',
    ),
  ];
}

/** On a full disk, writes also wait for merges. */
function slowDiskFindings({ storage, disk }: ReportedStatus): Finding[] {
  const times = Object.entries({ writes: storage?.slowWriteMs, syncs: storage?.slowSyncMs })
    .filter(([, ms]) => numberOf(ms) > 0)
    .map(([what, ms]) => `${what} take ${duration(ms)}`);
  if (times.length === 0 || disk?.state === 'full') return [];
  return [
    finding(
      'slow-disk',
      `slow disk (${times.join(', ')})`,
      'check the device, its I/O limits and other processes that use it',
    ),
  ];
}

/** A peer that this node cannot reach explains the failure. */
function repairFindings({ antiEntropy, members = [] }: ReportedStatus): Finding[] {
  const { peer, problem } = antiEntropy?.lastRound ?? {};
  const view = members.find(({ name }) => name === peer);
  if (!problem || (view !== undefined && brokenLinkReason(view) !== undefined)) return [];
  return [
    finding(
      'repair-failing',
      `last anti-entropy exchange with ${text(peer)}: ${problem}`,
      'if this lasts, read the logs of both nodes',
    ),
  ];
}
