/** Every condition that a cluster can have. Within a severity, this is the order in which they are shown. */
import type { EventKind } from '../../base/cluster-event.ts';
import type { ConditionSeverity } from '../../base/condition.ts';

export interface Kind {
  readonly severity: ConditionSeverity;
  readonly effect: string;
  readonly failsRequests?: true;
  /**
   * The kind of the events that already mark its start and its end. Without one, `condition-watch.ts` logs them. A condition that
   * follows from the `options` cannot change while the node runs.
   */
  readonly event?: EventKind | 'options';
  /** The conditions of the same member that it explains, and that are therefore not shown. */
  readonly explains?: readonly string[];
}

const NO_EFFECT = 'requests are not affected';
const NOT_YET = 'requests are not affected yet';
const ONE_FEWER = 'its keys have one replica fewer, and need a quorum among the others';
const ITS_REQUESTS = 'requests through this node fail';
const ABSENCE = ['member-down', 'member-unresponsive', 'link-broken'];
const ROOM = ['disk-full', 'disk-low', 'eviction-behind', 'eviction-paused', 'backlog'];

const TABLE = {
  'no-quorum': {
    severity: 'critical',
    effect: 'those reads and writes get QUORUM_UNAVAILABLE',
    failsRequests: true,
    event: 'quorum',
  },
  'no-room': {
    severity: 'critical',
    effect: 'writes that add data get NO_SPACE, while reads and deletes succeed',
    failsRequests: true,
    event: 'shortage',
  },
  'certificate-expired': {
    severity: 'critical',
    effect: 'nobody can connect to that node, but open connections and the other nodes still work',
    failsRequests: true,
  },
  'not-a-member': {
    severity: 'critical',
    effect: ITS_REQUESTS,
    failsRequests: true,
    event: 'removal',
    explains: ABSENCE,
  },
  'storage-failed': {
    severity: 'critical',
    effect: 'writes through that node can fail; requests through the others need a quorum without it',
    failsRequests: true,
    event: 'storage',
    explains: [...ABSENCE, ...ROOM, 'slow-disk', 'repair-failing'],
  },
  'crash-loop': {
    severity: 'critical',
    effect: 'each crash ends its connections, and its keys have one replica fewer until it is back',
    explains: ['member-flapping'],
  },
  'disk-full': {
    severity: 'critical',
    effect: 'new data needs a quorum among the other replicas',
    event: 'shortage',
  },
  'memory-full': {
    severity: 'critical',
    effect: 'new keys need a quorum among the other replicas',
    event: 'shortage',
  },
  'records-lost': {
    severity: 'critical',
    effect: 'requests for the damaged keys may fail',
    failsRequests: true,
  },
  'recovery-blocked': {
    severity: 'critical',
    effect: 'requests fail for the keys that it still lacks and shares with those members',
    failsRequests: true,
  },
  joining: {
    severity: 'warning',
    effect: ITS_REQUESTS,
    failsRequests: true,
    event: 'join',
    explains: ABSENCE,
  },
  'link-broken': { severity: 'warning', effect: 'each end needs a quorum without the other', event: 'down' },
  'member-down': { severity: 'warning', effect: ONE_FEWER, event: 'down' },
  'member-unresponsive': { severity: 'warning', effect: 'writes to its keys are slower', event: 'down' },
  'member-flapping': { severity: 'warning', effect: 'its keys have one replica fewer each time' },
  recovering: { severity: 'warning', effect: ONE_FEWER, event: 'recovery' },
  resyncing: { severity: 'warning', effect: ONE_FEWER, event: 'resync' },
  'disk-low': { severity: 'warning', effect: NOT_YET },
  'memory-low': { severity: 'warning', effect: NOT_YET },
  'eviction-behind': {
    severity: 'warning',
    effect: 'writes to the cache are slowed, and may soon be refused',
  },
  'eviction-paused': { severity: 'warning', effect: 'the node may fill up' },
  backlog: { severity: 'warning', effect: 'the node has less room for data' },
  'records-unreadable': { severity: 'warning', effect: 'the other replicas serve the damaged keys' },
  'records-corrupt': { severity: 'warning', effect: 'the other replicas serve a key until it is repaired' },
  'writes-set-aside': { severity: 'warning', effect: 'reads do not return those writes' },
  'slow-disk': { severity: 'warning', effect: 'writes through this node may be slower' },
  frozen: {
    severity: 'warning',
    effect: 'its clients waited or timed out meanwhile',
    event: 'condition',
    explains: ['running-slowly'],
  },
  'running-slowly': { severity: 'warning', effect: 'requests through this node may be slower' },
  'clock-wrong': {
    severity: 'warning',
    effect: 'keys may expire at the wrong time',
    explains: ['clock-offset'],
  },
  'clock-offset': { severity: 'warning', effect: 'keys may expire that much early or late' },
  'certificate-expiring': { severity: 'warning', effect: NOT_YET },
  'certificate-unusable': { severity: 'warning', effect: 'some clients or peers may be unable to connect' },
  'no-authentication': { severity: 'warning', effect: NO_EFFECT, event: 'options' },
  'wildcard-address': { severity: 'warning', effect: NO_EFFECT, event: 'options' },
  'bootstrap-enabled': { severity: 'warning', effect: NOT_YET },
  loading: { severity: 'warning', effect: 'requests for keys get LOADING', failsRequests: true },
  'rebalance-paused': {
    severity: 'warning',
    effect: 'new members get no data, and members that leave or are removed are not replaced',
  },
  'under-replicated': { severity: 'warning', effect: 'keys survive fewer failures' },
  'repair-failing': { severity: 'notice', effect: 'quorum reads are still correct' },
  'taking-over': { severity: 'notice', effect: 'the other replicas serve those slots', event: 'config' },
  'zone-critical': { severity: 'notice', effect: NO_EFFECT },
  'security-optional': { severity: 'notice', effect: NO_EFFECT, event: 'options' },
} as const satisfies Record<string, Kind>;

export type ConditionName = keyof typeof TABLE;
export const KINDS: Readonly<Record<ConditionName, Kind>> = TABLE;
export const CONDITION_NAMES = Object.keys(TABLE) as ConditionName[];

/** A condition as one status shows it. */
export interface Finding {
  readonly name: ConditionName;
  readonly problem: string;
  readonly advice: string;
  /** The member that it is about, or null for the whole cluster. Absent for the node itself. */
  readonly member?: string | null;
  readonly forMs?: number | undefined;
}

export function finding(name: ConditionName, problem: string, advice: string): Finding {
  return { name, problem, advice };
}

export function lineOf({ problem, advice }: Pick<Finding, 'problem' | 'advice'>): string {
  return `${problem}: ${advice}`;
}
