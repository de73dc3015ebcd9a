/**
 * The node's interfaces for everything beyond single keys: scans, monitoring and administration. Gateways reach them
 * only through a session.
 */

import type { Histogram } from '../base/histogram.js';
import type { OverviewLinks } from '../base/overview.js';
import type { SlotMap } from '../base/slot-map.js';
import type { OverviewCore } from '../monitoring/overview.js';
import type { RequestMeter } from '../replication/coordinator/request-meter.js';
import type { ScanPage, ScanPageRequest } from '../replication/coordinator/scan-page.js';
import type { Placement, RemotePeer } from '../replication/peer.js';
import type { Slot } from '../ring/slot.js';
import type { Body } from '../wire/body.js';
import type { WatchCounts } from './watch/watcher.js';

export type { ScanPage, ScanPageEntry, ScanPageRequest } from '../replication/coordinator/scan-page.js';
export type { Placement, ReplicaPeer } from '../replication/peer.js';

/** Queries about keys that span the cluster. */
export interface Keyspace {
  /** One page of the cluster's keys. @throws KvError `QUORUM_UNAVAILABLE`. */
  scan(request: ScanPageRequest): Promise<ScanPage>;
  /** The number of keys in a database: exact while nothing is written, otherwise an estimate. */
  countKeys(database: number): Promise<KeyCount>;
  /** {@link countKeys} for all databases at once. */
  countDatabases(): Promise<DatabaseKeyCounts>;
  /** The reply to OWNERS: a key's slot, hash and replicas. */
  owners(key: Uint8Array): Promise<Body>;
  /** A version time below those of new writes, and above the tombstones that are being collected. */
  recentVersionTime(): number;
  /** Makes all new versions exceed this time. Resolves with the members that are down. @throws KvError */
  advanceClocks(time: number): Promise<string[]>;
}

/** Read-only views of the node and the cluster. The asynchronous ones throw KvError `NOT_A_MEMBER` outside a cluster. */
export interface Monitor {
  /** The reply to STATUS. */
  status(): Body;
  /** The status of every member. One that does not answer within a second has only its name, address, `problem` and the state `no answer`. */
  statuses(): Promise<readonly Body[]>;
  /** The reply to a STATUS with the field `overview`: the status, the slots without a vote, and the recent traffic. */
  extendedStatus(request: Body): Body;
  /** Health, members and traffic. Callers within the same second get the same object. */
  overview(): Promise<OverviewCore>;
  /** The round-trip times and clock offsets between the members. */
  links(): Promise<OverviewLinks>;
  /** The reply to RING: the configuration, and which members are live. */
  ring(): Promise<Body>;
  /** Requested changes and their progress, from all members. */
  moves(): Promise<Body>;
  /** The owners of each slot; for this node's slots also their state, keys and tombstones. */
  slots(): readonly Body[];
  /** The compact form of {@link slots}, with the slots that are moving. @throws KvError `NOT_A_MEMBER`. */
  slotMap(): SlotMap;
  placement(): Placement;
  /** The other members. */
  peers(): readonly RemotePeer[];
  /** The current sizes of queues and tables. */
  gauges(): Readonly<Record<string, number>>;
  readonly meters: StoreMeters;
  readonly requests: RequestMeter;
}

/** Changes to the node or the cluster. All may throw KvError. */
export interface Administration {
  /** Repairs one slot, or all. Resolves with the reply to REPAIR when that has ended. */
  repair(slot: unknown): Promise<Body>;
  /** The reply to CHANGE_CLUSTER: the epoch that has the requested change, or its plan. */
  changeCluster(change: Body): Promise<Body>;
  /** The reply to LOG_LEVEL, after setting the level if one is given. */
  logLevel(level: unknown): Promise<Body>;
  /** Begins a graceful shutdown. */
  requestStop(): void;
}

/** Point-in-time backups. Each method resolves with the reply to that step of BACKUP, and may throw KvError. */
export interface BackupService {
  /** @param takesAnyType whether the client can store collections and keys of databases other than 0. */
  begin(takesAnyType: boolean): Promise<Body>;
  /** @param cursor from the previous page; undefined for the first. */
  page(id: string, cursor: Uint8Array | undefined): Promise<Body>;
  /** Keeps a backup alive while its client requests no pages. */
  keep(id: string): Promise<Body>;
  end(id: string, isComplete: boolean): Promise<Body>;
}

export interface StoreMeters {
  /** The time from handing a batch of writes to storage until it is in the log. */
  readonly commits: Histogram;
  /** The same, for batches that required an fsync. */
  readonly syncs: Histogram;
  /** Event-loop lag: how late the node's timer fired, sampled twice a second. */
  readonly lags: Histogram;
  /** Key lookups by the local replica, and the cache misses among them. */
  readonly lookUps: number;
  readonly misses: number;
  /** How often this node has suspected another member, and has refuted a suspicion of itself. */
  readonly suspicions: number;
  readonly refutations: number;
  /** Slots that this node is taking over. */
  readonly slotsComing: number;
  /** For each slot that differs from another replica, how long it has differed. */
  slotLagsMs(): readonly number[];
  /** The estimated number of keys in the cluster; undefined until this node has counted one of its slots. */
  keysEstimate(): number | undefined;
  transactions(): TransactionCounts;
  readonly watches: Readonly<WatchCounts>;
}

/** See `gateway/http/metrics/transaction-metrics.ts`. The names are also fields of INFO. */
export type TransactionCounts = Readonly<
  Record<'commits' | 'aborts' | 'conflicts' | 'resolved' | 'intents' | 'unresolvedIntents', number>
>;

/** By database, ascending. An empty database may be missing. */
export type DatabaseKeyCounts = ReadonlyMap<number, KeyCount>;

export interface KeyCount {
  readonly keys: number;
  /** The keys that have a TTL. */
  readonly expiring: number;
  /** The slots that may hold keys, ascending: those with a key, and those that no replica can count now. */
  readonly slots: readonly Slot[];
}

export interface ReadyCheck {
  readonly name: string;
  /** Undefined if the check passes. */
  readonly problem: string | undefined;
}
