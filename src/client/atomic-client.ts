/**
 * The operations that change a key by what it holds, as one step. They are of the same keys as plain reads and writes, and a majority
 * of the key's replicas takes part in each, whatever R and W are.
 */
import type { BytesLike } from '../base/bytes.js';
import { definite, KvError } from '../base/errors.js';
import type { Clock } from '../ports/clock.js';
import type { Random } from '../ports/random.js';
import type { Version } from '../version/version.js';
import {
  appendRequest,
  type ChangeTarget,
  type Condition,
  conditionOf,
  expireRequest,
  incrementRequest,
  KEEP_OR_GIVE,
  persistRequest,
  readBefore,
  readDone,
  readStored,
  removeRequest,
  replaceRequest,
} from './changes.js';
import type { Dispatcher } from './dispatcher.js';
import { showKey } from './failures.js';
import { type Lock, takeLock } from './lock.js';
import { getRequest, keyBytes } from './operations.js';
import { checkNames } from './option-names.js';
import {
  type ExpireOptions,
  expiryOf,
  flagOf,
  type LockOptions,
  type OperationOptions,
  type ReadOptions,
  type ReplaceOptions,
  signalOf,
  timeoutOr,
} from './options.js';
import { Pauses } from './pauses.js';
import type { NewExpiry, Updated } from './pending-update.js';
import { type Entry, readEntry } from './replies.js';
import type { Request } from './request.js';
import type { Settings } from './settings.js';
import { Updates } from './updates.js';

/** What a key holds, and the version by which {@link AtomicClient.compareAndSet} recognises it; both null when it is absent. */
export interface Versioned {
  readonly value: string | null;
  readonly version: Version | null;
}

const NONE = {};
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const strictDecoder = new TextDecoder('utf-8', { ignoreBOM: true, fatal: true });

/**
 * The atomic operations of a client. Each takes effect at most once, although the library retries it when a reply is lost. An error that is
 * not `definite` means that it may have happened, so calling it again could apply it twice.
 */
export class AtomicClient {
  readonly #dispatcher: Dispatcher;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #timeoutMs: number;
  readonly #pauses: Pauses;
  readonly #updates: Updates;

  protected constructor(dispatcher: Dispatcher, clock: Clock, random: Random, settings: Settings) {
    this.#dispatcher = dispatcher;
    this.#clock = clock;
    this.#random = random;
    this.#timeoutMs = settings.timeoutMs;
    this.#pauses = new Pauses(clock);
    this.#updates = new Updates({
      clock,
      random,
      pauses: this.#pauses,
      read: (key, timeoutMs) => this.#entry(key, { timeoutMs }),
      store: (key, version, next, timeoutMs) => this.#store(key, version, next, timeoutMs),
    });
  }

  /**
   * Adds to an integer, and resolves with the sum. An absent key is 0; the expiry stays. With a bigint the sum is one, too, and may
   * have 64 bits.
   *
   * @param by 1 by default; negative to subtract.
   * @throws KvError `BAD_REQUEST` when the key holds no integer, or the sum would have more than 64 bits: nothing has changed then.
   *   `TOO_LARGE`, not definite, when the sum is stored, and is no number that JavaScript counts with exactly.
   */
  increment(key: BytesLike, by?: number, options?: OperationOptions): Promise<number>;
  increment(key: BytesLike, by: bigint, options?: OperationOptions): Promise<bigint>;
  async increment(
    key: BytesLike,
    by: number | bigint = 1,
    options: OperationOptions = NONE,
  ): Promise<number | bigint> {
    const sum = await this.#run<string>(() => incrementRequest(this.#target(key, options), by));
    if (typeof by === 'bigint') return BigInt(sum);
    if (Number.isSafeInteger(Number(sum))) return Number(sum);
    const message = `${showKey(keyBytes(key))} is ${sum} now, which is no exact number: add a bigint, as 1n`;
    throw new KvError('TOO_LARGE', message, { definite: false });
  }

  /** Adds text or bytes at the end, and resolves with the length in bytes. An absent key is empty; the expiry stays. */
  append(key: BytesLike, value: BytesLike, options: OperationOptions = NONE): Promise<number> {
    return this.#run(() => appendRequest(this.#target(key, options), value));
  }

  /** Stores a value if the key is absent. Resolves with its version, or with null when there is a value already. */
  setIfAbsent(key: BytesLike, value: BytesLike, options: ReplaceOptions = NONE): Promise<Version | null> {
    return this.#replace(key, value, options, () => 'absent');
  }

  /** Replaces a value if there is one. Resolves with its version, or with null when the key is absent. */
  setIfPresent(key: BytesLike, value: BytesLike, options: ReplaceOptions = NONE): Promise<Version | null> {
    return this.#replace(key, value, options, () => 'present');
  }

  /** The value as text with its version, for {@link compareAndSet}. `getEntry` gives the bytes, and the expiry as well. */
  async getWithVersion(key: BytesLike, options: ReadOptions = NONE): Promise<Versioned> {
    const entry = await this.#entry(key, options);
    if (entry === null) return { value: null, version: null };
    return { value: decoder.decode(entry.value), version: entry.version };
  }

  /**
   * Stores a value if the key still has the version that was read: any write since then gives it another one. A node may do so, too,
   * when it brings replicas in step, so null means "read it again", not "somebody has changed it".
   *
   * @param version null: if the key is absent.
   * @returns the new version, or null when nothing was stored.
   */
  compareAndSet(
    key: BytesLike,
    version: Version | null,
    value: BytesLike,
    options: ReplaceOptions = NONE,
  ): Promise<Version | null> {
    return this.#replace(key, value, options, () => conditionOf(version));
  }

  /** Deletes a key if it still has the version that was read. Resolves with whether it was deleted; see {@link compareAndSet}. */
  compareAndDelete(key: BytesLike, version: Version, options: OperationOptions = NONE): Promise<boolean> {
    return this.#run(() => removeRequest(this.#target(key, options), conditionOf(version), readDone));
  }

  /** Stores a value, and resolves with the one before as text, or null. For bytes see {@link getAndSetBuffer}. */
  async getAndSet(key: BytesLike, value: BytesLike, options: ReplaceOptions = NONE): Promise<string | null> {
    return textOf(await this.getAndSetBuffer(key, value, options));
  }

  /** Stores a value, and resolves with the bytes of the one before, or null. */
  getAndSetBuffer(
    key: BytesLike,
    value: BytesLike,
    options: ReplaceOptions = NONE,
  ): Promise<Uint8Array | null> {
    return this.#run(() => replaceRequest(this.#target(key, options), value, 'always', readBefore, true));
  }

  /** Deletes a key, and resolves with its value as text, or null. For bytes see {@link getAndDeleteBuffer}. */
  async getAndDelete(key: BytesLike, options: OperationOptions = NONE): Promise<string | null> {
    return textOf(await this.getAndDeleteBuffer(key, options));
  }

  /** Deletes a key, and resolves with the bytes of its value, or null. */
  getAndDeleteBuffer(key: BytesLike, options: OperationOptions = NONE): Promise<Uint8Array | null> {
    return this.#run(() => removeRequest(this.#target(key, options), 'always', readBefore, true));
  }

  /**
   * Gives a value another expiry: `kv.expire('session:7', { ttlMs: 60_000 })`. Resolves with whether it did: not when the key is
   * absent, or `if` does not hold.
   */
  expire(key: BytesLike, options: ExpireOptions): Promise<boolean> {
    return this.#run(() => expireRequest(this.#target(key, options)));
  }

  /** Takes the expiry away. Resolves with whether there was one. */
  persist(key: BytesLike, options: OperationOptions = NONE): Promise<boolean> {
    return this.#run(() => persistRequest(this.#target(key, options)));
  }

  /**
   * Changes a value by a function of the text that is there: reads it, and stores what `change` returns unless somebody was faster;
   * then again, after a pause that grows, until `timeoutMs` is over. So `change` may run several times, and must do nothing else. Calls
   * for one key that come while others are under way take place together, one after the other.
   *
   * `await kv.update('cart:7', (text) => JSON.stringify([...JSON.parse(text ?? '[]'), item]))`
   *
   * @param change gets null for an absent key. It returns the new value, null to delete the key, or undefined to leave it as it is,
   *   or a promise of that.
   * @returns what `change` returned last.
   * @throws what `change` throws; KvError `TIMEOUT`, definite, when others were faster each time, or `change` took too long; `BAD_REQUEST` for a value that is
   *   no UTF-8: see {@link updateBuffer}.
   */
  update<T extends Updated>(
    key: BytesLike,
    change: (value: string | null) => T | Promise<T>,
    options: ReplaceOptions = NONE,
  ): Promise<T> {
    return this.updateBuffer(key, (value) => change(strictTextOf(value, key)), options);
  }

  /** As {@link update}, for values that are bytes. */
  async updateBuffer<T extends Updated>(
    key: BytesLike,
    change: (value: Uint8Array | null) => T | Promise<T>,
    options: ReplaceOptions = NONE,
  ): Promise<T> {
    checkNames(options, 'replace');
    const ownKey = keyBytes(key);
    const call = {
      label: showKey(ownKey),
      change,
      expiry: newExpiryOf(options),
      timeoutMs: timeoutOr(options.timeoutMs, this.#timeoutMs),
      signal: signalOf(options),
    };
    return (await this.#updates.run(ownKey, call)) as T;
  }

  /**
   * Takes a lock: a key of its own, which expires after `ttlMs` unless it is extended or released. Resolves with null while somebody
   * else has it, after `waitMs`.
   *
   * It keeps others from doing the same work. It does not by itself keep two from writing the same thing: a holder that stands still
   * goes on after its time, and nodes whose clocks differ end it early. What must never happen is refused by its {@link Lock.token}.
   *
   * @throws KvError not `definite`: it may be taken all the same, and ends by itself then.
   */
  async lock(key: BytesLike, options: LockOptions): Promise<Lock | null> {
    const entryOf = (of: BytesLike, how: OperationOptions) => this.#entry(of, how);
    const [clock, random, pauses] = [this.#clock, this.#random, this.#pauses];
    return takeLock(key, options, { client: this, entryOf, clock, random, pauses });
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
    return this.#run(() => getRequest(key, options, readEntry, this.#timeoutMs));
  }

  #replace(
    key: BytesLike,
    value: BytesLike,
    options: ReplaceOptions,
    condition: () => Condition,
  ): Promise<Version | null> {
    return this.#run(() => replaceRequest(this.#target(key, options), value, condition(), readStored));
  }

  #target<O extends OperationOptions>(key: BytesLike, options: O): ChangeTarget & { readonly options: O } {
    return { key, options, timeoutMs: this.#timeoutMs };
  }

  /** Runs the request that `make` makes of checked arguments. `T` is what its reader returns. */
  async #run<T>(make: () => Request): Promise<T> {
    return (await this.#dispatcher.run(make())) as T;
  }
}

/** `update` keeps the expiry unless it is told another one. */
function newExpiryOf(options: ReplaceOptions): NewExpiry {
  const { ttlMs, expiresAtMs } = options;
  const keepExpiry = flagOf(options.keepExpiry, 'keepExpiry');
  const isGiven = expiryOf(options) !== 0;
  if (isGiven && keepExpiry === true) throw definite('BAD_REQUEST', KEEP_OR_GIVE);
  return (keepExpiry ?? !isGiven) ? 'keep' : { ttlMs, expiresAtMs };
}

function textOf(value: Uint8Array | null): string | null {
  return value === null ? null : decoder.decode(value);
}

/** What is no text would come back changed. */
function strictTextOf(value: Uint8Array | null, key: BytesLike): string | null {
  try {
    return value === null ? null : strictDecoder.decode(value);
  } catch (cause) {
    const message = `the value of ${showKey(keyBytes(key))} is no UTF-8: use updateBuffer`;
    throw new KvError('BAD_REQUEST', message, { definite: true, cause });
  }
}
