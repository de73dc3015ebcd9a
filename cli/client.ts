/**
 * The subset of the client library that kvcli uses. `connect` in `src/client/index.ts` returns one; tests use a fake.
 */

import type { RunningBackup } from '../src/client/backup.js';
import type {
  ChangePlan,
  ClusterChange,
  ImaginedJoin,
  WatchEvent,
  WatchOptions,
} from '../src/client/index.js';
import type { StoreLimits } from '../src/client/requests/store-limits.js';
import type { Collection, ValueType } from '../src/collections/collection.js';
import type { Version } from '../src/version/version.js';
import type { Body } from '../src/wire/body.js';
import type { Access } from './access.js';

export type { BackupCut, BackupPage, RunningBackup } from '../src/client/backup.js';
export type { ChangePlan, ClusterChange, ImaginedJoin, WatchEvent } from '../src/client/index.js';

export interface RequestOptions {
  readonly r?: number;
  readonly w?: number;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface SetOptions extends RequestOptions {
  readonly ttlMs?: number;
  /** Unix time in milliseconds. */
  readonly expiresAtMs?: number;
}

export interface ScanOptions extends RequestOptions {
  readonly prefix?: Uint8Array;
  /** Covers every database instead of the client's. */
  readonly allDatabases?: boolean;
  readonly values?: boolean;
  /** Without it, a scan with values fails at a collection. */
  readonly anyType?: boolean;
  readonly pageSize?: number;
  /** Decides whether a page that failed is requested again. */
  readonly retryPage?: (error: unknown, attempts: number) => Promise<boolean>;
}

export interface Entry {
  readonly value: Uint8Array;
  readonly version: Version;
  readonly expiresAtMs: number | null;
}

/** A string has a `value`, and any other type a `collection`. */
export interface TypedValue {
  readonly type: ValueType;
  readonly value?: Uint8Array;
  readonly collection?: Collection;
}

export interface AnyEntry extends TypedValue, Omit<Entry, 'value'> {}

export interface ScanEntry extends TypedValue {
  /** Default: 0. */
  readonly db?: number;
  readonly key: Uint8Array;
  readonly expiresAtMs: number | null;
}

export interface RingMember {
  readonly name: string;
  readonly address: string;
  readonly weight: number;
  readonly zone: string;
  /** The member's weight and zone in the target configuration, while they differ from the current ones. */
  readonly goal?: { readonly weight: number; readonly zone: string };
  /** Set while the member is leaving (`alive`) or being force-removed (`dead`). */
  readonly leaving?: 'alive' | 'dead';
}

export interface RingInfo {
  readonly clusterId: string;
  readonly epoch: number;
  readonly replicas: number;
  /** The target N, while a change of it is pending. */
  readonly replicasGoal?: number;
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly members: readonly RingMember[];
  /** Names of the members that the responding node can reach, itself included. */
  readonly live: readonly string[];
  /** Name of the responding node. */
  readonly self: string;
}

export interface KeyOwners {
  readonly slot: number;
  readonly hash: unknown;
  readonly owners: readonly { readonly name: string; readonly address: string; readonly live: boolean }[];
}

/** The result of a repair; see `RepairView` in the client library. */
export interface RepairSummary {
  readonly slots: number;
  readonly peers: readonly string[];
  readonly missing: readonly string[];
  readonly slotsDiffering: number;
  readonly slotsFailed: number;
  readonly keysFetched: number;
  readonly keysSent: number;
  readonly bytesMoved: number;
  readonly tookMs: number;
  readonly problems: readonly string[];
}

export interface CliClient {
  getEntry(key: Uint8Array, options?: RequestOptions): Promise<Entry | null>;
  getAny(key: Uint8Array, options?: RequestOptions): Promise<AnyEntry | null>;
  type(key: Uint8Array, options?: RequestOptions): Promise<ValueType | null>;
  /** Replaces the value atomically. Returns the new version, or null if the condition is not met. */
  setCollection(
    key: Uint8Array,
    collection: Collection,
    options?: SetOptions & { readonly if?: 'absent' | 'present' | Version },
  ): Promise<Version | null>;
  /** Remaining TTL in milliseconds: null if the key is missing, `Infinity` if it does not expire. */
  ttl(key: Uint8Array, options?: RequestOptions): Promise<number | null>;
  set(key: Uint8Array, value: Uint8Array, options?: SetOptions): Promise<unknown>;
  /** Returns whether the key existed. */
  delete(key: Uint8Array, options?: RequestOptions): Promise<boolean>;
  exists(key: Uint8Array, options?: RequestOptions): Promise<boolean>;
  /** Returns the new value. */
  increment(key: Uint8Array, by: bigint, options?: RequestOptions): Promise<bigint>;
  /** Returns the new length in bytes. */
  append(key: Uint8Array, value: Uint8Array, options?: RequestOptions): Promise<number>;
  /** Returns the new version, or null on a version mismatch. A null `version` requires the key to be missing. */
  compareAndSet(
    key: Uint8Array,
    version: Version | null,
    value: Uint8Array,
    options?: SetOptions,
  ): Promise<Version | null>;
  /** Returns whether the version matched and the key was deleted. */
  compareAndDelete(key: Uint8Array, version: Version, options?: RequestOptions): Promise<boolean>;
  /** Returns the deleted value, or null if the key was missing. */
  getAndDeleteBuffer(key: Uint8Array, options?: RequestOptions): Promise<Uint8Array | null>;
  /** Returns whether the key existed. */
  expire(key: Uint8Array, options: SetOptions): Promise<boolean>;
  /** Returns whether the key had a TTL. */
  persist(key: Uint8Array, options?: RequestOptions): Promise<boolean>;
  scan(options?: ScanOptions): AsyncIterable<ScanEntry>;
  watch(target: Uint8Array | { prefix: Uint8Array }, options?: WatchOptions): AsyncIterable<WatchEvent>;
  ring(): RingInfo | Promise<RingInfo>;
  /** The status of the node with this name or address; by default, of any node. Pass it to `readStatus`. */
  status(node?: string, options?: RequestOptions): Promise<unknown>;
  /** Runs anti-entropy between a node and its peers now. Has no timeout. */
  repair(node: string, options?: { slot?: number; signal?: AbortSignal }): Promise<RepairSummary>;
  /** Sets the node's log level if `level` is given, and returns the current level. */
  logLevel(node: string, options?: RequestOptions & { level?: string }): Promise<string>;
  /** Requests a cluster change. Resolves with the epoch in which it was committed. */
  changeCluster(change: ClusterChange, options?: RequestOptions): Promise<number>;
  /** Computes the data that a change would move, without making the change. */
  planChange(change: ClusterChange | ImaginedJoin, options?: RequestOptions): Promise<ChangePlan>;
  /** Sends one step of a restore to a replica of `near`, or to any node. */
  restoreStep(body: Body, options: { near?: Uint8Array | undefined; signal?: AbortSignal }): Promise<Body>;
  storeLimits(): Promise<StoreLimits>;
  /** Makes one attempt to begin a backup. */
  beginBackup(): Promise<RunningBackup>;
  owners(key: Uint8Array): KeyOwners | Promise<KeyOwners>;
  close(): unknown;
}

/** Connects to the first of `addresses` that responds. */
export type Connect = (
  addresses: string[],
  options: Access & { timeoutMs?: number; connectTimeoutMs?: number; allowJoining?: boolean; db?: number },
) => Promise<CliClient>;
