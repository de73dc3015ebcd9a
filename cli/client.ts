/**
 * The subset of the client library that kvcli uses. `connect` in `src/client/index.ts` returns one; tests use a fake.
 */

import type { IncrementOutcome, IncrementRequest, RunningBackup } from '../src/client/backup.ts';
import type {
  ChangePlan,
  ClusterChange,
  CountOptions,
  Entry,
  ImaginedJoin,
  KvClient,
  ListOptions,
  Member,
  ReadOptions,
  RenewingLock,
  RenewingLockOptions,
  RepairOptions,
  ScanOptions,
  SetOptions,
  WatchEvent,
  WatchOptions,
  WriteOptions,
} from '../src/client/index.ts';
import type { ReadKey } from '../src/client/requests/many-keys.ts';
import type { StoreLimits } from '../src/client/requests/store-limits.ts';
import type { OwnersView, RepairView, RingView } from '../src/client/requests/views.ts';
import type { Collection, ValueType } from '../src/collections/collection.ts';
import type { Version } from '../src/version/version.ts';
import type { Body } from '../src/wire/body.ts';
import type { Access } from './access.ts';

export type { BackupCut, BackupPage, RunningBackup } from '../src/client/backup.ts';
export type { ChangePlan, ClusterChange, ImaginedJoin, WatchEvent } from '../src/client/index.ts';

export type RequestOptions = ReadOptions & WriteOptions;

/** A string has a `value`, and any other type a `collection`. */
export interface TypedValue {
  readonly type: ValueType;
  readonly value?: Uint8Array;
  readonly collection?: Collection;
  /** The collection is left out, because it exceeds a reply. */
  readonly isTooLarge?: boolean;
}

export interface AnyEntry extends TypedValue, Omit<Entry, 'value'> {}

export interface ScanEntry extends TypedValue {
  /** Default: 0. */
  readonly db?: number;
  readonly key: Uint8Array;
  readonly expiresAtMs: number | null;
}

export type RingMember = Pick<
  Member,
  'name' | 'address' | 'weight' | 'zone' | 'goal' | 'leaving' | 'absence'
>;

export interface RingInfo extends Omit<RingView, 'members'> {
  readonly members: readonly RingMember[];
}

export interface CliClient
  extends Pick<
    KvClient,
    | 'readParts'
    | 'writeParts'
    | 'compareAndExpire'
    | 'setTogether'
    | 'existTogether'
    | 'usesMajorities'
    | 'writeRevocably'
    | 'setBounded'
    | 'revoke'
    | 'pinTo'
    | 'top'
    | 'events'
  > {
  /** The default timeout of an operation. */
  readonly timeoutMs: number;
  getAny(key: Uint8Array, options?: RequestOptions): Promise<AnyEntry | null>;
  /** The entries at one instant; null unless the keys of `earlier` are unchanged then. */
  getTogether(
    keys: readonly Uint8Array[],
    earlier: readonly ReadKey[],
    options: RequestOptions,
  ): Promise<(AnyEntry | null)[] | null>;
  /** An entry without its value. */
  getHeader(key: Uint8Array, options?: RequestOptions): Promise<AnyEntry | null>;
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
  list(options?: ListOptions): AsyncIterable<ScanEntry>;
  count(options?: CountOptions): Promise<number>;
  space: KvClient['space'];
  watch(target: Uint8Array | { prefix: Uint8Array }, options?: WatchOptions): AsyncIterable<WatchEvent>;
  /** Returns null if the lock is still held after `waitMs`. */
  lock(key: Uint8Array, options: RenewingLockOptions): Promise<RenewingLock | null>;
  ring(): RingInfo | Promise<RingInfo>;
  /** The status of the node with this name or address; by default, of any node. Pass it to `readStatus`. */
  status(node?: string, options?: RequestOptions): Promise<unknown>;
  /** Runs anti-entropy between a node and its peers now. Has no timeout. */
  repair(node: string, options?: RepairOptions): Promise<RepairView>;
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
  beginBackup(follower?: string): Promise<RunningBackup>;
  beginIncrement(request: IncrementRequest): Promise<IncrementOutcome>;
  owners(key: Uint8Array): OwnersView | Promise<OwnersView>;
  close(): unknown;
}

/** Connects to the first of `addresses` that responds. */
export type Connect = (
  addresses: string[],
  options: Access & {
    timeoutMs?: number;
    connectTimeoutMs?: number;
    allowJoining?: boolean;
    db?: number;
    zone?: string;
  },
) => Promise<CliClient>;
