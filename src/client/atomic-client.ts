/**
 * The client's atomic read-modify-write operations. They work on the same keys as plain reads and writes, and always
 * use a majority of the key's replicas, regardless of R and W.
 */

import type { BytesLike } from '../base/bytes.ts';
import type { Clock } from '../ports/clock.ts';
import type { Random } from '../ports/random.ts';
import type { Version } from '../version/version.ts';
import { untraced } from './diagnostics/traced-methods.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { ExpiryWarning } from './expiry-warning.ts';
import { Election } from './leases/election.ts';
import { Lease } from './leases/lease.ts';
import type { LeasePorts } from './leases/ports.ts';
import { Renewals } from './leases/renewals.ts';
import { acquireRenewingLock, type RenewingLock } from './leases/renewing-lock.ts';
import type { AtMostOneExpiry, OneExpiry } from './options/expiry-types.ts';
import type { LeaseOptions, RenewingLockOptions } from './options/lease-options.ts';
import { checkNames } from './options/option-names.ts';
import {
  type ExpireOptions,
  flagOf,
  type IncrementOptions,
  type LockOptions,
  type OperationOptions,
  type ReadOptions,
  type ReplaceOptions,
  signalOf,
  timeoutOr,
} from './options/options.ts';
import { acquireLock, type Lock, type LockPorts } from './recipes/lock.ts';
import type { NewExpiry, Updated } from './recipes/pending-update.ts';
import { newExpiryOf, onText, requireChange } from './recipes/update-arguments.ts';
import { Updates } from './recipes/updates.ts';
import {
  type AtomicTarget,
  appendRequest,
  type Condition,
  conditionOf,
  expireRequest,
  incrementRequest,
  persistRequest,
  readDone,
  readPrevious,
  readStored,
  removeRequest,
  replaceRequest,
  setLeasedRequest,
  sumLike,
} from './requests/atomic-requests.ts';
import { getRequest, keyBytes } from './requests/operations.ts';
import { type Entry, readEntry, textOf } from './requests/replies.ts';
import { Pauses } from './timing/pauses.ts';
import { showKey } from './transport/errors.ts';
import type { Request } from './transport/request.ts';
import type { Settings } from './transport/settings.ts';
import { WatchClient } from './watch-client.ts';

/** A value and its version, for {@link AtomicClient.compareAndSet}. Both are null if the key is absent. */
export interface Versioned {
  readonly value: string | null;
  readonly version: Version | null;
}

const NONE = {};
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * The atomic operations of a client. Each takes effect at most once, even though the library retries it after a lost
 * reply. After an error that is not `definite` the operation may have taken effect, so calling it again could apply it
 * twice.
 */
export abstract class AtomicClient extends WatchClient {
  readonly #dispatcher: Dispatcher;
  readonly #lockPorts: LockPorts & LeasePorts;
  readonly #updates: Updates;
  readonly #expiryWarning: ExpiryWarning;
  #isClosed = false;

  protected constructor(
    dispatcher: Dispatcher,
    clock: Clock,
    random: Random,
    settings: Settings,
    expiryWarning: ExpiryWarning,
  ) {
    super(clock, random, settings.db);
    this.#expiryWarning = expiryWarning;
    this.#dispatcher = dispatcher;
    const pauses = new Pauses(clock);
    const { order } = dispatcher;
    this.#lockPorts = {
      order,
      client: {
        watch: (key, options) => this.watch(key, options),
        setIfAbsent: (key, value, options) => this.#replace(key, value, options, () => 'absent'),
        updateBuffer: untraced((key, change, options) => this.updateBuffer(key, change, options as object)),
        compareAndDelete: untraced((key, version, options) => this.compareAndDelete(key, version, options)),
      },
      diagnostics: dispatcher.diagnostics,
      clock,
      random,
      pauses,
      closeListeners: new Set(),
      dispatcher,
      renewals: new Renewals({ dispatcher, clock, pauses, random }),
      isClosed: () => this.#isClosed,
      entryOf: (key: BytesLike, options: ReadOptions) => this.#entry(key, options),
      setLeased: (key, value, condition, options) =>
        this.runRequest(() => setLeasedRequest(this.targetOf(key, options), value, condition)),
    };
    this.#updates = new Updates({
      clock,
      random,
      pauses,
      order,
      read: (key, timeoutMs) => order.unordered(() => this.#entry(key, { timeoutMs })),
      store: untraced((key, version, next, timeoutMs) =>
        order.unordered(() => this.#store(key, version, next, timeoutMs)),
      ),
    });
  }

  /** The timeout of an operation that has none of its own: the option of `connect`, or the default for this cluster. */
  get timeoutMs(): number {
    return this.#dispatcher.timeouts.requestMs;
  }

  /**
   * Adds to an integer and resolves with the sum. An absent key counts as 0, and the expiry is kept. Pass a bigint to
   * get a bigint result with the full 64-bit range.
   *
   * An expiry in the options applies only if the key has none, which gives a rate limit its fixed window:
   * `if ((await kv.increment('calls:ada', 1, { ttlMs: 60_000 })) > 100) refuse()`. It fails until all nodes run 0.9.0 or later.
   *
   * @param by 1 by default; negative to subtract.
   * @throws KvError `BAD_REQUEST` if the value is not an integer or the sum overflows 64 bits; the key is unchanged.
   *   `TOO_LARGE` (indeterminate) if the sum was stored but is not a safe JavaScript integer.
   */
  increment<Ms>(
    key: BytesLike,
    by?: number,
    options?: AtMostOneExpiry<IncrementOptions, Ms>,
  ): Promise<number>;
  increment<Ms>(key: BytesLike, by: bigint, options?: AtMostOneExpiry<IncrementOptions, Ms>): Promise<bigint>;
  async increment(
    key: BytesLike,
    by: number | bigint = 1,
    options: IncrementOptions = NONE,
  ): Promise<number | bigint> {
    const sum = await this.runRequest<string>(() => incrementRequest(this.targetOf(key, options), by));
    return sumLike(by, BigInt(sum), key);
  }

  /**
   * Appends text or bytes and resolves with the new length in bytes. An absent key counts as empty, and the expiry is
   * kept.
   */
  append(key: BytesLike, value: BytesLike, options: OperationOptions = NONE): Promise<number> {
    return this.runRequest(() => appendRequest(this.targetOf(key, options), value));
  }

  /** Stores a value if the key is absent. Resolves with the new version, or null if the key exists. */
  setIfAbsent<Ms>(
    key: BytesLike,
    value: BytesLike,
    options: AtMostOneExpiry<ReplaceOptions, Ms> = NONE,
  ): Promise<Version | null> {
    return this.#replace(key, value, options, () => 'absent');
  }

  /** Replaces the value if the key exists. Resolves with the new version, or null if the key is absent. */
  setIfPresent<Ms>(
    key: BytesLike,
    value: BytesLike,
    options: AtMostOneExpiry<ReplaceOptions, Ms> = NONE,
  ): Promise<Version | null> {
    return this.#replace(key, value, options, () => 'present');
  }

  /** Reads the value as text with its version, for {@link compareAndSet}. Use `getEntry` for bytes and the expiry. */
  async getWithVersion(key: BytesLike, options: ReadOptions = NONE): Promise<Versioned> {
    const entry = await this.#entry(key, options);
    if (entry === null) return { value: null, version: null };
    return { value: decoder.decode(entry.value), version: entry.version };
  }

  /**
   * Stores a value if the key still has the given version. Every write changes the version, and a write-back between
   * replicas can too. A null result therefore means "read again"; it does not prove that the value changed.
   *
   * @param version the expected version, or null to require that the key is absent.
   * @returns the new version, or null if nothing was stored.
   */
  compareAndSet<Ms>(
    key: BytesLike,
    version: Version | null,
    value: BytesLike,
    options: AtMostOneExpiry<ReplaceOptions, Ms> = NONE,
  ): Promise<Version | null> {
    return this.#replace(key, value, options, () => conditionOf(version));
  }

  /**
   * Deletes the key if it still has the given version. Resolves with true if it was deleted; see {@link compareAndSet}.
   */
  compareAndDelete(key: BytesLike, version: Version, options: OperationOptions = NONE): Promise<boolean> {
    return this.runRequest(() => removeRequest(this.targetOf(key, options), conditionOf(version), readDone));
  }

  /** Stores a value and resolves with the previous value as text, or null. For bytes, use {@link getAndSetBuffer}. */
  async getAndSet<Ms>(
    key: BytesLike,
    value: BytesLike,
    options: AtMostOneExpiry<ReplaceOptions, Ms> = NONE,
  ): Promise<string | null> {
    return textOf(await this.getAndSetBuffer(key, value, options));
  }

  /** Stores a value and resolves with the previous value as bytes, or null. */
  getAndSetBuffer<Ms>(
    key: BytesLike,
    value: BytesLike,
    options: AtMostOneExpiry<ReplaceOptions, Ms> = NONE,
  ): Promise<Uint8Array | null> {
    return this.runRequest(() =>
      replaceRequest(this.targetOf(key, options), value, 'always', readPrevious, true),
    );
  }

  /** Deletes a key and resolves with its value as text, or null. For bytes, use {@link getAndDeleteBuffer}. */
  async getAndDelete(key: BytesLike, options: OperationOptions = NONE): Promise<string | null> {
    return textOf(await this.getAndDeleteBuffer(key, options));
  }

  /** Deletes a key and resolves with its value as bytes, or null. */
  getAndDeleteBuffer(key: BytesLike, options: OperationOptions = NONE): Promise<Uint8Array | null> {
    return this.runRequest(() => removeRequest(this.targetOf(key, options), 'always', readPrevious, true));
  }

  /**
   * Sets the expiry of a key: `kv.expire('session:7', { ttlMs: 60_000 })`. Resolves with false if the key is absent or
   * the `if` condition is not met.
   */
  expire<Ms = never, Indexed = never>(
    key: BytesLike,
    options: OneExpiry<ExpireOptions, Ms, Indexed>,
  ): Promise<boolean> {
    return this.runRequest(() => expireRequest(this.targetOf(key, options)));
  }

  /** Removes the expiry. Resolves with true if the key had one. */
  persist(key: BytesLike, options: OperationOptions = NONE): Promise<boolean> {
    return this.runRequest(() => persistRequest(this.targetOf(key, options)));
  }

  /**
   * Optimistic read-modify-write: reads the value as text, calls `change`, and stores the result with compare-and-set.
   * On a conflict it retries with backoff until `timeoutMs`, so `change` may run several times and must have no side
   * effects. Concurrent calls for one key on the same client run in order and share one write.
   *
   * `await kv.update('cart:7', (text) => JSON.stringify([...JSON.parse(text ?? '[]'), item]))`
   *
   * @param change receives the value, or null if the key is absent. It returns (or resolves with) the new value, null
   *   to delete the key, or undefined to leave it unchanged.
   * @returns the last result of `change`.
   * @throws any error thrown by `change`. KvError `TIMEOUT` (definite) if every attempt conflicted or `change` took too
   *   long; `BAD_REQUEST` if the value is not valid UTF-8 (use {@link updateBuffer}).
   */
  update<T extends Updated, Ms = unknown>(
    key: BytesLike,
    change: (value: string | null) => T | Promise<T>,
    options: AtMostOneExpiry<ReplaceOptions, Ms> = NONE,
  ): Promise<T> {
    return this.updateBuffer(key, onText(change, key), options);
  }

  /** Like {@link update}, for binary values. */
  async updateBuffer<T extends Updated, Ms = unknown>(
    key: BytesLike,
    change: (value: Uint8Array | null) => T | Promise<T>,
    options: AtMostOneExpiry<ReplaceOptions, Ms> = NONE,
  ): Promise<T> {
    checkNames(options, 'replace');
    requireChange(change);
    const ownKey = keyBytes(key);
    const call = {
      label: showKey(ownKey),
      change,
      expiry: newExpiryOf(options),
      timeoutMs: timeoutOr(options.timeoutMs, this.timeoutMs),
      signal: signalOf(options),
      onConflict: this.#dispatcher.diagnostics?.conflictListener(ownKey),
    };
    return (await this.#updates.run(ownKey, call)) as T;
  }

  /**
   * Acquires a lock that renews itself until it is released, and whose `signal` aborts if it may be lost. Resolves with
   * null if another holder still has it after `waitMs`.
   */
  lock(key: BytesLike, options: RenewingLockOptions): Promise<RenewingLock | null>;
  /**
   * Acquires a lock: a key that expires after `ttlMs` unless it is extended or released. Resolves with null if another
   * holder still has it after `waitMs`. A waiter watches the key, and tries again when the lock is released or expires.
   *
   * A lock prevents duplicate work, but does not by itself guarantee mutual exclusion: a stalled holder can resume
   * after its TTL, and clock skew between nodes can expire the lock early. Where that matters, have the protected
   * resource check the fencing token, {@link Lock.token}.
   *
   * @throws KvError. If the error is not `definite`, the lock may have been acquired; it then expires after `ttlMs`.
   */
  lock(key: BytesLike, options: LockOptions): Promise<Lock | null>;
  async lock(
    key: BytesLike,
    options: LockOptions | RenewingLockOptions,
  ): Promise<Lock | RenewingLock | null> {
    checkNames(options, 'lock');
    flagOf(options.renew, 'renew');
    const ports = this.#lockPorts;
    return options.renew === true
      ? acquireRenewingLock(key, options, ports)
      : acquireLock(key, options, ports);
  }

  /**
   * Creates a lease. The keys that are set through it are renewed until it is closed, and expire within `ttlMs` if this
   * process dies: `await using lease = await kv.lease({ ttlMs: 5000 })`.
   */
  async lease(options: LeaseOptions = NONE): Promise<Lease> {
    return new Lease(options, this.#lockPorts);
  }

  /** Returns a candidate or observer of the election whose key is `name`. @throws KvError `BAD_REQUEST` */
  election(name: BytesLike, options: LeaseOptions = NONE): Election {
    return new Election(name, options, this.#lockPorts);
  }

  /** Aborts the signals of all leases, leaders and self-renewing locks, and leaves their keys to expire. */
  protected stopRenewals(): void {
    this.#isClosed = true;
    for (const listener of this.#lockPorts.closeListeners) listener();
  }

  async #store(
    key: Uint8Array,
    version: Version | null,
    { value, expiry }: { readonly value: Uint8Array | null; readonly expiry: NewExpiry },
    timeoutMs: number,
  ): Promise<boolean> {
    if (value === null) return this.compareAndDelete(key, version!, { timeoutMs });
    const options = expiry === 'keep' ? { timeoutMs, keepExpiry: true } : { timeoutMs, ...expiry };
    return (await this.compareAndSet(key, version, value, options)) !== null;
  }

  #entry(key: BytesLike, options: ReadOptions): Promise<Entry | null> {
    return this.runRequest(() => getRequest(key, options, readEntry, this.timeoutMs));
  }

  #replace(
    key: BytesLike,
    value: BytesLike,
    options: ReplaceOptions,
    condition: () => Condition,
  ): Promise<Version | null> {
    return this.runRequest(() => replaceRequest(this.targetOf(key, options), value, condition(), readStored));
  }

  protected targetOf<O extends OperationOptions>(
    key: BytesLike,
    options: O,
  ): AtomicTarget & { readonly options: O } {
    this.#expiryWarning.check(options);
    return { key, options, timeoutMs: this.timeoutMs };
  }

  /** Builds and runs a request, turning validation errors into rejections. `T` is the result type of its reader. */
  protected async runRequest<T>(make: () => Request): Promise<T> {
    return (await this.#dispatcher.run(make())) as T;
  }
}
