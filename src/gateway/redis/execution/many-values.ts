/**
 * The keys of an MGET or EXISTS, and their values. They are read through the callbacks that GET uses, and held until
 * all have arrived.
 *
 * Independent reads could show half a transaction, but only if one of them returns a record that carries a
 * transaction's mark. Only then are the keys read again, together, and also if one holds a paged string.
 */

import { copyRange } from '../../../base/bytes.ts';
import { storedKey } from '../../../base/databases.ts';
import { definite, type ErrorCode, KvError } from '../../../base/errors.ts';
import { KeyWindow } from '../../../base/key-window.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../../base/limits.ts';
import {
  type Collection,
  isCollection,
  isPaged,
  isTypedCollection,
  type Value,
} from '../../../collections/collection.ts';
import { EMPTY } from '../../../ops/string-value.ts';
import type { Operation, ResultOf } from '../../../ops/table.ts';
import { KeyRef } from '../../../ring/key-ref.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import { ResultMemory } from '../../../scheduling/result-memory.ts';
import type { CallContext, CallResponder } from '../../../service/call-context.ts';
import { shouldReadAgain } from '../../../service/reads/rereads.ts';
import { flatten } from '../../../service/reads/whole-values.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import {
  holdsCollection,
  holdsPagedString,
  isAbsent,
  recordMark,
  valueStart,
} from '../../../version/record.ts';
import type { Version } from '../../../version/version.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { Counters } from '../statistics/statistics.ts';
import type { CommandContext, HeldValue } from './command-context.ts';

/** The maximum total size of the values in one reply. */
const REPLY_BYTES_MAX = 256 * 1024 * 1024;
/** Reads that start together share their messages to the replicas. */
const WINDOW = 128;
/** Small values share buffers of up to this size. */
const CHUNK_BYTES_MAX = 64 * 1024;

type Execute = <const O extends Operation>(key: Uint8Array, operation: O) => Promise<ResultOf<O>>;

/** A key that the command names, once or several times. */
interface Wanted {
  readonly argument: number;
  mentions: number;
  chunk: Uint8Array | undefined;
  start: number;
  length: number;
  mark: Version | undefined;
}

export class ManyValues implements CallResponder {
  readonly database: number;
  readonly #context: CommandContext;
  readonly #args: RequestArguments;
  readonly #wantsValues: boolean;
  /** By token. */
  readonly #distinct: Wanted[] = [];
  readonly #inOrder: Wanted[] = [];
  /** Those of the current attempt. */
  #window: KeyWindow | undefined;
  #memory: ResultMemory | undefined;
  readonly #key = new KeyRef();
  #chunk = EMPTY;
  #chunkEnd = 0;
  #answered = 0;
  #replyBytes = 0;
  #hasPagedString = false;

  /** @param args every argument after the command's name is a key. They are copied. */
  constructor(context: CommandContext, args: RequestArguments, wantsValues: boolean) {
    this.database = context.database;
    this.#context = context;
    this.#args = args.clone();
    this.#wantsValues = wantsValues;
    const byKey = new Map<string, Wanted>();
    for (let argument = 1; argument < args.count; argument++) {
      const key = args.text(argument);
      let wanted = byKey.get(key);
      if (wanted === undefined) {
        wanted = { argument, mentions: 0, chunk: undefined, start: 0, length: 0, mark: undefined };
        byKey.set(key, wanted);
        this.#distinct.push(wanted);
      }
      wanted.mentions++;
      this.#inOrder.push(wanted);
    }
  }

  /** One for each argument, once they have been read. */
  get values(): readonly HeldValue[] {
    return this.#inOrder;
  }

  /** Only an attempt reads from the store. */
  get terms(): Payer {
    return this.#memory!.readTerms;
  }

  /** @param resultOf reads the key if there is only one. @throws the first error of any key. */
  read(resultOf: Execute): Promise<void> {
    if (this.#distinct.length === 1) return this.#readOnlyKey(resultOf);
    const call = this.#context.callContext();
    return new ResultMemory(call.terms).run((memory) => this.#readAll(memory, call));
  }

  async #readAll(memory: ResultMemory, call: CallContext): Promise<void> {
    const start = (token: number): void => this.#get(token);
    this.#memory = memory;
    this.#window = new KeyWindow({ count: this.#distinct.length, width: WINDOW, stopsOnError: true, start });
    const { clock } = this.#context.host;
    const startMs = clock.monotonicMs();
    const errors = await this.#window.run();
    if (errors.length > 0) {
      this.#forget();
      throw errors[0];
    }
    // During a long wait for a holder, a tombstone may have been collected, and its mark with it.
    const isStale = clock.monotonicMs() - startMs > REQUEST_TIMEOUT_MS_MAX;
    if (isStale || this.#hasPagedString || this.#distinct.some(({ mark }) => mark !== undefined)) {
      const seenMarks = this.#distinct.map(({ mark }) => mark);
      this.#forget();
      this.#hold(await this.#readTogether(seenMarks, memory, call));
    }
    this.#countLookUps(this.#context.host.statistics);
  }

  async #readTogether(
    marks: readonly (Version | undefined)[],
    memory: ResultMemory,
    call: CallContext,
  ): Promise<(Value | undefined)[]> {
    const { session, host } = this.#context;
    const keys = this.#keys();
    for (let rereads = 0; ; rereads++) {
      const found = await session.store.readTogether(
        keys,
        { ...(rereads === 0 && { seenMarks: marks }), memory },
        call,
      );
      const values = found.map(({ value }) => value);
      const paged = [...values.keys()].filter((i) => isPaged(values[i]) && values[i].isString);
      if (!this.#wantsValues || paged.length === 0) return values;
      const bytes = values.reduce(
        (sum, value) => sum + (value === undefined || isTypedCollection(value) ? 0 : value.length),
        0,
      );
      this.#requireSize(bytes);
      memory.cover(bytes);
      try {
        for (const i of paged)
          values[i] = await flatten(
            host.service.reads.coordinator,
            storedKey(call.database, keys[i]!),
            values[i] as Collection,
            memory,
          );
        return values;
      } catch (error) {
        if (!shouldReadAgain(error, rereads)) throw error;
      }
    }
  }

  /** The values are valid only during the run. @throws KvError */
  readFrom(view: TransactionView, counters: Counters): void {
    const values = this.#keys().map(
      (key) => (this.#wantsValues ? view.readWhole(key) : view.read(key)).value,
    );
    view.checkLimit(() => this.#hold(values));
    this.#countLookUps(counters);
  }

  /** The total size of {@link values}, in which a key counts as often as it is named. */
  get valuesBytes(): number {
    return this.#distinct.reduce((sum, { length, mentions }) => sum + length * mentions, 0);
  }

  /** A command on one key may be part of a sequence, or be ordered within its pipeline. */
  async #readOnlyKey(resultOf: Execute): Promise<void> {
    const key = this.#args.view(1);
    if (this.#wantsValues) {
      const { entry } = await resultOf(key, { op: 'get', anyType: true, contentsMax: 0 });
      this.#hold([entry?.isCollection === true ? undefined : entry?.value]);
    } else this.#hold([(await resultOf(key, { op: 'describe' })).exists ? EMPTY : undefined]);
  }

  #forget(): void {
    for (const wanted of this.#distinct)
      [wanted.chunk, wanted.length, wanted.mark] = [undefined, 0, undefined];
    [this.#chunk, this.#chunkEnd, this.#answered, this.#replyBytes] = [EMPTY, 0, 0, 0];
    this.#hasPagedString = false;
  }

  #keys(): Uint8Array[] {
    return this.#distinct.map(({ argument }) => this.#args.view(argument));
  }

  /** @param values one for each distinct key. They are not copied. */
  #hold(values: readonly (Value | undefined)[]): void {
    for (const [i, wanted] of this.#distinct.entries()) {
      const value = values[i];
      wanted.chunk = isCollection(value) ? (this.#wantsValues ? undefined : EMPTY) : value;
      wanted.start = 0;
      wanted.length = this.#wantsValues ? (wanted.chunk?.length ?? 0) : 0;
    }
    this.#requireSize(this.valuesBytes);
  }

  #requireSize(bytes: number): void {
    const bytesMax = Math.min(REPLY_BYTES_MAX, this.#context.host.service.memory.ledger.requestBytesMax);
    if (bytes > bytesMax)
      throw definite('TOO_LARGE', `the values exceed ${bytesMax} bytes; ask for fewer keys`);
  }

  #countLookUps(counters: Counters): void {
    for (const { chunk } of this.#distinct) counters.onLookUp(chunk === undefined);
  }

  #get(token: number): void {
    const { host, session } = this.#context;
    const { hasher } = host;
    const { bytes } = this.#args;
    const { argument } = this.#distinct[token]!;
    const start = this.#args.start(argument);
    const length = this.#args.length(argument);
    hasher.hashRange(bytes, start, length);
    this.#key.set(bytes, start, length, hasher.hi, hasher.lo);
    session.store.get(this.#key, session.store.r, session.store.timeoutMs, this, token);
  }

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    const wanted = this.#distinct[token]!;
    if (length > 0) {
      wanted.mark = recordMark(bytes, start);
      this.#hasPagedString ||= this.#wantsValues && holdsPagedString(bytes, start);
    }
    if (!isAbsent(bytes, start, length) && !(this.#wantsValues && holdsCollection(bytes, start))) {
      const at = valueStart(bytes, start);
      wanted.length = this.#wantsValues ? start + length - at : 0;
      this.#replyBytes += wanted.length * wanted.mentions;
      try {
        this.#requireSize(this.#replyBytes);
        this.#memory!.cover(this.#replyBytes);
      } catch (error) {
        return this.#window!.onFailed(token, error);
      }
      this.#copy(wanted, bytes, at);
    }
    this.#answered++;
    this.#window!.onDone();
  }

  onWritten(): void {}

  onError(token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#window!.onFailed(token, new KvError(code, message, { definite: isDefinite }));
  }

  #copy(wanted: Wanted, bytes: Uint8Array, at: number): void {
    const { length } = wanted;
    if (this.#chunkEnd + length > this.#chunk.length) {
      const expected = length * (this.#distinct.length - this.#answered);
      this.#chunk = new Uint8Array(Math.max(length, Math.min(expected, CHUNK_BYTES_MAX)));
      this.#chunkEnd = 0;
    }
    copyRange(this.#chunk, this.#chunkEnd, bytes, at, length);
    wanted.chunk = this.#chunk;
    wanted.start = this.#chunkEnd;
    this.#chunkEnd += length;
  }
}
