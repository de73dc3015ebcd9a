/** A private copy of some keys, on which one run of a transaction reads and writes. */

import { latin1 } from '../base/bytes.js';
import { storedKey } from '../base/databases.js';
import { definite, type KvError, requireKvError } from '../base/errors.js';
import { TRANSACTION_KEYS_MAX } from '../base/limits.js';
import { currentMeter, spend, spendOnCopy } from '../base/work-meter.js';
import { evaluate } from '../ops/evaluate.js';
import { requireValueSize } from '../ops/fields.js';
import { ABSENT, copiedBytesOf, type FoundKey, type KeyState, UNKNOWN_VERSION } from '../ops/key-view.js';
import { SEQUENCE_BYTES_MAX, TOO_MUCH_COPIED } from '../ops/sequence.js';
import { accessOf, type Operation, type ResultOf } from '../ops/table.js';
import { NO_VERSION } from '../version/version.js';

/** The caller's access. Each method takes a stored key, and throws a KvError if the key is invalid or the access is denied. */
export interface ViewAccess {
  requireRead(key: Uint8Array): void;
  requireWrite(key: Uint8Array): void;
  requireOperation(key: Uint8Array, operation: Operation): void;
}

/** By key in Latin-1. The size counts only the transaction's own keys. */
export type ViewStates = Pick<ReadonlyMap<string, FoundKey>, 'get' | 'size'>;
export type ViewWrites = ReadonlyMap<string, FoundKey>;

export interface ViewOptions {
  readonly states: ViewStates;
  readonly nowMs: number;
  readonly access: ViewAccess;
  readonly isReadOnly: boolean;
  /** Receives the total size of what the run keeps, and may throw a KvError. */
  readonly onKept?: (bytes: number) => void;
}

export const TOO_MANY_KEYS = `a transaction that writes may use at most ${TRANSACTION_KEYS_MAX} keys; split it`;

const KEY_STEPS = 30;
/** A run may add this many keys, or as many as it already has. */
const MISSING_MIN = 16;
const UNREAD: FoundKey = { ...ABSENT, version: NO_VERSION };

export class TransactionView {
  /** The wall time of this run. */
  readonly nowMs: number;
  /** The first keys that the run touched and the view lacks, in Latin-1. */
  readonly missing = new Set<string>();
  /** How often the run has touched a key that the view lacks. */
  misses = 0;
  /** Set if a void run may guess what such keys hold. The run calls it when it does. */
  onGuess: (() => void) | undefined;
  /** The database of the keys that the methods take. A run may change it. */
  database = 0;
  /** Fails the whole transaction, even if the run catches it. */
  limitError: KvError | undefined;
  readonly #options: ViewOptions;
  readonly #written = new Map<string, FoundKey>();
  readonly #undoLog: [key: string, before: FoundKey | undefined][] = [];
  readonly #results = { cover: (bytes: number) => this.charge(bytes) };
  #isDryRun = false;
  #missingMin = MISSING_MIN;
  #copiedBytes = 0;
  #keptBytes = 0;
  #resultBytes = 0;

  constructor(options: ViewOptions) {
    this.#options = options;
    this.nowMs = options.nowMs;
  }

  /** The run does not count: it touched an undeclared key, which read as absent. */
  get isVoid(): boolean {
    return this.missing.size > 0;
  }

  get hasExceededLimit(): boolean {
    return this.limitError !== undefined || currentMeter()?.isExhausted === true;
  }

  get writes(): ViewWrites {
    return this.#written;
  }

  /** Runs an operation of the table. @throws KvError, and then changes nothing. */
  execute<O extends Operation>(key: Uint8Array, operation: O): ResultOf<O> {
    const stored = storedKey(this.database, key);
    this.#options.access.requireOperation(stored, operation);
    if (accessOf(operation) === 'write') this.#requireWritable();
    const name = latin1(stored);
    const found = this.#stateOf(name);
    const { next, result } = evaluate(operation, found, this.nowMs, this.#results);
    if (next !== undefined) this.#write(name, next);
    return result;
  }

  /** The key's state, including the writes of this run. Its value is valid only during the run. @throws KvError */
  read(key: Uint8Array): FoundKey {
    const stored = storedKey(this.database, key);
    this.#options.access.requireRead(stored);
    const found = this.#stateOf(latin1(stored));
    spendOnCopy(copiedBytesOf(found));
    return found;
  }

  /** {@link read} with only write access, for a command that adds to a key and reveals nothing of it. @throws KvError */
  readForWrite(key: Uint8Array): FoundKey {
    const stored = storedKey(this.database, key);
    this.#options.access.requireWrite(stored);
    return this.#stateOf(latin1(stored));
  }

  /** @param state its value must not change afterwards. @throws KvError */
  write(key: Uint8Array, state: KeyState): void {
    const stored = storedKey(this.database, key);
    this.#options.access.requireWrite(stored);
    this.#requireWritable();
    requireValueSize(state.value?.length ?? 0);
    const name = latin1(stored);
    // A key that is only overwritten must be locked too.
    this.#stateOf(name);
    this.#write(name, state);
  }

  /** Runs `work` on the keys of a database, and then returns to the current one. */
  inDatabase<T>(database: number, work: () => T): T {
    const current = this.database;
    this.database = database;
    try {
      return work();
    } finally {
      this.database = current;
    }
  }

  /** Another request begins within this run, and may add as many keys as the first. */
  allowMoreMissing(): void {
    this.#missingMin = this.missing.size + MISSING_MIN;
  }

  savepoint(): number {
    return this.#undoLog.length;
  }

  /** Undoes the writes since the savepoint. */
  rollBack(savepoint: number): void {
    for (const [name, before] of this.#undoLog.splice(savepoint).reverse()) {
      if (before === undefined) this.#written.delete(name);
      else this.#written.set(name, before);
    }
  }

  /** Runs `work`, which may write even in a read-only transaction, and then undoes its writes. */
  dryRun<T>(work: () => T): T {
    const savepoint = this.savepoint();
    this.#isDryRun = true;
    try {
      return work();
    } finally {
      this.#isDryRun = false;
      this.rollBack(savepoint);
    }
  }

  #stateOf(name: string): FoundKey {
    spend(KEY_STEPS);
    const { states, isReadOnly } = this.#options;
    const state = this.#written.get(name) ?? states.get(name);
    if (state !== undefined) return state;
    const room = isReadOnly ? Number.POSITIVE_INFINITY : TRANSACTION_KEYS_MAX - states.size;
    if (room <= 0) this.#exceed(TOO_MANY_KEYS);
    // Only the first missing key is certainly needed: the run may touch the others because that one read as absent.
    if (this.missing.size < Math.min(room, Math.max(this.#missingMin, states.size))) this.missing.add(name);
    this.misses++;
    return UNREAD;
  }

  #write(name: string, state: KeyState): void {
    const { value, expiryMs } = state;
    this.charge(copiedBytesOf(state));
    this.keep(copiedBytesOf(state) - copiedBytesOf(this.#written.get(name)));
    this.#undoLog.push([name, this.#written.get(name)]);
    this.#written.set(name, {
      value,
      expiryMs: value === undefined ? 0 : expiryMs,
      version: UNKNOWN_VERSION,
    });
  }

  #requireWritable(): void {
    if (this.#options.isReadOnly && !this.#isDryRun)
      throw definite('BAD_REQUEST', 'a read-only transaction cannot write');
  }

  /** Counts bytes that the run has copied against its limit. @throws KvError */
  charge(bytes: number): void {
    this.#copiedBytes += bytes;
    if (this.#copiedBytes > SEQUENCE_BYTES_MAX) this.#exceed(TOO_MUCH_COPIED);
  }

  /** Reserves memory for bytes that outlive the run, such as its reply. @throws KvError, which fails the whole attempt. */
  keep(bytes: number): void {
    this.#keptBytes += bytes;
    try {
      this.#options.onKept?.(this.#keptBytes);
    } catch (error) {
      this.limitError ??= requireKvError(error);
      throw error;
    }
  }

  /** {@link keep} for a result that replaces the previous one, which an enclosing script or MULTI has consumed by then. */
  keepResult(bytes: number): void {
    const before = this.#resultBytes;
    this.#resultBytes = bytes;
    this.keep(bytes - before);
  }

  #exceed(message: string): never {
    this.limitError ??= definite('TOO_LARGE', message);
    throw this.limitError;
  }
}
