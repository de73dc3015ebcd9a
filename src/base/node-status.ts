/**
 * The fields of the node status, as a template (`template.ts`). They are API: new ones may be added, but existing ones
 * never change. `node/status.ts` collects their values.
 */
import {
  ANTI_ENTROPY_COUNTERS,
  CLIENT_MEMORY_COUNTERS,
  COPY_COUNTERS,
  EVICTION_COUNTERS,
  newCounters,
  REQUEST_COUNTERS,
  WORK_COUNTERS,
} from './counters.ts';
import { conform, nullable, optional, type Reported } from './template.ts';

const NUMBER_OR_NULL = nullable<number>(0);
const RECURRENCE = { count: 0, sinceMs: 0 };

const MEMBER = {
  name: '',
  address: '',
  weight: 0,
  zone: '',
  share: 0,
  state: '',
  incarnation: 0,
  sinceMs: NUMBER_OR_NULL,
  rttMs: NUMBER_OR_NULL,
  clockOffsetMs: NUMBER_OR_NULL,
  ...optional({ goal: { weight: 0, zone: '' }, leaving: '', reachable: false, problem: '' }),
  /** `excused` or `resyncing`, while the member has an absence mark. */
  ...optional({ absence: '' }),
  /** While a member that this node has reached since its start is not live. `isPlanned`: it announced its stop. */
  ...optional({ outage: { forMs: 0, isPlanned: false } }),
  /** How often it has reconnected in the last ten minutes without having announced a stop, and the age of the first time. */
  ...optional({ drops: RECURRENCE }),
};

const MOVE = {
  parts: 0,
  partsMoved: 0,
  waitsFor: '',
  slots: 0,
  slotsComing: 0,
  slotsLeft: 0,
  slotsNonVoting: 0,
  replicasMin: 0,
  slotsLater: 0,
  bytesCopied: 0,
  bytesLeft: NUMBER_OR_NULL,
  bytesPerSecond: 0,
  etaMs: NUMBER_OR_NULL,
  problem: '',
  isPaused: false,
};

/** Absent until the node has joined a cluster. */
const CLUSTER = {
  clusterId: '',
  epoch: 0,
  replicas: 0,
  readQuorum: 0,
  writeQuorum: 0,
  effectiveReplicas: 0,
  underReplicated: false,
  /** This node reaches a read and a write quorum of every slot. */
  hasQuorums: false,
  /** Present while a restore has closed the cluster to clients. */
  ...optional({ isLoading: false }),
  featureLevel: { current: 0, supported: 0, stored: 0, hold: false, heldBackBy: [{ name: '', reason: '' }] },
  acceptors: { names: [''], criticalZones: [''] as readonly string[] },
  /** Null unless the cluster is rebalancing. */
  move: nullable(MOVE),
  members: [MEMBER],
};

const EXCHANGE = { peer: '', slotsDiffering: 0, keysFetched: 0, keysSent: 0, tookMs: 0 };

const STATUS = {
  name: '',
  address: '',
  software: '',
  uptimeMs: 0,
  state: '',
  health: 0,
  /** Present if the node runs with `--bootstrap`. */
  ...optional({ bootstrap: false }),
  /** How long the conditions that this node sees have held. */
  conditionAges: [{ name: '', forMs: 0, ...optional({ member: '' }) }],
  clock: { aheadMs: 0, versionsAheadMs: 0, refused: 0, problem: '' },
  security: {
    peers: '',
    clients: '',
    exposed: false,
    secrets: 0,
    passwords: 0,
    unauthenticatedPeers: [''],
    ...optional({ anonymousClients: 0 }),
  },
  ...optional(CLUSTER),
  storage: {
    engine: '',
    fsync: '',
    state: '',
    /** Why failed storage is not reopened, if its files are the reason. */
    ...optional({ obstacle: { cause: '', remedy: '' } }),
    cacheRecords: 0,
    corruptRecords: 0,
    /** Of those records. `sinceMs` is the time since the last one was found. */
    corruption: { pending: 0, repaired: 0, sinceMs: NUMBER_OR_NULL },
    /** The average time of a write, and of an fsync, while these are persistently slow. Otherwise 0. */
    slowWriteMs: 0,
    slowSyncMs: 0,
    scrub: { passes: 0, percent: NUMBER_OR_NULL, records: 0, damaged: 0, ambiguous: 0 },
    /** `state` is `off` (while the node is no member), `building` or `complete`. `percent` is the progress of a build. */
    orderedKeys: { state: 'off', percent: NUMBER_OR_NULL, builds: 0, memoryBytes: 0 },
    /** The pages of large collections. No garbage is left once `unsweptKeys` and `unlistedSlots` are 0. */
    pages: { written: 0, freed: 0, damaged: 0, cacheBytes: 0, unsweptKeys: 0, unlistedSlots: 0 },
    ...optional({ diskBytes: 0, liveBytes: 0, entries: 0, indexBytes: 0, merges: 0, isMerging: false }),
  },
  hints: {
    loaded: false,
    hints: 0,
    replayed: 0,
    dropped: 0,
    targets: [
      { target: '', hints: 0, memoryBytes: 0, draining: false, replayed: 0, dropped: 0, unsyncedSlots: 0 },
    ],
  },
  antiEntropy: {
    lastRound: nullable({ ...EXCHANGE, at: 0, slots: 0, bytes: 0, problem: nullable<string>('') }),
    totals: newCounters(ANTI_ENTROPY_COUNTERS),
    slots: { replicated: 0, inSync: 0, divergent: 0, unbuilt: 0 },
    trees: { bytes: 0, building: false, slotsBuilt: 0, recordsRead: 0, slotsWaiting: 0 },
    divergentForMs: 0,
    /** Null unless a manual repair is running. */
    repair: nullable({ ...EXCHANGE, slot: NUMBER_OR_NULL, done: 0, comparisons: 0, bytesMoved: 0 }),
  },
  copied: newCounters(COPY_COUNTERS),
  purged: 0,
  tombstones: { waiting: 0, collected: 0, expired: 0, waitsFor: '' },
  /** `state` is `off`, `idle`, `evicting`, `behind` or `paused`. In the last three, `resource` is `memory`, `disk` or `size`. */
  eviction: {
    state: '',
    resource: '',
    /** All patterns of the cache. `sizes` has those with a size. */
    patterns: [''],
    /** The time since this node last evicted a key; null if it has not. The state `evicting` only means that a limit is near. */
    sinceEvictionMs: NUMBER_OR_NULL,
    sizes: [{ pattern: '', usedBytes: 0, limitBytes: 0, isMeasuring: false }],
    /** `working`, `exhausted` if no key is left to evict, or `none` while eviction is off, paused or failing. */
    outlook: '',
    /** The node asks all members to limit the rate of cache writes. */
    slowsWrites: false,
    ...newCounters(EVICTION_COUNTERS),
  },
  /** `lastMomentAtMs` is the latest time to which a continuous backup can restore the cluster. */
  backups: { running: 0, lastTakenAtMs: NUMBER_OR_NULL, lastMomentAtMs: NUMBER_OR_NULL },
  scheduler: { load: 0, workMs: {} as Readonly<Record<string, number>> },
  work: { ...newCounters(WORK_COUNTERS), waiting: 0 },
  requests: { ...newCounters(REQUEST_COUNTERS), inFlight: 0 },
  /** As clients have sent them, whereas `requests` counts the coordinator's operations. */
  clientRequests: { reads: 0, writes: 0, others: 0, failures: 0 },
  connections: { clients: 0, peers: 0 },
  tls: {
    mode: '',
    ...optional({ clientAuth: false, fingerprint: '', plaintextConnections: 0, problem: '' }),
    ...optional({ expiresAtMs: 0, expiresInMs: 0, expiresSoon: false }),
  },
  cpu: { userUs: 0, systemUs: 0 },
  memory: {
    rssBytes: 0,
    usedBytes: 0,
    heapBytes: 0,
    heapLimitBytes: 0,
    isHeapLow: false,
    limitBytes: 0,
    cacheLimitBytes: 0,
    /** Records including tombstones, and pages. The capacity is 0 without a limit, or for a store in memory. */
    keys: 0,
    capacityKeys: 0,
    state: '',
  },
  clientMemory: { usedBytes: 0, limitBytes: 0, ...newCounters(CLIENT_MEMORY_COUNTERS) },
  ...optional({
    /** `files` is present once the number of data files limits the store more than the free space does. `state` then follows from it. */
    disk: {
      freeBytes: 0,
      totalBytes: 0,
      reserveBytes: 0,
      state: '',
      ...optional({ files: { open: 0, max: 0 } }),
    },
    /** This node's crashes in the last ten minutes, and the age of the first. */
    crashes: RECURRENCE,
    /** Present for two minutes after the process did not run for several seconds. */
    freeze: { forMs: 0, agoMs: 0 },
    /** Present while the node forms or joins a cluster. */
    waitingFor: [{ address: '', problem: '' }],
    /** Present while the node recovers lost data, or resyncs after an absence. */
    sync: { slotsLeft: 0, slots: 0, etaMs: NUMBER_OR_NULL, problem: '' },
    /**
     * Present while slots have records that this node cannot read. `slots` lists the first of them, and `waitsFor` their replicas that
     * cannot be compared now.
     */
    doubt: { slotCount: 0, slots: [0], waitsFor: [''], hasOtherReplicas: false },
    /** Writes with W below a majority that resyncs have dropped since startup. `file` is present while the file of saved ones exists. */
    minorityWrites: { saved: 0, discarded: 0, ...optional({ file: '' }) },
    /** Present while tombstones or hints wait for absent `members`. `memoryBytes` is an estimate; `outlook` is a {@link BacklogOutlook}. */
    backlog: {
      members: [''],
      full: [''],
      tombstones: 0,
      hints: 0,
      memoryBytes: 0,
      isLarge: false,
      outlook: '',
    },
    /** One bit per slot; only in the reply to a request for the overview. */
    nonVoting: new Uint8Array(0) as Uint8Array,
  }),
};

/** `excusal` if the absent members can be excused. Otherwise, what keeps the backlog in place. */
export type BacklogOutlook = 'excusal' | 'disabled' | 'no-majority' | 'move' | 'link' | 'room';

/** This node's own status. */
export type NodeStatus = Readonly<typeof STATUS>;
export type MemberStatus = Readonly<typeof MEMBER>;
export type MoveStatus = Readonly<typeof MOVE>;
export type StatusPart<Name extends keyof NodeStatus> = NonNullable<NodeStatus[Name]>;

/** The status of a node of any release. */
export type ReportedStatus = Reported<NodeStatus>;
export type ReportedMember = Reported<MemberStatus>;
export type ReportedPart<Name extends keyof NodeStatus> = Reported<StatusPart<Name>>;

/** Checks a status that has arrived over the network. A malformed field counts as missing. */
export function readStatus(body: unknown): ReportedStatus {
  return conform(STATUS, body) ?? {};
}

/** Part of `sync.problem` while a recovery waits for the repair of a peer's record. */
export const BLOCKED_BY_CORRUPTION = 'is corrupt and must be repaired first';

/** The `problem` of a member that is connected, but cannot serve. */
export const STORAGE_FAILED = 'its storage has failed';
