/**
 * Reads the keys of an MGET or EXISTS through the callbacks that GET uses, and holds their records. One pass shows a single instant if one
 * comparison confirms all of it. Otherwise the next pass must find every key unchanged.
 */

import { copyRange } from '../../../base/bytes.ts';
import { type ErrorCode, KvError } from '../../../base/errors.ts';
import { KeyWindow } from '../../../base/key-window.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../../base/limits.ts';
import { EMPTY } from '../../../ops/string-value.ts';
import { KeyRef } from '../../../ring/key-ref.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import type { ResultMemory } from '../../../scheduling/result-memory.ts';
import type { CallResponder } from '../../../service/call-context.ts';
import {
  isSeenAgain,
  repeatedTerms,
  type Sighting,
  type Step,
  Witness,
} from '../../../service/reads/sighting.ts';
import {
  holdsCollection,
  holdsPagedString,
  isAbsent,
  recordMark,
  valueStart,
} from '../../../version/record.ts';
import { COMPARED_MAX, NO_WATERMARK } from '../../../wire/comparison-messages.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { CommandContext } from './command-context.ts';

/** After these, the reader must hold back the writers. */
const PASSES_MAX = 3;
/** Small records share buffers of up to this size. */
const CHUNK_BYTES_MAX = 64 * 1024;

/** A key that the command names, once or several times, and its value. */
export interface Wanted {
  readonly argument: number;
  mentions: number;
  chunk: Uint8Array | undefined;
  start: number;
  length: number;
}

export interface PassOptions {
  readonly context: CommandContext;
  readonly args: RequestArguments;
  /** Receives the values. */
  readonly keys: readonly Wanted[];
  readonly wantsValues: boolean;
  readonly memory: ResultMemory;
  /** @throws KvError if the values are too large for one reply. */
  requireSize(bytes: number): void;
}

/**
 * - `done`: the keys had their values at one instant.
 * - `changing`: they have changed in every pass.
 * - `unsuitable`: a value is paged, or the read quorum is too low to exclude half a transaction.
 */
export type PassOutcome = 'done' | 'changing' | 'unsuitable';

export class ValuePasses implements CallResponder {
  readonly database: number;
  readonly witness = new Witness();
  terms: Payer;
  readonly #options: PassOptions;
  /** By token. A record whose value is not wanted ends after its header. */
  readonly #seen: Sighting[];
  readonly #key = new KeyRef();
  #window: KeyWindow | undefined;
  #chunk = EMPTY;
  #chunkEnd = 0;
  #replyBytes = 0;
  #watermark = NO_WATERMARK;
  #hasPagedString = false;
  // Of the present pass.
  #answered = 0;
  #hasChanged = false;
  /** The comparison that has confirmed all results so far. */
  #step: Step | undefined;

  constructor(options: PassOptions) {
    this.#options = options;
    this.#seen = new Array(options.keys.length);
    this.database = options.context.database;
    this.terms = options.memory.readTerms;
  }

  /** @throws the first error of any key. */
  async run(): Promise<PassOutcome> {
    const { session, host } = this.#options.context;
    const startMs = host.clock.monotonicMs();
    const isWeak = session.store.readsMinority;
    for (let count = 1; count <= PASSES_MAX; count++) {
      const pass = this.#startPass();
      // A node that has no peers to ask reads all keys in one step.
      const isOneStep = this.#answered === this.#options.keys.length;
      const errors = await pass;
      if (errors.length > 0) throw errors[0];
      if (this.#hasPagedString) return 'unsuitable';
      if (isWeak) return this.#mayShowTransaction(host.clock.monotonicMs() - startMs) ? 'unsuitable' : 'done';
      if (isOneStep || this.#step !== undefined || !this.#hasChanged) return 'done';
      this.terms = repeatedTerms(this.terms);
    }
    return 'changing';
  }

  /** A transaction leaves its mark on all that it writes. During a long wait for a holder, a tombstone may have been collected with its mark. */
  #mayShowTransaction(elapsedMs: number): boolean {
    return (
      elapsedMs > REQUEST_TIMEOUT_MS_MAX ||
      this.#seen.some(({ bytes, start, length }) => length > 0 && recordMark(bytes, start) !== undefined)
    );
  }

  #startPass(): Promise<unknown[]> {
    const count = this.#options.keys.length;
    this.#answered = 0;
    this.#hasChanged = false;
    this.witness.peer = undefined;
    this.witness.room = count <= COMPARED_MAX ? count : 1;
    const start = (token: number): void => this.#get(token);
    this.#window = new KeyWindow({ count, width: COMPARED_MAX, stopsOnError: true, start });
    return this.#window.run();
  }

  #get(token: number): void {
    const { context, args, keys } = this.#options;
    const { hasher } = context.host;
    const { store } = context.session;
    const { argument } = keys[token]!;
    const start = args.start(argument);
    const length = args.length(argument);
    hasher.hashRange(args.bytes, start, length);
    this.#key.set(args.bytes, start, length, hasher.hi, hasher.lo);
    store.get(this.#key, store.r, store.timeoutMs, this, token);
  }

  knownRecord(token: number): Sighting | undefined {
    const seen = this.#seen[token];
    return seen?.length === 0 ? undefined : seen;
  }

  onWatermark(watermark: number): void {
    this.#watermark = watermark;
  }

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    const step = this.witness.takeStep();
    const watermark = this.#watermark;
    this.#watermark = NO_WATERMARK;
    this.#step = this.#answered === 0 || step === this.#step ? step : undefined;
    const earlier = this.#seen[token];
    if (earlier === undefined || !isSeenAgain(earlier, bytes, start, length, watermark)) {
      this.#hasChanged = true;
      try {
        this.#keep(token, bytes, start, length, watermark);
      } catch (error) {
        return this.#window!.onFailed(token, error);
      }
    }
    this.#answered++;
    this.#window!.onDone();
  }

  onWritten(): void {}

  onError(token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#window!.onFailed(token, new KvError(code, message, { definite: isDefinite }));
  }

  /** @throws KvError if there is no room for the value. */
  #keep(token: number, bytes: Uint8Array, start: number, length: number, watermark: number): void {
    const { keys, wantsValues, memory } = this.#options;
    const wanted = keys[token]!;
    const headerLength = length === 0 ? 0 : valueStart(bytes, start) - start;
    const isFound = !isAbsent(bytes, start, length) && !(wantsValues && holdsCollection(bytes, start));
    const valueLength = isFound && wantsValues ? length - headerLength : 0;
    this.#hasPagedString ||= wantsValues && length > 0 && holdsPagedString(bytes, start);
    this.#replyBytes += (valueLength - wanted.length) * wanted.mentions;
    wanted.length = valueLength;
    this.#options.requireSize(this.#replyBytes);
    memory.cover(this.#replyBytes);
    const at = this.#copy(bytes, start, headerLength + valueLength);
    this.#seen[token] = { bytes: this.#chunk, start: at, length: headerLength + valueLength, watermark };
    wanted.chunk = isFound ? this.#chunk : undefined;
    wanted.start = at + headerLength;
  }

  /** @returns the position in the present chunk. */
  #copy(bytes: Uint8Array, start: number, length: number): number {
    if (this.#chunkEnd + length > this.#chunk.length) {
      const expected = length * (this.#options.keys.length - this.#answered);
      this.#chunk = new Uint8Array(Math.max(length, Math.min(expected, CHUNK_BYTES_MAX)));
      this.#chunkEnd = 0;
    }
    copyRange(this.#chunk, this.#chunkEnd, bytes, start, length);
    this.#chunkEnd += length;
    return this.#chunkEnd - length;
  }
}
