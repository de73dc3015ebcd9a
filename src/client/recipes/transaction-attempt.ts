/**
 * One run of a transaction's callback. The client buffers strings and deletes by key, and answers reads of them itself. Commands
 * on collections and atomic operations go to a log, for a node to evaluate. A key's buffered write always comes after its steps in
 * the log.
 */

import { type BytesLike, copyBytes, distinctKeys, latin1 } from '../../base/bytes.ts';
import { definite, KvError } from '../../base/errors.ts';
import { CLAIMED_KEYS_MAX } from '../../base/limits.ts';
import { decodeValue, isCollection, type ValueType } from '../../collections/collection.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import type { Version } from '../../version/version.ts';
import type { Body } from '../../wire/body.ts';
import { DESCRIBE_RESULT, GET_RESULT } from '../../wire/requests/transact.ts';
import type { Reply } from '../../wire/resp/reply-reader.ts';
import * as s from '../../wire/schema.ts';
import type { Converter } from '../collections/results.ts';
import type { ExpiryWarning } from '../expiry-warning.ts';
import { toArray } from '../finite-iterator.ts';
import type { Listing } from '../list.ts';
import type { CountOptions, ListOptions } from '../options/list-options.ts';
import { checkNames } from '../options/option-names.ts';
import { expiryOf, flagOf, type TransactionSetOptions } from '../options/options.ts';
import { type AtomicTarget, CONFLICTING_EXPIRY } from '../requests/atomic-requests.ts';
import { type Command, EMPTY_REPLY, replyIn } from '../requests/command-request.ts';
import {
  isAsyncIterable,
  type KeyValue,
  type KeyValues,
  keyValueOf,
  keyValuesOf,
  requireList,
} from '../requests/iterables.ts';
import { keyBytes, valueBytes } from '../requests/operations.ts';
import { type Commit, commandStep, type Step } from '../requests/transaction-requests.ts';
import type { ChosenValue, ValueChoice } from '../requests/typed-value.ts';
import { AnyEntry } from '../requests/typed-value.ts';
import { showKey } from '../transport/errors.ts';
import type { Request } from '../transport/request.ts';
import { LazyPromise } from './lazy-promise.ts';
import type { Updated } from './pending-update.ts';
import { type LoggedStep, StepLog } from './step-log.ts';
import type { Transaction, TransactionEntry } from './transaction.ts';
import { TransactionAtomics } from './transaction-atomics.ts';
import { type OwnState, type TransactionListEntry, TransactionRanges } from './transaction-ranges.ts';
import type { TransactionReads } from './transaction-reads.ts';
import { type Change, newExpiryOf, onText, requireChange } from './update-arguments.ts';

export interface AttemptPorts {
  readonly db: number;
  readonly clock: Clock;
  readonly expiryWarning: ExpiryWarning;
  readonly random: Random;
}

/** The expiry fields of a `set` operation. With none, the value does not expire. */
type Expiry = { readonly ttl?: number; readonly expiry?: number; readonly keepExpiry?: true };

/** A collection has no `value`. */
type Found = Omit<TransactionEntry, 'value'> & { readonly type: ValueType; readonly value?: Uint8Array };

interface TouchedKey {
  readonly key: Uint8Array;
  reading?: Promise<AnyEntry | null>;
  /** The number of calls that may have written it. */
  writes: number;
  /** Its latest `update`, for which the next one waits. */
  updating?: Promise<unknown>;
  /** A step in the log may write it. */
  isLogged?: true;
  /** Null deletes the key. */
  written?: { readonly value: Uint8Array; readonly expiry: Expiry } | null;
}

const NONE = {};
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export class TransactionAttempt extends TransactionAtomics implements Transaction {
  /** The first failed command or exceeded limit. It cancels the transaction, even if the callback catches it. */
  failure: { readonly error: unknown } | undefined;
  readonly #ports: AttemptPorts;
  /** By Latin-1 key. */
  readonly #touched = new Map<string, TouchedKey>();
  readonly #reads: TransactionReads;
  readonly #log: StepLog;
  readonly #ranges: TransactionRanges;
  /** Calls of `update`, `setMany` and views that have yet to buffer their writes. */
  #unfinished = 0;
  #hasEnded = false;

  constructor(ports: AttemptPorts, reads: TransactionReads) {
    super();
    this.#reads = reads;
    this.#log = new StepLog((steps) => reads.preview(steps));
    this.#ports = ports;
    this.#ranges = new TransactionRanges({
      db: ports.db,
      listPage: (call, options) => reads.listPage(call, options),
      writtenKeys: () => [...this.#touched.values()].filter(({ writes }) => writes > 0).map(({ key }) => key),
      stateOf: (key, hasValue) => this.#stateOf(key, hasValue),
      requireRunning: () => {
        if (this.#hasEnded) throw endedError();
      },
    });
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

  async getWithVersion(key: BytesLike): Promise<{ value: string | null; version: Version | null }> {
    const entry = await this.#string(key);
    return { value: entry && decoder.decode(entry.value), version: entry?.version ?? null };
  }

  async getAny(key: BytesLike): Promise<AnyEntry<Version | null> | null> {
    const get = this.#log.add(
      { key: this.#beforeStep(key, 'read'), op: 'get', anyType: true, fieldTtls: true, fieldOrder: true },
      'read',
    );
    const { entry, version } = await this.#resultOf(get, (result) => s.parse(GET_RESULT, result));
    if (entry === null) return null;
    const value = decodeValue(entry.value, entry.isCollection === true);
    return new AnyEntry(isCollection(value) ? value.type : 'string', value, version, entry.expiry || null);
  }

  async type(key: BytesLike): Promise<ValueType | null> {
    return (await this.#entry(key))?.type ?? null;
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

  list<Values extends boolean = false, AnyType extends boolean = false>(
    options?: ListOptions & ValueChoice<Values, AnyType>,
  ): Listing<TransactionListEntry & ChosenValue<Values, AnyType>>;
  list<Values extends boolean = false, AnyType extends boolean = false>(
    options?: ListOptions & ValueChoice<Values, AnyType>,
  ): Listing<TransactionListEntry>;
  list(options: ListOptions = NONE): Listing<TransactionListEntry> {
    const entries = () => this.#ranges.entries(options);
    return { [Symbol.asyncIterator]: entries, toArray: () => toArray(entries()) };
  }

  count(options: CountOptions = NONE): Promise<number> {
    return this.#ranges.count(options);
  }

  set(key: BytesLike, value: BytesLike, options: TransactionSetOptions = NONE): void {
    const touched = this.#touch(key);
    const expiry = expiryIn(options);
    this.#ports.expiryWarning.check(options);
    const hasExpired =
      (touched.written?.expiry.expiry ?? Number.POSITIVE_INFINITY) <= this.#ports.clock.wallMs();
    const earlier = hasExpired ? null : touched.written;
    touched.written = {
      value: copyBytes(valueBytes(value, touched.key)),
      // Only the last write of a key is sent, so it inherits the expiry to keep.
      expiry: expiry.keepExpiry && earlier !== undefined ? (earlier?.expiry ?? NONE) : expiry,
    };
    touched.writes++;
  }

  delete(key: BytesLike): void {
    const touched = this.#touch(key);
    touched.written = null;
    touched.writes++;
  }

  setMany(entries: KeyValues, options: TransactionSetOptions = NONE): Promise<number> {
    return this.writeWhole(() => {
      const source = keyValuesOf(entries);
      let count = 0;
      const set = (entry: KeyValue): void => {
        const [key, value] = keyValueOf(entry);
        this.set(key, value, options);
        count++;
      };
      if (isAsyncIterable(source)) return forEach(source, set).then(() => count);
      for (const entry of source) set(entry);
      return count;
    });
  }

  update<T extends Updated>(
    key: BytesLike,
    change: Change<string, T>,
    options?: TransactionSetOptions,
  ): Promise<T> {
    return this.updateBuffer(key, onText(change, key), options);
  }

  updateBuffer<T extends Updated>(
    key: BytesLike,
    change: Change<Uint8Array, T>,
    options: TransactionSetOptions = NONE,
  ): Promise<T> {
    return this.writeWhole(() => {
      checkNames(options, 'replace');
      requireChange(change);
      const [touched, expiry] = [this.#touch(key), newExpiryOf(options)];
      const run = () => this.#update(touched, change, expiry === 'keep' ? { keepExpiry: true } : expiry);
      const updating = touched.updating?.then(run) ?? run();
      touched.updating = updating;
      return updating.finally(() => {
        if (touched.updating === updating) delete touched.updating;
      });
    });
  }

  /** Ends the run. A read that is still pending cannot have influenced the callback, and is left out. */
  end(): Commit & { readonly keys: readonly Uint8Array[]; readonly prefixes: readonly string[] } {
    this.#hasEnded = true;
    if (this.#unfinished > 0)
      this.#fail(
        definite(
          'BAD_REQUEST',
          'the callback returned during tx.update, tx.setMany or an async validation; await that call',
        ),
      );
    const [conditions, operations, keys]: [Step[], Step[], Uint8Array[]] = [[], this.#log.writes(), []];
    for (const touched of this.#touched.values()) {
      const [condition, write] = [this.#reads.conditionOn(touched.key), bufferedWrite(touched)];
      if (condition !== undefined) conditions.push(condition);
      if (write !== undefined) operations.push(write);
      if (condition !== undefined || write !== undefined || touched.isLogged) keys.push(touched.key);
    }
    const { conditions: ranges, prefixes } = this.#ranges.end();
    keys.push(...distinctKeys(ranges.map(({ key }) => key!)));
    return { conditions: [...conditions, ...ranges], operations, keys, prefixes };
  }

  protected runCommand<T>(build: () => Command, convert: Converter<T>): Promise<T> {
    return this.#runStep(() => this.#logCommand(build()), convert);
  }

  protected runOperation<T, Parsed = T>(
    build: () => Request,
    convert = (parsed: Parsed) => parsed as unknown as T,
  ): Promise<T> {
    return this.#runStep(() => this.#logOperation<Parsed>(build()), convert);
  }

  /** The request is never sent, so it needs no timeout. */
  protected targetOf<O extends object>(key: BytesLike, options: O): AtomicTarget & { readonly options: O } {
    this.#ports.expiryWarning.check(options);
    return { key, options, timeoutMs: 0 };
  }

  async #update<T extends Updated>(
    touched: TouchedKey,
    change: Change<Uint8Array, T>,
    options: TransactionSetOptions,
  ): Promise<T> {
    const { key, writes } = touched;
    const value = await this.getBuffer(key);
    const result = await change(value);
    if (touched.writes !== writes)
      throw definite(
        'BAD_REQUEST',
        `${showKey(key)} was written during its tx.update; await that call first`,
      );
    if (result === null) this.delete(key);
    else if (result !== undefined) this.set(key, result, options);
    return result;
  }

  /** Fails the transaction if `write` fails or outlasts the callback, because the commit would lack some of its writes. */
  writeWhole<T>(write: () => T | Promise<T>): Promise<T> {
    return this.#runStep(
      () => {
        const writing = write();
        if (writing instanceof Promise) {
          this.#unfinished++;
          writing.then(
            () => this.#unfinished--,
            (error: unknown) => this.#fail(error),
          );
        }
        return async () => writing;
      },
      (result) => result,
    );
  }

  /** @param begin runs at once, and returns the function that fetches the result if the caller awaits it. */
  #runStep<T, Result>(begin: () => () => Promise<Result>, convert: (result: Result) => T): Promise<T> {
    // This rejection is not lazy, or a late write would be lost in silence.
    if (this.#hasEnded) return Promise.reject(endedError());
    try {
      const fetchResult = begin();
      return new LazyPromise(() =>
        fetchResult()
          .then(convert)
          .catch((error: unknown) => Promise.reject(this.#fail(error))),
      );
    } catch (error) {
      this.#fail(error);
      return new LazyPromise(() => Promise.reject(error));
    }
  }

  #logCommand(command: Command): () => Promise<Reply> {
    if (command.existsError !== undefined)
      throw definite('BAD_REQUEST', 'ifAbsent does not work in a transaction; make this call before it');
    if (command.isEmpty) return async () => EMPTY_REPLY;
    this.#ports.expiryWarning.check(command.options);
    for (const key of command.keys) this.#beforeStep(key, command.isRead ? 'read' : 'write');
    const logged = this.#log.add(
      commandStep(command, this.#ports.random.u32()),
      command.isRead ? 'read' : 'write',
    );
    return () => this.#resultOf(logged, (result) => replyIn(result, command.name));
  }

  #logOperation<T>({ key, body, atomic }: Request): () => Promise<T> {
    const value = body!.value instanceof Uint8Array ? { value: copyBytes(body!.value) } : NONE;
    const logged = this.#log.add({ ...body, ...value, key: this.#beforeStep(key, 'write') }, 'write');
    return () => this.#resultOf(logged, (result) => atomic!.parseResult(result) as T | undefined);
  }

  /** Moves the key's buffered write to the log, so that the next step sees it. Returns the transaction's copy of the key. */
  #beforeStep(key: BytesLike, access: 'read' | 'write'): Uint8Array {
    const touched = this.#touch(key);
    const write = bufferedWrite(touched);
    if (write !== undefined) this.#log.add(write, 'write');
    if (write !== undefined || access === 'write') touched.isLogged = true;
    if (access === 'write') touched.writes++;
    delete touched.written;
    return touched.key;
  }

  /** Nothing will be written, so the error is definite. */
  #fail(cause: unknown): unknown {
    const error =
      cause instanceof KvError && !cause.definite ? definite(cause.code, cause.message, cause) : cause;
    this.failure ??= { error };
    return error;
  }

  /** The commit would not validate a result that arrives after the end of the run. */
  async #resultOf<T>(logged: LoggedStep, parse: (result: Body) => T | undefined): Promise<T> {
    if (this.#hasEnded) throw endedError();
    const result = parse(await this.#log.resultOf(logged));
    if (this.#hasEnded) throw endedError();
    if (result === undefined)
      throw definite('PROTOCOL', 'the result of a step of the transaction is malformed');
    return result;
  }

  /** Only a step in the log can have left a collection, whose contents a node must send. */
  async #stateOf(key: Uint8Array, hasValue: boolean): Promise<OwnState | null> {
    if (!hasValue || this.#touch(key).written !== undefined) return this.#entry(key);
    const entry = await this.getAny(key);
    if (entry === null) return null;
    const { type, value, collection, version, expiresAtMs } = entry;
    return { type, value: value ?? collection, version, expiresAtMs };
  }

  /** The value is not copied. */
  async #string(key: BytesLike): Promise<TransactionEntry | null> {
    const entry = await this.#entry(key);
    if (entry === null) return null;
    const { type, value, version, expiresAtMs } = entry;
    if (value !== undefined) return { value, version, expiresAtMs };
    throw definite('WRONG_TYPE', `${showKey(keyBytes(key))} holds a ${type}, not a string`);
  }

  async #entry(key: BytesLike): Promise<Found | null> {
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

  /** The key's state before its buffered write. */
  #stored(touched: TouchedKey): Promise<Found | null> {
    if (touched.isLogged) return this.#afterLog(touched.key);
    touched.reading ??= this.#reads.entry(touched.key).catch((error: unknown) => {
      delete touched.reading;
      throw error;
    });
    return touched.reading;
  }

  async #afterLog(key: Uint8Array): Promise<Found | null> {
    // Both are logged at once, so that no write comes between them.
    const [describe, get] = [
      this.#log.add({ key, op: 'describe' }, 'read'),
      this.#log.add({ key, op: 'get' }, 'read'),
    ];
    const { exists, type, expiry } = await this.#resultOf(describe, (result) =>
      s.parse(DESCRIBE_RESULT, result),
    );
    if (!exists) return null;
    const expiresAtMs = expiry || null;
    if (type !== undefined) return { type: type as ValueType, version: null, expiresAtMs };
    const { entry, version } = await this.#resultOf(get, (result) => s.parse(GET_RESULT, result));
    return entry && { type: 'string', value: entry.value, version, expiresAtMs };
  }

  /** Checks all keys before any is fetched. */
  #touchAll(keys: Iterable<BytesLike>): Uint8Array[] {
    if (this.#hasEnded) throw endedError();
    return Array.from(requireList(keys, 'keys'), (key) => this.#touch(key).key);
  }

  #touch(key: BytesLike): TouchedKey {
    if (this.#hasEnded) throw endedError();
    const bytes = keyBytes(key);
    const id = latin1(bytes);
    const known = this.#touched.get(id);
    if (known !== undefined) return known;
    if (this.#touched.size === CLAIMED_KEYS_MAX)
      throw this.#fail(
        definite('TOO_LARGE', `a transaction may use at most ${CLAIMED_KEYS_MAX} keys; split it`),
      );
    const touched = { key: copyBytes(bytes), writes: 0 };
    this.#touched.set(id, touched);
    return touched;
  }
}

async function forEach<T>(items: AsyncIterable<T>, visit: (item: T) => void): Promise<void> {
  for await (const item of items) visit(item);
}

function bufferedWrite({ key, written }: TouchedKey): Step | undefined {
  if (written === null) return { key, op: 'delete' };
  return written && { key, op: 'set', value: written.value, ...written.expiry };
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
