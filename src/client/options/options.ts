/**
 * The client's option types and their validation. An invalid option fails with a definite `BAD_REQUEST` before anything
 * is sent.
 */

import type { BytesLike } from '../../base/bytes.ts';
import { definite, type KvError } from '../../base/errors.ts';
import { EXPIRY_MS_MAX, REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { addressProblem, REPLICAS_MAX } from '../../membership/config/cluster-config.ts';
import type { Version } from '../../version/version.ts';
import { showValue } from './shown.ts';
import { isUrlLike } from './url.ts';

/** Options of `connect`. */
export interface ConnectOptions {
  /** The database of all keys: 0 to 15. Default: the path of the URL, or 0. */
  readonly db?: number | undefined;
  /**
   * Timeout of each operation in ms, including queueing and retries: 1 to 10,000. Default: 2000, or 30 round trips between
   * the nodes if that is more.
   */
  readonly timeoutMs?: number | undefined;
  /** Timeout in ms for opening one connection, and for `connect` as a whole: 1 to 10,000. Default: 3000. */
  readonly connectTimeoutMs?: number | undefined;
  /** Maximum number of operations in flight: 1 to 60,000. Default: 1024. Further operations wait in FIFO order. */
  readonly inFlightMax?: number | undefined;
  /**
   * Maximum bytes of keys and values in flight. Default: 64 MiB. A larger operation is sent alone. This bounds the
   * memory used by writes; the results of reads are bounded only by `inFlightMax`.
   */
  readonly inFlightBytesMax?: number | undefined;
  /**
   * Maximum number of retries per operation: 0 to 10. Default: 2. Only safe retries are made: reads, atomic operations,
   * and writes that definitely did not take effect. Transient errors such as `BUSY` are retried until the timeout,
   * regardless of this count. 0 disables all retries.
   */
  readonly retries?: number | undefined;
  /** Prefer the replicas that have this `--zone`. Default: the nearest replicas, if the cluster spans regions. */
  readonly zone?: string | undefined;
  /** Connections per node: 1 to 16. Default: 1, which is enough unless a single TCP stream is the bottleneck. */
  readonly connectionsPerNode?: number | undefined;
  /**
   * Allows connecting to a node that is still joining its cluster. Such a node serves `status` and `logLevel`, and
   * rejects other operations with `NOT_A_MEMBER`. By default, `connect` itself rejects with that code.
   */
  readonly allowJoining?: boolean | undefined;
  /** Adds keys to the messages on the `quoral:` channels of `node:diagnostics_channel`. Default: false. */
  readonly traceKeys?: boolean | undefined;
  /** The user to log in as. Requires `password`. Default: the `default` user. */
  readonly username?: string | undefined;
  /** The user's password. A function is called for each new connection, so the password can change while the client runs. */
  readonly password?: BytesLike | (() => BytesLike | Promise<BytesLike>) | undefined;
  /** Connects with TLS, and verifies each node's certificate and host name. `true` trusts Node's default authorities. */
  readonly tls?: boolean | TlsOptions | undefined;
}

/** The `tls` option of `connect`. Certificates and keys are the contents of PEM files, not paths. */
export interface TlsOptions {
  /** The authorities to trust instead of Node's default ones. */
  readonly ca?: BytesLike | undefined;
  /** The client's certificate chain, for nodes that run with `--tls-client-auth`. Requires `key`. */
  readonly cert?: BytesLike | undefined;
  readonly key?: BytesLike | undefined;
  /** The name that every node's certificate must have. Default: the host in the node's address. */
  readonly servername?: string | undefined;
}

/** Options accepted by every operation. */
export interface OperationOptions {
  /** Timeout of this operation in ms: 1 to 10,000. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Rejects the operation with `ABORTED` when it fires. A write that was already sent may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of reads. */
export interface ReadOptions extends OperationOptions {
  /** Read quorum: 1 to 7 replicas. Default: the cluster's R. Below a majority, the newest value seen is returned. */
  readonly r?: number | undefined;
}

/** Options of writes. */
export interface WriteOptions extends OperationOptions {
  /** Write quorum, the number of replicas that must log the write: 1 to 7. Default: the cluster's W. */
  readonly w?: number | undefined;
}

/** Options of `set`. Specify at most one of `ttlMs` and `expiresAtMs`. With neither, the value does not expire. */
export interface SetOptions extends WriteOptions {
  /** Time to live in ms, at least 1, measured by the coordinator's clock. */
  readonly ttlMs?: number | undefined;
  /** Expiry time in ms since 1970. A time in the past stores a value that has already expired. */
  readonly expiresAtMs?: number | undefined;
}

/**
 * Options of atomic operations that store a value. Specify at most one of `ttlMs`, `expiresAtMs` and `keepExpiry`. With
 * none, the value does not expire, except that `update` keeps the existing expiry.
 */
export interface ReplaceOptions extends OperationOptions {
  /** As in {@link SetOptions}. */
  readonly ttlMs?: number | undefined;
  /** As in {@link SetOptions}. */
  readonly expiresAtMs?: number | undefined;
  /** Keep the expiry of the previous value. */
  readonly keepExpiry?: boolean | undefined;
}

/** Options of `setCollection`. */
export interface SetCollectionOptions extends ReplaceOptions {
  /** Store only if the key is absent, is present, or has this version. Default: always. */
  readonly if?: 'absent' | 'present' | Version | undefined;
}

/** The expiry applies only if the key has none yet, so later increments do not extend it. */
export interface IncrementOptions extends OperationOptions {
  /** The time to live in milliseconds, such as the window of a rate limit. */
  readonly ttlMs?: number | undefined;
  /** The expiry in milliseconds since 1970. */
  readonly expiresAtMs?: number | undefined;
}

/** Options of `expire`. Specify exactly one of `ttlMs` and `expiresAtMs`. */
export interface ExpireOptions extends OperationOptions {
  /** Time to live from now in ms, at least 1, measured by the clock of the node that receives the request. */
  readonly ttlMs?: number | undefined;
  /** Expiry time in ms since 1970. A time in the past deletes the key. */
  readonly expiresAtMs?: number | undefined;
  /**
   * Apply only if the key has no expiry (`NX`), has one (`XX`), or the new expiry is later (`GT`) or earlier (`LT`). A
   * key without an expiry counts as expiring infinitely late.
   */
  readonly if?: 'NX' | 'XX' | 'GT' | 'LT' | undefined;
}

/** Options of `lock`. */
export interface LockOptions extends OperationOptions {
  /** Time in ms until the lock expires, unless it is extended or released. At least 1. */
  readonly ttlMs: number;
  /** How long to wait in ms if the lock is held. Default: 0. */
  readonly waitMs?: number | undefined;
  /** True gives a lock that renews itself; see `RenewingLockOptions`. */
  readonly renew?: false | undefined;
}

/** Options of `transaction`. */
export interface TransactionOptions {
  /** The most times that the callback runs: 1 to 1,000,000. Default: 100. */
  readonly attempts?: number | undefined;
  /** Timeout in ms of the whole transaction, including its callback and all attempts: 1 to 3,600,000. Default: 30,000. */
  readonly timeoutMs?: number | undefined;
  /** Rejects the transaction with `ABORTED` when it fires. A commit that was already sent may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of `set` in a transaction. Specify at most one. With none, the value does not expire. */
export type TransactionSetOptions = Pick<ReplaceOptions, 'ttlMs' | 'expiresAtMs' | 'keepExpiry'>;

/** Options of `logLevel`. */
export interface LogLevelOptions extends OperationOptions {
  /** The level to set: `debug`, `info`, `warn` or `error`. Omit it to read the current level. */
  readonly level?: string | undefined;
}

/** Options of `repair`. The client waits for up to an hour. A signal stops the wait, but not the repair. */
export interface RepairOptions {
  /** Repair only this slot: 0 to 4095. Default: all slots of the node. */
  readonly slot?: number | undefined;
  /** First gives up the records that the node cannot read. Their keys get the newest readable copy, or are deleted. */
  readonly acceptLoss?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Options of `scan`. The timeout applies to each page. */
export interface ScanOptions extends ReadOptions {
  /** Return only keys with this prefix. Default: all keys. */
  readonly prefix?: string | Uint8Array | undefined;
  /** Return the keys of all databases, instead of the client's. Each entry has its `db`. Default: false. */
  readonly allDatabases?: boolean | undefined;
  /** Return values too. Default: false. */
  readonly values?: boolean | undefined;
  /** With `values`, return hashes, sets, sorted sets and lists too. Default: the scan throws `WRONG_TYPE` at the first. */
  readonly anyType?: boolean | undefined;
  /** Entries fetched per request: 1 to 10,000. Default: 256. */
  readonly pageSize?: number | undefined;
  /**
   * Called when a page has failed, with the number of attempts at that page. If it returns true, the scan requests the
   * page again and continues from there. Default: the scan throws the error.
   */
  readonly retryPage?: ((error: KvError, attempts: number) => boolean | Promise<boolean>) | undefined;
}

/** Options of `watch`. */
export interface WatchOptions {
  /** False omits values, so that events only say which keys have changed. Default: true. */
  readonly values?: boolean | undefined;
  /** Ends the watch with `ABORTED` when it fires. */
  readonly signal?: AbortSignal | undefined;
  /** Called once, when the loop has handled the events of the initial state, even if there were none. */
  readonly onSynced?: (() => void) | undefined;
}

/** The argument of `watch` for all keys with a prefix. */
export interface PrefixWatchOptions extends WatchOptions {
  /** An empty prefix matches all keys. */
  readonly prefix: BytesLike;
}

const PAGE_SIZE_DEFAULT = 256;
const PAGE_SIZE_MAX = 10_000;

/** The seed addresses, deduplicated. @throws KvError `BAD_REQUEST` if there are none or one is malformed. */
export function resolveAddresses(addresses: string | readonly string[]): string[] {
  const list = typeof addresses === 'string' ? [addresses] : addresses;
  if (!Array.isArray(list) || list.length === 0) {
    throw definite('BAD_REQUEST', 'connect requires an address such as 127.0.0.1:7400, or an array of them');
  }
  const seeds = list.flatMap(splitAddresses);
  for (const address of seeds) checkAddress(address);
  return [...new Set<string>(seeds)];
}

/** Splits a list at its commas. Text without any address stays whole, for the error to quote. */
function splitAddresses(list: string): string[] {
  const items = String(list)
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
  return items.length > 0 ? items : [list];
}

/** @throws KvError `BAD_REQUEST` when `address` is not `host:port`. */
export function checkAddress(address: string): void {
  if (isUrlLike(String(address))) throw definite('BAD_REQUEST', 'an address must be HOST:PORT, not a URL');
  const problem = addressProblem(String(address));
  if (problem !== undefined) throw definite('BAD_REQUEST', problem);
}

/** Validates a timeout in ms; returns `fallback` if it is undefined. */
export function timeoutOr(
  value: number | undefined,
  fallback: number,
  name = 'timeoutMs',
  max = REQUEST_TIMEOUT_MS_MAX,
): number {
  if (value === undefined) return fallback;
  if (typeof value === 'number' && value >= 1 && value <= max) return value;
  throw outOfRange(name, `1 to ${max}`, value);
}

/** @throws KvError `BAD_REQUEST` if `signal` is not an AbortSignal, for example if it is the AbortController. */
export function signalOf({ signal }: Pick<OperationOptions, 'signal'>): AbortSignal | undefined {
  // Not checked with `instanceof`, because some test runners have their own AbortSignal class.
  if (signal === undefined || typeof signal?.addEventListener === 'function') return signal;
  throw definite('BAD_REQUEST', 'signal must be an AbortSignal, such as controller.signal');
}

/** Validates an optional boolean. */
export function flagOf(value: boolean | undefined, name: string): boolean | undefined {
  if (value === undefined || typeof value === 'boolean') return value;
  throw outOfRange(name, 'true or false', value);
}

/** Validates a zone. As on a node, an empty one means none. */
export function zoneOf(value: string | undefined): string | undefined {
  if (value === undefined || typeof value === 'string') return value || undefined;
  throw outOfRange('zone', 'a string', value);
}

/** The quorum field of a request; 0 selects the cluster's default. */
export function quorumOr(value: number | undefined, name: 'r' | 'w'): number {
  return integerOr(value, 0, 1, REPLICAS_MAX, name);
}

/** The expiry field of a SET: the TTL in ms, or ms since 1970 with `expiresAtMs`; 0 for no expiry. */
export function expiryOf(options: Pick<SetOptions, 'ttlMs' | 'expiresAtMs'>): number {
  if (options.expiresAtMs === undefined) return integerOr(options.ttlMs, 0, 1, EXPIRY_MS_MAX, 'ttlMs');
  if (options.ttlMs === undefined) return integerOr(options.expiresAtMs, 0, 1, EXPIRY_MS_MAX, 'expiresAtMs');
  throw definite('BAD_REQUEST', 'specify ttlMs or expiresAtMs, not both');
}

/** How long to wait for a lock, in ms. */
export function waitOr(value: number | undefined): number {
  return integerOr(value, 0, 0, Number.MAX_SAFE_INTEGER, 'waitMs');
}

/** Entries per page of a scan. */
export function pageSizeOr(value: number | undefined): number {
  return integerOr(value, PAGE_SIZE_DEFAULT, 1, PAGE_SIZE_MAX, 'pageSize');
}

/** Validates an integer from `min` to `max`; returns `fallback` if it is undefined. */
export function integerOr(
  value: number | undefined,
  fallback: number,
  min: number,
  max: number,
  name: string,
): number {
  if (value === undefined) return fallback;
  if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
  throw outOfRange(name, `a whole number from ${min} to ${max}`, value);
}

function outOfRange(name: string, range: string, value: unknown): Error {
  // Without quotes, the text "60" would look like a valid number.
  const shown = typeof value === 'number' ? value : showValue(value);
  return definite('BAD_REQUEST', `${name} must be ${range}, not ${shown}`);
}
