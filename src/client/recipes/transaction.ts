/** One run of a transaction's callback: the reads that its commit must validate, and the writes that it buffers. */

import { type BytesLike, copyBytes, latin1 } from '../../base/bytes.js';
import { definite, type KvError } from '../../base/errors.js';
import { TRANSACTION_KEYS_MAX } from '../../base/limits.js';
import type { Clock } from '../../ports/clock.js';
import type { Version } from '../../version/version.js';
import type { ExpiryWarning } from '../expiry-warning.js';
import { checkNames } from '../options/option-names.js';
import { expiryOf, flagOf, type TransactionSetOptions } from '../options/options.js';
import { CONFLICTING_EXPIRY } from '../requests/atomic-requests.js';
import { keyBytes, valueBytes } from '../requests/operations.js';
import type { Entry } from '../requests/replies.js';
import type { Commit, Step } from '../requests/transaction-requests.js';
import type { AnyEntry } from '../requests/typed-value.js';
import { showKey } from '../transport/errors.js';

/** An {@link Entry} as a transaction sees it. */
export interface TransactionEntry extends Omit<Entry, 'version'> {
  /** Null if this transaction wrote the value: versions are assigned after the commit. */
  readonly version: Version | null;
}

/**
 * The argument of a `transaction` callback. Its reads return what the client's methods of the same names return. Each key
 * is fetched once, so reads are repeatable, and they include the transaction's own writes. Writes are buffered until the
 * callback has returned. After that, every method fails with `BAD_REQUEST`.
 */
export interface Transaction {
  get(key: BytesLike): Promise<string | null>;
  getBuffer(key: BytesLike): Promise<Uint8Array | null>;
  getEntry(key: BytesLike): Promise<TransactionEntry | null>;
  /** Reads the keys in parallel. */
  getMany(keys: Iterable<BytesLike>): Promise<(string | null)[]>;
  getManyBuffers(keys: Iterable<BytesLike>): Promise<(Uint8Array | null)[]>;
  exists(key: BytesLike): Promise<boolean>;
  ttl(key: BytesLike): Promise<number | null>;
  /** Buffers a write, and copies its bytes. @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
  set(key: BytesLike, value: BytesLike, options?: TransactionSetOptions): void;
  /** Buffers a delete. @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
  delete(key: BytesLike): void;
}

export interface AttemptPorts {
  readonly clock: Clock;
  readonly expiryWarning: ExpiryWarning;
  readonly read: (key: Uint8Array) => Promise<AnyEntry | null>;
}

/** The expiry fields of a `set` operation. With none, the value does not expire. */
type Expiry = { readonly ttl?: number; readonly expiry?: number; readonly keepExpiry?: true };

interface TouchedKey {
  readonly key: Uint8Array;
  reading?: Promise<AnyEntry | null>;
  /** The version that was read, or null for an absent key. Undefined until a read has completed. */
  version?: Version | null;
  /** Null deletes the key. */
  written?: { readonly value: Uint8Array; readonly expiry: Expiry } | null;
}

const NONE = {};
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export class TransactionAttempt implements Transaction {
  readonly #ports: AttemptPorts;
  /** By Latin-1 key. */
  readonly #touched = new Map<string, TouchedKey>();
  readonly #readErrors = new Set<unknown>();
  #hasEnded = false;

  constructor(ports: AttemptPorts) {
    this.#ports = ports;
  }

  async get(key: BytesLike): Promise<string | null> {
    const entry = await this.#string(key);
    return entry && decoder.decode(entry.value);
  }

  async getBuffer(key: BytesLike): Promise<Uint8Array | null> {
    const entry = await this.#string(key);
    return entry && copyBytes(entry.value);
  }

  async getEntry(key: BytesLike): Promise<TransactionEntry | null> {
    const entry = await this.#string(key);
    return entry && { ...entry, value: copyBytes(entry.value) };
  }

  async getMany(keys: Iterable<BytesLike>): Promise<(string | null)[]> {
    return Promise.all(this.#touchAll(keys).map((key) => this.get(key)));
  }

  async getManyBuffers(keys: Iterable<BytesLike>): Promise<(Uint8Array | null)[]> {
    return Promise.all(this.#touchAll(keys).map((key) => this.getBuffer(key)));
  }

  async exists(key: BytesLike): Promise<boolean> {
    return (await this.#entry(key)) !== null;
  }

  async ttl(key: BytesLike): Promise<number | null> {
    const entry = await this.#entry(key);
    return entry && Math.max(0, (entry.expiresAtMs ?? Number.POSITIVE_INFINITY) - this.#ports.clock.wallMs());
  }

  set(key: BytesLike, value: BytesLike, options: TransactionSetOptions = NONE): void {
    const touched = this.#touch(key);
    const expiry = expiryIn(options);
    this.#ports.expiryWarning.check(options);
    const earlier = touched.written;
    touched.written = {
      value: copyBytes(valueBytes(value, touched.key)),
      // Only the last write of a key is sent, so it inherits the expiry to keep.
      expiry: expiry.keepExpiry && earlier !== undefined ? (earlier?.expiry ?? NONE) : expiry,
    };
  }

  delete(key: BytesLike): void {
    this.#touch(key).written = null;
  }

  /** Ends the run. A read that is still pending cannot have influenced the callback, and is left out. */
  end(): Commit & { readonly keys: readonly Uint8Array[] } {
    this.#hasEnded = true;
    const [conditions, operations, keys]: [Step[], Step[], Uint8Array[]] = [[], [], []];
    for (const { key, version, written } of this.#touched.values()) {
      if (version !== undefined)
        conditions.push({ key, if: version === null ? 'absent' : [version.time, version.node] });
      if (written === null) operations.push({ key, op: 'delete' });
      else if (written !== undefined)
        operations.push({ key, op: 'set', value: written.value, ...written.expiry });
      if (version !== undefined || written !== undefined) keys.push(key);
    }
    return { conditions, operations, keys };
  }

  /** Whether a read failed with this error, which therefore says nothing about the values that were read. */
  isReadError(error: unknown): boolean {
    return this.#readErrors.has(error);
  }

  /** The value is not copied. */
  async #string(key: BytesLike): Promise<TransactionEntry | null> {
    const entry = await this.#entry(key);
    if (entry === null) return null;
    const { type, value, version, expiresAtMs } = entry;
    if (value !== undefined) return { value, version, expiresAtMs };
    throw definite('WRONG_TYPE', `${showKey(keyBytes(key))} holds a ${type}, not a string`);
  }

  async #entry(
    key: BytesLike,
  ): Promise<(Pick<AnyEntry, 'type' | 'value'> & Omit<TransactionEntry, 'value'>) | null> {
    const touched = this.#touch(key);
    const { written } = touched;
    if (written === undefined) return this.#stored(touched);
    if (written === null) return null;
    const { ttl, expiry = null, keepExpiry } = written.expiry;
    const nowMs = this.#ports.clock.wallMs();
    if (expiry !== null && expiry <= nowMs) return null;
    const kept = keepExpiry ? (await this.#stored(touched))?.expiresAtMs : undefined;
    return {
      type: 'string',
      value: written.value,
      version: null,
      expiresAtMs: kept ?? (ttl === undefined ? expiry : nowMs + ttl),
    };
  }

  #stored(touched: TouchedKey): Promise<AnyEntry | null> {
    touched.reading ??= this.#ports.read(touched.key).then(
      (entry) => {
        touched.version = entry && { ...entry.version };
        return entry;
      },
      (error: unknown) => {
        delete touched.reading;
        this.#readErrors.add(error);
        throw error;
      },
    );
    return touched.reading;
  }

  /** Checks all keys before any is fetched. */
  #touchAll(keys: Iterable<BytesLike>): Uint8Array[] {
    if (this.#hasEnded) throw endedError();
    if (typeof keys === 'string') throw definite('BAD_REQUEST', 'expected an array of keys, not one string');
    return Array.from(keys, (key) => this.#touch(key).key);
  }

  #touch(key: BytesLike): TouchedKey {
    if (this.#hasEnded) throw endedError();
    const bytes = keyBytes(key);
    const id = latin1(bytes);
    const known = this.#touched.get(id);
    if (known !== undefined) return known;
    if (this.#touched.size === TRANSACTION_KEYS_MAX)
      throw definite('TOO_LARGE', `a transaction may use at most ${TRANSACTION_KEYS_MAX} keys; split it`);
    const touched = { key: copyBytes(bytes) };
    this.#touched.set(id, touched);
    return touched;
  }
}

function expiryIn(options: TransactionSetOptions): Expiry {
  checkNames(options, 'replace');
  const time = expiryOf(options);
  if (flagOf(options.keepExpiry, 'keepExpiry') === true) {
    if (time !== 0) throw definite('BAD_REQUEST', CONFLICTING_EXPIRY);
    return { keepExpiry: true };
  }
  if (time === 0) return NONE;
  return options.expiresAtMs === undefined ? { ttl: time } : { expiry: time };
}

function endedError(): KvError {
  return definite(
    'BAD_REQUEST',
    'the transaction has ended; use tx only in its callback, and await every read',
  );
}
