/** A lease: keys that live as long as their process keeps renewing them. It has no state in the cluster besides its keys. */
import '../async-dispose.ts';
import { type BytesLike, copyBytes, latin1 } from '../../base/bytes.ts';
import { asKvError, definite, indefinite } from '../../base/errors.ts';
import type { Version } from '../../version/version.ts';
import { firstArgument, traceMethods } from '../diagnostics/traced-methods.ts';
import { type LeaseOptions, leaseSettingsOf } from '../options/lease-options.ts';
import { checkNames } from '../options/option-names.ts';
import type { OperationOptions } from '../options/options.ts';
import { keyBytes } from '../requests/operations.ts';
import type { LeasePorts } from './ports.ts';
import { type OwnedKey, orExpire, Tenure } from './tenure.ts';

/** Each key costs three atomic operations per TTL. */
const KEYS_MAX = 1000;

interface KeyEntry {
  owned: OwnedKey | undefined;
  /** A `set` of this lease may have replaced {@link owned}, with a version that is not known. */
  isInDoubt: boolean;
  /** Settles after the last call on this key. Undefined while none is running. */
  lastCall: Promise<unknown> | undefined;
}

/** Returned by the client's `lease` method. */
export class Lease {
  /**
   * Aborts when the lease ends. Its reason is a KvError: `TIMEOUT` if a key was not renewed for four fifths of the TTL,
   * `CONFLICT` if a key has vanished, `PROTOCOL` if another cluster has replaced the client's, or `CLOSED`.
   */
  readonly signal: AbortSignal;
  readonly #tenure: Tenure;
  readonly #entries = new Map<string, KeyEntry>();

  static {
    traceMethods(Lease.prototype, {
      prefix: 'lease.',
      names: ['set', 'delete', 'close'],
      diagnosticsOf: (lease) => lease.#tenure.diagnostics,
      keyOf: firstArgument,
      runsCallbacks: true,
    });
  }

  constructor(options: LeaseOptions, ports: LeasePorts) {
    checkNames(options, 'lease');
    this.#tenure = new Tenure(leaseSettingsOf(options), ports, (owned) => this.#onReplaced(owned));
    this.signal = this.#tenure.signal;
    this.signal.throwIfAborted();
  }

  /**
   * Stores a value, and renews it until the lease ends or another writer replaces it. Resolves with the new version,
   * which renewals do not change.
   *
   * @throws KvError `TOO_LARGE` beyond 1000 keys; the signal's reason once the lease has ended. If the error is not
   *   `definite`, the value may be stored without being renewed, so set it again.
   */
  async set(key: BytesLike, value: BytesLike, options: OperationOptions = {}): Promise<Version> {
    checkNames(options, 'add');
    const ownKey = copyBytes(keyBytes(key));
    const id = latin1(ownKey);
    if (!this.#entries.has(id) && this.#entries.size >= KEYS_MAX)
      throw definite(
        'TOO_LARGE',
        `a lease holds at most ${KEYS_MAX} keys; delete some, or use another lease`,
      );
    return this.#inTurn(id, async (entry) => {
      this.signal.throwIfAborted();
      const wasInDoubt = entry.isInDoubt;
      entry.isInDoubt = true;
      const owned = await this.#tenure.take(ownKey, value, 'always', options).catch((error: unknown) => {
        if (asKvError(error).definite) entry.isInDoubt = wasInDoubt;
        throw error;
      });
      if (entry.owned !== undefined) this.#tenure.drop(entry.owned);
      [entry.owned, entry.isInDoubt] = [owned!, false];
      if (!this.signal.aborted) return owned!.version;
      const { code, message } = asKvError(this.signal.reason);
      throw indefinite(code, `the value was stored, but ${message}`);
    });
  }

  /** Stops renewing a key, and deletes it. Resolves with false if the lease does not own it. */
  async delete(key: BytesLike, options: OperationOptions = {}): Promise<boolean> {
    checkNames(options, 'remove');
    return this.#delete(latin1(keyBytes(key)), options);
  }

  /**
   * Aborts the signal, and deletes the keys that the lease still owns, one by one.
   * @throws KvError if a delete fails. That key expires within the TTL.
   */
  async close(): Promise<void> {
    this.#tenure.end(definite('CLOSED', 'the lease is closed'));
    const deletes = [...this.#entries.keys()].map((id) => this.#delete(id, {}));
    await Promise.allSettled(deletes);
    await Promise.all(deletes);
  }

  /** Closes the lease at the end of an `await using` block. Keys that cannot be deleted are left to expire. */
  [Symbol.asyncDispose](): Promise<void> {
    return orExpire(this.close());
  }

  #delete(id: string, options: OperationOptions): Promise<boolean> {
    return this.#inTurn(id, async (entry) => {
      if (entry.owned === undefined) return false;
      const isDeleted = await this.#tenure.delete(entry.owned, options);
      entry.owned = undefined;
      return isDeleted;
    });
  }

  /** A key that this lease may have replaced itself keeps its deadline, because nothing renews the new version. */
  #onReplaced(owned: OwnedKey): void {
    void this.#inTurn(latin1(owned.key), async (entry) => {
      if (entry.owned !== owned || entry.isInDoubt) return;
      this.#tenure.drop(owned);
      entry.owned = undefined;
    });
  }

  /** Runs the calls on one key in order, so that the version that the lease remembers is its latest. */
  async #inTurn<T>(id: string, call: (entry: KeyEntry) => Promise<T>): Promise<T> {
    const entry = this.#entries.getOrInsertComputed(id, () => ({
      owned: undefined,
      isInDoubt: false,
      lastCall: undefined,
    }));
    const run = () => call(entry);
    const running = entry.lastCall?.then(run, run) ?? run();
    entry.lastCall = running;
    try {
      return await running;
    } finally {
      if (entry.lastCall === running) {
        entry.lastCall = undefined;
        if (entry.owned === undefined) this.#entries.delete(id);
      }
    }
  }
}
