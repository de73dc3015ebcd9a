/**
 * Renders `kvcli status`. The output is short for a healthy cluster, gains a line per problem, and shows everything
 * with `--verbose`.
 */

import type { Condition } from '../../src/base/condition.ts';
import { formatDuration } from '../../src/base/duration.ts';
import type { ReportedMember, ReportedPart, ReportedStatus } from '../../src/base/node-status.ts';
import { formatCount, formatShare, plural } from '../../src/base/quantity.ts';
import { describePendingChange } from '../../src/membership/changes/move-progress.ts';
import { cacheLines, evictionLine, isEvicting } from '../../src/monitoring/eviction-status.ts';
import { conditionOf, reportedCondition } from '../../src/monitoring/member-condition.ts';
import type { MemberCondition } from '../../src/monitoring/member-words.ts';
import { keysUse, memoryUse } from '../../src/monitoring/memory-status.ts';
import { movesLine, repairLine } from '../../src/monitoring/progress-text.ts';
import {
  byName,
  bytes,
  count,
  duration,
  isNumber,
  lastMomentOf,
  type NodeReport,
  numberOf,
  releaseOf,
  text,
  UNKNOWN,
} from '../../src/monitoring/status-fields.ts';
import type { Colour } from './colour.ts';
import { conditionLines } from './conditions-view.ts';
import { clockCell, shareCell } from './members-view.ts';
import { movesOf } from './moves-view.ts';
import { sinceCell, stateCell } from './state-cell.ts';
import { renderFacts, renderTable, type TableStyle } from './table.ts';

export interface StatusView {
  readonly status: ReportedStatus;
  /** The statuses of the other members. */
  readonly others: readonly NodeReport[];
  readonly conditions: readonly Condition[];
  /** Unix time in milliseconds. */
  readonly nowMs: number;
  readonly verbose: boolean;
}

/** Renders one node's status: conditions, facts, and the member table. */
export function renderStatus(view: StatusView, { colour, width }: TableStyle): string {
  const { status, others, verbose } = view;
  const queried = { name: text(status.name), address: text(status.address), status };
  const reports = [queried, ...others];
  const conditions = conditionLines(view.conditions, colour).map((line) => `${line}\n`);
  const title = `${colour.bold(queried.name)} at ${queried.address} is ${stateCell(reportedCondition(queried, reports), colour)}\n`;
  const members = status.members ?? [];
  const style = verbose || width === undefined ? { colour } : { colour, width };
  const table = members.length === 0 ? '' : `\n${memberTable(members, reports, style)}`;
  return `${title}${conditions.join('')}${renderFacts(factsOf(view), colour)}${table}`;
}

/** Renders `status --all`: one line of counters per node. */
export function renderStatusTable(nodes: readonly NodeReport[], style: TableStyle): string {
  const { colour } = style;
  const columns = [
    { title: 'NAME' },
    { title: 'ADDRESS', dropOrder: 1 },
    { title: 'STATE' },
    { title: 'UP', align: 'right' },
    { title: 'READS', align: 'right' },
    { title: 'WRITES', align: 'right' },
    { title: 'REPAIRS', align: 'right', dropOrder: 3 },
    { title: 'FAILURES', align: 'right' },
    { title: 'CLIENTS', align: 'right', dropOrder: 2 },
    { title: 'MEMORY', align: 'right' },
    { title: 'VERSION' },
  ] as const;
  const rows = byName(nodes).map((report) => {
    const { name, address, status } = report;
    const condition = reportedCondition(report, nodes);
    if (status === undefined) return [name, address, stateCell(condition, colour), ...Array(8).fill(UNKNOWN)];
    const requests = status.clientRequests ?? {};
    return [
      name,
      address,
      activeStateCell(condition, status, colour),
      duration(status.uptimeMs),
      count(requests.reads),
      count(requests.writes),
      count(status.requests?.readRepairs),
      count(requests.failures),
      count(status.connections?.clients),
      memoryUse(status.memory),
      text(releaseOf(status)),
    ];
  });
  return renderTable(columns, rows, style);
}

/** SINCE, CLOCK and SHARE come from the queried node, HINTS and IN SYNC from each member, and STATE from both. */
function memberTable(
  members: readonly ReportedMember[],
  reports: readonly NodeReport[],
  style: TableStyle,
): string {
  const { colour } = style;
  const columns = [
    { title: 'NAME' },
    { title: 'ADDRESS', dropOrder: 1 },
    { title: 'STATE' },
    { title: 'SINCE', align: 'right' },
    { title: 'CLOCK', align: 'right', dropOrder: 3 },
    { title: 'SHARE', align: 'right', dropOrder: 2 },
    { title: 'HINTS', align: 'right' },
    { title: 'IN SYNC', align: 'right' },
    { title: 'BECOMES', isOptional: true },
  ] as const;
  const rows = byName(members).map((member) => {
    const condition = conditionOf(member, reports);
    const status = reports.find(({ name }) => name === member.name)?.status ?? {};
    return [
      text(member.name),
      text(member.address),
      activeStateCell(condition, status, colour),
      sinceCell(condition, member),
      clockCell(member),
      shareCell(member),
      count(status.hints?.hints),
      inSyncCell(status),
      describePendingChange(member),
    ];
  });
  return renderTable(columns, rows, style);
}

function activeStateCell(member: MemberCondition, status: ReportedStatus, colour: Colour): string {
  return `${stateCell(member, colour)}${isEvicting(status) ? ', evicting' : ''}`;
}

/** The fraction of a node's slots that it knows to be in sync with its peers. */
function inSyncCell(status: ReportedStatus): string {
  const { replicated, inSync } = status.antiEntropy?.slots ?? {};
  if (!isNumber(replicated) || !isNumber(inSync) || replicated === 0) return UNKNOWN;
  const synced = Math.min(inSync, replicated - numberOf(status.sync?.slotsLeft));
  // Round down, so that 100 % means every slot.
  return formatShare(Math.floor((Math.max(0, synced) / replicated) * 1000) / 1000);
}

const BLOCKER_REASONS: ReadonlyMap<unknown, string> = new Map([
  ['older-version', 'older version'],
  ['held', '--hold-feature-level'],
  ['unreachable', 'down'],
]);

type Fact = readonly [name: string, fact: string];

function factsOf(view: StatusView): Fact[] {
  const { status, verbose } = view;
  if (status.state === 'joining' && !verbose) return [upFact(status)];
  const quorums = `${quorum(status.readQuorum)} to read, ${quorum(status.writeQuorum)} to write`;
  const members = plural((status.members ?? []).length, 'member');
  return [
    ['cluster', `${text(status.clusterId)}, epoch ${text(status.epoch)}, ${members}`],
    ['replicas', `${count(status.effectiveReplicas ?? status.replicas)}; ${quorums}`],
    ...levelFacts(status.featureLevel),
    upFact(status),
    ...tlsFacts(status.tls),
    ...backupFacts(view),
    ...repairFacts(view),
    ...(verbose ? loadFacts(status) : []),
    ...memoryFacts(status.memory ?? {}, verbose),
    ...evictionFacts(status),
  ];
}

function backupFacts({ status, others, nowMs }: StatusView): Fact[] {
  const atMs = lastMomentOf([{ name: '', address: '', status }, ...others]);
  if (atMs === undefined) return [];
  const age = formatDuration(Math.max(0, nowMs - atMs));
  return [['backup', `last recoverable moment ${age} ago, at ${new Date(atMs).toISOString()}`]];
}

function evictionFacts(status: ReportedStatus): Fact[] {
  const line = evictionLine(status);
  return line === undefined
    ? []
    : [...cacheLines(status).map((each): Fact => ['cache', each]), ['eviction', line]];
}

function memoryFacts(memory: ReportedPart<'memory'>, verbose: boolean): Fact[] {
  if (numberOf(memory.limitBytes) === 0) return verbose ? [['memory', memoryUse(memory)]] : [];
  const facts: Fact[] = [
    ['memory', `${memoryUse(memory)}, with a read cache of up to ${bytes(memory.cacheLimitBytes)}`],
  ];
  const keys = keysUse(memory);
  return keys === undefined ? facts : [['capacity', keys], ...facts];
}

function levelFacts({ current, supported, heldBackBy }: ReportedPart<'featureLevel'> = {}): Fact[] {
  if (!isNumber(current)) return [];
  const blockers = byName(heldBackBy ?? []).map(
    ({ name, reason }) => `${text(name)} (${BLOCKER_REASONS.get(reason) ?? text(reason)})`,
  );
  const blocked = blockers.length === 0 ? '' : `; held back by ${blockers.join(', ')}`;
  return [['features', `level ${current} of ${text(supported)}${blocked}`]];
}

function upFact(status: ReportedStatus): Fact {
  return ['up', `${duration(status.uptimeMs)}, version ${text(status.software)}`];
}

/** Facts about rebalancing, anti-entropy, hints and tombstones. Idle ones appear only with `verbose`. */
function repairFacts({ status, others, nowMs, verbose }: StatusView): Fact[] {
  const facts: Fact[] = [];
  const moves = movesOf([{ name: '', address: '', status }, ...others]);
  if (moves !== undefined) facts.push(['moves', movesLine(moves)]);
  const { slots, lastRound, repair } = status.antiEntropy ?? {};
  // During recovery the Merkle tree comparison is meaningless. Recovery progress appears among the conditions.
  if (slots !== undefined && status.sync === undefined)
    facts.push(['slots', slotsLine(slots, status.members ?? [])]);
  const round = lastRound ?? {};
  if (round.peer !== undefined) facts.push(['compared', roundLine(round, nowMs)]);
  else if (verbose) facts.push(['compared', 'with no peer yet']);
  if (repair !== undefined && repair !== null) facts.push(['repair', repairLine(repair)]);
  const hints = hintsLine(status.hints);
  if (hints !== '' || verbose) facts.push(['hints', hints === '' ? 'none' : hints]);
  const tombstones = status.tombstones ?? {};
  if (verbose || text(tombstones.waitsFor) !== UNKNOWN)
    facts.push(['tombstones', tombstonesLine(tombstones)]);
  if (verbose) facts.push(['probes', probesLine(status)]);
  return facts;
}

/** A node that runs slowly extends its probe timeouts, so that it does not suspect healthy members. */
function probesLine({ health }: ReportedStatus): string {
  if (!isNumber(health)) return UNKNOWN;
  return health > 1
    ? `${health} times the normal timeout, because this node has been slow`
    : 'normal timeout';
}

function slotsLine(
  slots: NonNullable<ReportedPart<'antiEntropy'>['slots']>,
  members: readonly ReportedMember[],
): string {
  const { replicated, inSync, divergent, unbuilt } = slots;
  const kept = `${count(replicated)} on this node`;
  const areAllAlive = members.every(({ state }) => state === 'alive' || state === 'self');
  if (!areAllAlive && !members.some(({ state }) => state === 'alive'))
    return `${kept}; no other replica is live`;
  if (inSync === replicated) return `${kept}, all in sync${areAllAlive ? '' : ' with live replicas'}`;
  const parts = [`${kept}: ${count(inSync)} in sync`];
  if (numberOf(divergent) > 0) parts.push(`${count(divergent)} divergent`);
  if (numberOf(unbuilt) > 0) parts.push(`${count(unbuilt)} without a Merkle tree yet`);
  return parts.join(', ');
}

function roundLine(round: NonNullable<ReportedPart<'antiEntropy'>['lastRound']>, nowMs: number): string {
  const ago = isNumber(round.at) ? ` ${formatDuration(Math.max(0, nowMs - round.at))} ago` : '';
  const moved = numberOf(round.keysFetched) + numberOf(round.keysSent);
  const result =
    moved === 0
      ? 'no differences'
      : `${plural(moved, 'key')} and ${bytes(round.bytes)} transferred in ${duration(round.tookMs)}`;
  return `with ${text(round.peer)}${ago}, ${plural(numberOf(round.slots), 'slot')}: ${result}`;
}

function hintsLine({ targets = [] }: ReportedPart<'hints'> = {}): string {
  return targets
    .filter(({ hints, unsyncedSlots }) => numberOf(hints) > 0 || numberOf(unsyncedSlots) > 0)
    .map(({ target, hints, draining, unsyncedSlots }) => {
      const overflowed = numberOf(unsyncedSlots);
      const going = draining === true ? ', being delivered' : '';
      const rest =
        overflowed > 0 ? `, ${plural(overflowed, 'slot')} over the limit (left to anti-entropy)` : '';
      return `${formatCount(numberOf(hints))} for ${text(target)}${going}${rest}`;
    })
    .join('; ');
}

function tombstonesLine({ waiting, collected, expired, waitsFor }: ReportedPart<'tombstones'>): string {
  const waits = text(waitsFor) === UNKNOWN ? '' : `, waiting for ${text(waitsFor)}`;
  return `${count(waiting)} kept${waits}; ${count(collected)} collected, ${count(expired)} keys expired`;
}

function loadFacts(status: ReportedStatus): Fact[] {
  const { storage = {}, requests = {}, connections = {}, cpu = {} } = status;
  const { reads, writes, failures } = status.clientRequests ?? {};
  const totals = status.antiEntropy?.totals ?? {};
  return [
    [
      'rounds',
      `${count(totals.rounds)}; ${count(totals.keysFetched)} keys fetched, ${count(totals.keysSent)} sent, ${bytes(totals.bytes)} transferred`,
    ],
    [
      'storage',
      `${text(storage.engine)}, fsync ${text(storage.fsync)}, ${text(storage.state)}, ${count(storage.cacheRecords)} cached records`,
    ],
    ...diskFacts(storage),
    ...buildFacts(storage),
    [
      'requests',
      `${count(reads)} reads, ${count(writes)} writes, ${count(failures)} failures, ${count(requests.inFlight)} in flight`,
    ],
    [
      'repairs',
      `${count(requests.readRepairs)} read repairs, ${count(requests.hedges)} hedged reads, ${count(requests.resends)} resent writes`,
    ],
    ['connections', `${count(connections.clients)} from clients, ${count(connections.peers)} with peers`],
    ['cpu', `${cpuTime(cpu.userUs)} user, ${cpuTime(cpu.systemUs)} system`],
  ];
}

function tlsFacts({ mode, clientAuth, expiresAtMs }: ReportedPart<'tls'> = {}): Fact[] {
  if (!isNumber(expiresAtMs)) return [];
  const clients = clientAuth === true ? ', with client certificates' : '';
  return [['tls', `${text(mode)}${clients}; certificate valid until ${new Date(expiresAtMs).toISOString()}`]];
}

/** Only some storage engines report disk usage. */
function diskFacts(storage: ReportedPart<'storage'>): Fact[] {
  const { diskBytes, liveBytes, entries, indexBytes, merges, isMerging } = storage;
  if (!isNumber(diskBytes) || !isNumber(liveBytes)) return [];
  const live = diskBytes === 0 ? 100 : Math.round((liveBytes / diskBytes) * 100);
  const merging = isMerging === true ? ', one in progress' : '';
  return [
    ['disk', `${bytes(diskBytes)}, ${live} % live; ${count(merges)} merges${merging}`],
    ['index', `${count(entries)} entries in ${bytes(indexBytes)} of memory`],
  ];
}

function buildFacts({ orderedKeys }: ReportedPart<'storage'>): Fact[] {
  const percent = orderedKeys?.percent;
  return isNumber(percent) ? [['listing', `building the ordered index, ${percent} % done`]] : [];
}

function quorum(value: number | undefined): string {
  return value === 0 ? 'a majority' : count(value);
}

function cpuTime(microseconds: number | undefined): string {
  return isNumber(microseconds) ? formatDuration(microseconds / 1000) : UNKNOWN;
}
