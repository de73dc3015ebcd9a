/**
 * The bodies of `/v1/overview` and `/v1/overview/links`, shared by the node and the web console. This file imports
 * nothing, so that the console can use it.
 */
import type { Condition } from './condition.ts';

/** The cluster's health, members and traffic, as one node sees them. */
export interface Overview {
  /** The name of the node whose view this is. */
  readonly node: string;
  /** Unix time on that node. */
  readonly atMs: number;
  readonly verdict: Verdict;
  /** What is wrong, the worst first, as in `kvcli status`. */
  readonly conditions: readonly Condition[];
  /** The text of each condition. */
  readonly warnings: readonly { readonly text: string }[];
  /** How many more members may fail, whichever they are, before a slot loses its default read or write quorum. */
  readonly tolerates: number;
  /** The slots that lack such a quorum now. */
  readonly slotsUnavailable: number;
  /** The latest time to which a continuous backup can restore the cluster, in ms since 1970. Absent until one has run. */
  readonly lastMomentAtMs?: number;
  /** The body of `/v1/cluster`. */
  readonly cluster: OverviewCluster;
  /** The body of `/v1/cluster/moves`. */
  readonly moves: OverviewMoves;
  /** In natural order of their names. */
  readonly members: readonly OverviewMember[];
  readonly traffic: Traffic;
}

export interface Verdict {
  /**
   * `healthy`: `kvcli health` passes, and there is no warning. `warning`: it passes, with warnings. `degraded`: it fails,
   * but every slot has a quorum. `unavailable`: some slots have none.
   */
  readonly level: 'healthy' | 'warning' | 'degraded' | 'unavailable';
  /** In the words of `kvcli health`, such as `4 of 5 members serving; n3: no answer`. */
  readonly text: string;
}

export interface OverviewCluster {
  readonly clusterId: string;
  readonly epoch: number;
  readonly replicas: number;
  /** 0 for a majority. */
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly replicasGoal?: number;
  /** `moved` and `settling` are bit masks over the 16 parts of 256 consecutive slots. */
  readonly move?: {
    readonly to: { readonly replicas: number; readonly shares: readonly MemberShare[] };
    readonly moved: number;
    readonly settling: number;
  };
  readonly isPaused?: boolean;
  /** In bytes per second. */
  readonly copyRate?: number;
  readonly featureLevel?: number;
  /** In the order in which they joined. */
  readonly members: readonly ClusterMember[];
  readonly live: readonly string[];
  readonly self: string;
}

export interface MemberShare {
  readonly name: string;
  readonly weight: number;
  readonly zone: string;
}

export interface ClusterMember extends MemberShare {
  readonly address: string;
  readonly http?: string;
  readonly goal?: Omit<MemberShare, 'name'>;
  readonly leaving?: 'alive' | 'dead';
  readonly live: boolean;
  /** The slots that the member stores. */
  readonly slots: number;
  /** Present from when tombstones are collected without it until it has resynced. */
  readonly absence?: 'excused' | 'resyncing';
  /** Its fraction of all slot replicas. */
  readonly share: number;
}

export interface MoveProgress {
  /** Parts of the current move. A change that affects several members takes several moves in sequence. */
  readonly parts: number;
  readonly partsMoved: number;
  /** The slot replicas that the current move reassigns, and how many of them their new owners still lack. */
  readonly slots: number;
  readonly slotsLeft: number;
  /** Those of `slotsLeft` that are copied and cut over, and only lack the writes since the copy. */
  readonly slotsCatchingUp?: number;
  /** The slot replicas that later moves will reassign. */
  readonly slotsLater: number;
  /** In the current move. */
  readonly bytesCopied: number;
  /** An estimate for all pending changes; null if not yet known. */
  readonly bytesLeft: number | null;
  readonly bytesPerSecond: number;
  readonly etaMs: number | null;
  /** The condition that blocks the next step; empty if none was reported. */
  readonly waitsFor: string;
  /** Errors that block individual members, one sentence each. */
  readonly problems: readonly string[];
}

export interface OverviewMoves {
  /** Null if no data is moving. */
  readonly moves: MoveProgress | null;
  /** One line per pending change, such as `n2 is leaving`. */
  readonly wishes: readonly string[];
}

/**
 * `down`: the viewing node has no working link to the member. `suspect`: it has, but the failure detector doubts the
 * member. `no answer`: it has, but the request for the status failed. The others are the member's own `state`.
 */
export type MemberState =
  | 'serving'
  | 'syncing'
  | 'joining'
  | 'storage-failed'
  | 'removed'
  | 'disowned'
  | 'suspect'
  | 'no answer'
  | 'down';

/** How long a member has been down. */
export interface Outage {
  readonly forMs: number;
  /** The outage began earlier, at a time that the viewing node does not know. */
  readonly isLowerBound?: boolean;
  /** The member announced its stop. */
  readonly isPlanned?: boolean;
}

/** The optional fields from `version` on are absent if the member did not answer, or if its release lacks them. */
export interface OverviewMember {
  readonly name: string;
  readonly address: string;
  readonly http?: string;
  /** Empty for none. */
  readonly zone: string;
  readonly state: MemberState;
  /** Present while it is down, if the viewing node knows for how long. */
  readonly outage?: Outage;
  /** Present from when tombstones are collected without it until it has resynced. */
  readonly absence?: 'excused' | 'resyncing';
  /** Its fraction of all slot replicas. */
  readonly share: number;
  /** A pending change, such as `is leaving`. */
  readonly change?: string;
  /** Such as `0.5.0`. */
  readonly version?: string;
  readonly uptimeMs?: number;
  /** The size of its data files. */
  readonly dataBytes?: number;
  /** The file system of its data directory. */
  readonly disk?: { readonly freeBytes: number; readonly totalBytes: number; readonly state: SpaceState };
  /** `limitBytes` is 0 without a limit; `usedBytes` is then the resident size. */
  readonly memory?: {
    readonly usedBytes: number;
    readonly limitBytes: number;
    /** Including tombstones and pages. Both are absent if the node states no capacity. */
    readonly keys?: number;
    readonly capacityKeys?: number;
    readonly state: SpaceState;
  };
  /** Present while it evicts keys of the cache. */
  readonly evicting?: true;
  /** The hints that it holds for other members. `targets` lists only members for which it has hints. */
  readonly hints?: {
    readonly hints: number;
    readonly replayed: number;
    readonly targets: readonly {
      readonly target: string;
      readonly hints: number;
      readonly draining: boolean;
    }[];
  };
  /** The anti-entropy state of its slots. */
  readonly slots?: { readonly replicated: number; readonly inSync: number; readonly divergent: number };
  /** Present during a manual repair. `peer` is empty at first. */
  readonly repair?: { readonly peer: string; readonly done: number; readonly comparisons: number };
  /** Present while it recovers lost data, or resyncs after an absence. */
  readonly sync?: {
    readonly slots: number;
    readonly slotsLeft: number;
    readonly etaMs: number | null;
    readonly problem: string;
  };
  /** The requests that it has coordinated since it started. */
  readonly requests?: { readonly reads: number; readonly writes: number; readonly failures: number };
  /** The requests that it coordinated in its last complete step of {@link Traffic.stepMs}. */
  readonly load?: Load;
}

export type SpaceState = 'ok' | 'low' | 'full';

export interface Load {
  readonly requestsPerSecond: number;
  readonly errorsPerSecond: number;
  /** Null without requests. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
}

export type TrafficOperation = 'get' | 'set' | 'delete' | 'atomic';

/** The reads and writes of all members' clients over the last 15 minutes, or since the oldest member started. */
export interface Traffic {
  /** Point `i` of each series covers the step that begins at `startMs + i * stepMs`, in Unix time. */
  readonly startMs: number;
  readonly stepMs: number;
  readonly series: Readonly<Record<TrafficOperation | 'all', TrafficSeries>>;
  /** One point per step, as in the series; null if no member reported its usage. */
  readonly usage?: readonly (UsagePoint | null)[];
}

/** The members' CPU and memory in one step. A CPU use of 1 is one fully used core. */
export interface UsagePoint {
  readonly meanCpu: number;
  /** The member that used the most CPU. */
  readonly busiest: { readonly name: string; readonly cpu: number };
  /** The member closest to its memory limit. If none has a limit, it is the largest one, and `limitBytes` is 0. */
  readonly fullest: { readonly name: string; readonly usedBytes: number; readonly limitBytes: number };
}

export type TrafficSeries = { readonly [Field in keyof Load]: readonly Load[Field][] };

/** What each member measures of its link to each other member. */
export interface OverviewLinks {
  readonly names: readonly string[];
  /** `[i][j]` is measured by `names[i]`. Null on the diagonal, for a link that is down, and if `names[i]` did not answer. */
  readonly rttMs: readonly (readonly (number | null)[])[];
  /** How far the clock of `names[j]` is ahead of that of `names[i]`. */
  readonly clockOffsetMs: readonly (readonly (number | null)[])[];
}
