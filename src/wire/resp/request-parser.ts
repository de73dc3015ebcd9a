/**
 * An incremental parser for Redis requests, both multibulk (sent by libraries) and inline (typed by hand).
 *
 * - A request that is complete within a chunk is delivered as windows into that chunk, without a copy.
 * - An incomplete request is buffered, and parsing resumes where it stopped. The buffer grows only with the data
 *   received.
 * - A request that the handler declines is buffered too, as is all input while the parser is paused.
 * - An oversized request is skipped, and delivered with `problem` set.
 * - A protocol error is reported once, with the text of Redis 7. All later input is ignored.
 */
import { assert } from '../../base/errors.ts';
import {
  BULK_END_BYTES,
  bulkLineProblem,
  CountLineReader,
  isBulkLine,
  LINE_INCOMPLETE,
  LINE_INVALID,
  LINE_NEGATIVE,
  LINE_TOO_LONG,
} from './count-line.ts';
import { splitInlineArguments } from './inline-arguments.ts';
import type { RequestLimits } from './limits.ts';
import { OversizedRequest } from './oversized-request.ts';
import { ReceiveBuffer } from './receive-buffer.ts';
import { RequestArguments } from './request-arguments.ts';

export type { RequestLimits } from './limits.ts';
export { RequestArguments } from './request-arguments.ts';

export interface RequestHandler {
  /**
   * The arguments are valid only during this call. Return false to decline the request: the parser pauses, and delivers
   * it again after {@link RequestParser.resume}, or immediately if that was called during this call.
   */
  onRequest(args: RequestArguments): boolean;
  /** The stream is unrecoverable. The message is Redis's, without the `ERR` prefix. */
  onProtocolError(message: string): void;
}

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const ASTERISK = 0x2a;
const NO_BULK = -1;
/** The first amount to copy when completing a request whose remaining size is unknown. */
const PIECE_BYTES_FIRST = 512;
/** Looking ahead stops at a request with more arguments, because it may be repeated many times. */
const AHEAD_ARGUMENTS_MAX = 16;
const NO_BYTES: Uint8Array = new Uint8Array(0);
const IGNORING: RequestHandler = { onRequest: () => true, onProtocolError: () => {} };

export class RequestParser {
  readonly #handler: RequestHandler;
  readonly #limits: RequestLimits;
  readonly #args = new RequestArguments();
  readonly #lines: CountLineReader;
  /** When not empty, it starts with the current request. */
  readonly #buffer = new ReceiveBuffer();
  /** The parse position, relative to the start of the current request. */
  #at = 0;
  /** Arguments that are still to be read; 0 before the first line. */
  #missing = 0;
  /** The length of the argument at {@link #at}, or NO_BULK if its length line has not been read. */
  #bulkLength = NO_BULK;
  /** Bytes of an inline request already scanned for the line ending. */
  #searched = 0;
  /** The current request is fully parsed and awaits delivery. */
  #isReady = false;
  /** The argument buffer of an inline request whose quotes were removed. */
  #unquoted: Uint8Array | undefined;
  /** Set while an oversized request is being skipped. */
  #oversized: OversizedRequest | undefined;
  #isPaused = false;
  #isStopped = false;
  /** Inside `push` or `resume`. Re-entrant calls from the handler may only set flags. */
  #isBusy = false;
  /** `resume` was called since the current request was delivered. */
  #wasResumed = false;
  /** The stream offset of the current request. */
  #offset = 0;
  /** During delivery: the input buffer, the offset of the request in it, and the end of the input. */
  #bytes = NO_BYTES;
  #base = 0;
  #end = 0;
  /** Reads the requests after the current one. */
  #lookahead: RequestParser | undefined;

  constructor(handler: RequestHandler, limits: RequestLimits) {
    this.#handler = handler;
    this.#limits = limits;
    this.#lines = new CountLineReader(limits.inlineBytesMax);
  }

  /** Buffered bytes of an incomplete request. 0 while paused, because the parser is not waiting for the sender then. */
  get pendingBytes(): number {
    return this.#isPaused ? 0 : this.#buffer.length;
  }

  /** Whether the parser is waiting for the rest of a request. */
  get hasPartialRequest(): boolean {
    return !this.#isPaused && (this.#buffer.length > 0 || this.#oversized !== undefined);
  }

  /** Whether an incomplete request has announced more arguments than that, or a larger one. False while the handler runs. */
  announcesMoreThan(argumentsMax: number, bulkBytesMax: number): boolean {
    if (this.#isBusy || this.#isStopped || !this.hasPartialRequest) return false;
    if (this.#oversized !== undefined) return true;
    return this.#args.count + this.#missing > argumentsMax || this.#bulkLength > bulkBytesMax;
  }

  /** Bytes buffered until {@link resume}. 0 unless paused. */
  get heldBytes(): number {
    return this.#isPaused ? this.#buffer.length : 0;
  }

  /** The stream offset of the request being delivered. */
  get startOffset(): number {
    return this.#offset;
  }

  get endOffset(): number {
    return this.#offset + this.#at;
  }

  /**
   * For the handler: whether the next `count` requests are available and all match. They are not consumed. If the
   * current request arrived in pieces, the result may be false even though they have arrived.
   */
  isFollowedBy(count: number, matches: (args: RequestArguments) => boolean): boolean {
    this.#lookahead ??= new RequestParser(IGNORING, { ...this.#limits, argumentsMax: AHEAD_ARGUMENTS_MAX });
    const lookahead = this.#lookahead;
    let base = this.#base + this.#at;
    let found = 0;
    while (found < count && base < this.#end && lookahead.#readFromStart(this.#bytes, base, this.#end)) {
      if (lookahead.#args.count === 0 || !matches(lookahead.#argumentsAt(this.#bytes, base))) break;
      base += lookahead.#at;
      found++;
    }
    lookahead.#args.release();
    return found === count;
  }

  #readFromStart(bytes: Uint8Array, base: number, end: number): boolean {
    this.#resetRequest();
    this.#missing = 0;
    this.#bulkLength = NO_BULK;
    this.#searched = 0;
    return this.#read(bytes, base, end);
  }

  /** Ignores all further input. The handler may call this. */
  stop(): void {
    this.#isStopped = true;
    this.#buffer.clear();
  }

  /** Stops delivering requests until {@link resume}. The handler may call this. */
  pause(): void {
    this.#isPaused = true;
    this.#wasResumed = false;
  }

  /**
   * Delivers the buffered requests until the handler pauses again. Called from the handler, it only clears the pause,
   * and the outer call continues.
   */
  resume(): void {
    this.#isPaused = false;
    this.#wasResumed = true;
    if (this.#isBusy || this.#isStopped) return;
    this.#isBusy = true;
    this.#deliverBuffered();
    this.#endCall();
  }

  /** Consumes the next chunk and delivers every request that it completes. The handler must not call this. */
  push(chunk: Uint8Array): void {
    assert(!this.#isBusy, 'bytes were pushed into a request parser from within its handler');
    if (this.#isStopped) return;
    this.#isBusy = true;
    let from = 0;
    if (!this.#isPaused) {
      if (this.#buffer.length > 0) from = this.#completeBuffered(chunk);
      if (this.#buffer.length === 0) from = this.#deliverAll(chunk, from, chunk.length);
    }
    if (from < chunk.length && !this.#isStopped) {
      this.#buffer.append(chunk, from, chunk.length - from, this.#sizeMax());
    }
    this.#endCall();
  }

  #endCall(): void {
    this.#isBusy = false;
    this.#bytes = NO_BYTES;
    this.#args.release();
  }

  /** Delivers the requests between `from` and `end`. Returns the offset of the first one that was not delivered. */
  #deliverAll(bytes: Uint8Array, from: number, end: number): number {
    let base = from;
    this.#bytes = bytes;
    this.#end = end;
    while (!this.#isPaused && !this.#isStopped && this.#oversized === undefined) {
      if (!this.#isReady && (base === end || !this.#read(bytes, base, end))) break;
      if (!this.#deliver(bytes, base)) continue;
      base += this.#at;
      this.#offset += this.#at;
      this.#resetRequest();
    }
    return this.#oversized === undefined ? base : this.#skip(this.#oversized, bytes, base + this.#at, end);
  }

  /** Skips an oversized request. Once all of it has arrived, it is delivered in order, without its arguments. */
  #skip(oversized: OversizedRequest, bytes: Uint8Array, from: number, end: number): number {
    this.#offset += this.#at;
    this.#at = 0;
    const at = oversized.skip(bytes, from, end, (length, line) => {
      this.#fail(bulkLineProblem(length, bytes[line]!));
    });
    this.#offset += at - from;
    if (!oversized.isComplete || this.#isStopped) return at;
    this.#resetRequest();
    this.#args.add(0, 0);
    this.#args.problem = oversized.problem;
    this.#isReady = true;
    return this.#deliverAll(bytes, at, end);
  }

  #deliverBuffered(): void {
    const buffer = this.#buffer;
    const from = this.#deliverAll(buffer.bytes, buffer.start, buffer.end);
    if (!this.#isStopped) buffer.dropTo(from);
  }

  /** Returns false if the handler declined. The parser is then paused, unless the handler resumed it. */
  #deliver(bytes: Uint8Array, base: number): boolean {
    // Redis ignores blank lines and empty multibulk requests.
    if (this.#args.count === 0) return true;
    this.#base = base;
    this.#wasResumed = false;
    if (this.#handler.onRequest(this.#argumentsAt(bytes, base))) return true;
    if (!this.#wasResumed) this.#isPaused = true;
    return false;
  }

  #argumentsAt(bytes: Uint8Array, base: number): RequestArguments {
    if (this.#unquoted === undefined) this.#args.setBuffer(bytes, base);
    else this.#args.setBuffer(this.#unquoted, 0);
    return this.#args;
  }

  #resetRequest(): void {
    this.#at = 0;
    this.#isReady = false;
    this.#unquoted = undefined;
    this.#oversized = undefined;
    this.#args.clear();
  }

  /**
   * Completes the buffered request from `chunk`, and returns the number of bytes consumed. If the remaining size is
   * unknown, it copies pieces of doubling size, so it copies at most twice the request and scans no byte twice.
   */
  #completeBuffered(chunk: Uint8Array): number {
    const buffer = this.#buffer;
    let from = 0;
    let piece = PIECE_BYTES_FIRST;
    while (from < chunk.length && buffer.length > 0 && !this.#isPaused && !this.#isStopped) {
      const size = Math.min(this.#sizeOfNext(piece), chunk.length - from);
      buffer.append(chunk, from, size, this.#sizeMax());
      from += size;
      piece *= 2;
      const isComplete = this.#oversized === undefined && this.#read(buffer.bytes, buffer.start, buffer.end);
      if (this.#oversized !== undefined) this.#deliverBuffered();
      if (!isComplete) continue;
      // Later requests are delivered directly from the chunk.
      const surplus = buffer.length - this.#at;
      buffer.dropLast(surplus);
      from -= surplus;
      this.#deliverBuffered();
    }
    return from;
  }

  /** The number of bytes to copy next. For the last argument, exactly the remainder, to avoid a needless copy. */
  #sizeOfNext(piece: number): number {
    if (this.#bulkLength === NO_BULK) return piece;
    const remaining = this.#at + this.#bulkLength + BULK_END_BYTES - this.#buffer.length;
    return this.#missing === 1 ? remaining : Math.max(remaining, piece);
  }

  /**
   * The size of the request, if known, so that the buffer is not doubled for its last argument. Unknown while paused,
   * because the buffer may then hold several requests.
   */
  #sizeMax(): number {
    const isLast = this.#missing === 1 && this.#bulkLength !== NO_BULK && !this.#isPaused;
    return isLast ? this.#at + this.#bulkLength + BULK_END_BYTES : Number.MAX_SAFE_INTEGER;
  }

  /** Continues parsing the request at `base`. Returns true once it is complete. */
  #read(bytes: Uint8Array, base: number, end: number): boolean {
    if (this.#missing === 0) {
      if (bytes[base] !== ASTERISK) return this.#readInline(bytes, base, end);
      if (!this.#readCount(bytes, base, end)) return false;
    }
    return this.#readArguments(bytes, base, end);
  }

  /** Reads the first line of a multibulk request. */
  #readCount(bytes: Uint8Array, base: number, end: number): boolean {
    const count = this.#lines.read(bytes, base, end);
    if (count === LINE_INCOMPLETE) return false;
    if (count === LINE_TOO_LONG) return this.#fail('too big mbulk count string');
    if (count === LINE_INVALID || count > this.#limits.argumentsMax) {
      return this.#fail('invalid multibulk length');
    }
    this.#missing = count === LINE_NEGATIVE ? 0 : count;
    this.#args.isInline = false;
    this.#at = this.#lines.next - base;
    return true;
  }

  #readArguments(bytes: Uint8Array, base: number, end: number): boolean {
    const lines = this.#lines;
    const args = this.#args;
    const { bulkBytesMax, requestBytesMax } = this.#limits;
    let at = base + this.#at;
    let missing = this.#missing;
    let length = this.#bulkLength;
    while (missing > 0) {
      if (length === NO_BULK) {
        length = lines.read(bytes, at, end);
        // As in Redis, a line is validated only once it is complete, and its type is checked before its number.
        if (length === LINE_INCOMPLETE) {
          length = NO_BULK;
          break;
        }
        if (!isBulkLine(length, bytes[at]!)) return this.#fail(bulkLineProblem(length, bytes[at]!));
        at = lines.next;
        if (length > bulkBytesMax || at - base + length + BULK_END_BYTES > requestBytesMax) {
          this.#at = at - base;
          this.#missing = 0;
          this.#bulkLength = NO_BULK;
          this.#oversized = new OversizedRequest(this.#limitProblem(length), lines, missing, length);
          return false;
        }
      }
      const next = at + length + BULK_END_BYTES;
      if (next > end) break;
      args.add(at - base, length);
      at = next;
      length = NO_BULK;
      missing--;
    }
    this.#at = at - base;
    this.#missing = missing;
    this.#bulkLength = length;
    this.#isReady = missing === 0;
    return this.#isReady;
  }

  #limitProblem(length: number): string {
    const { bulkBytesMax, requestBytesMax } = this.#limits;
    if (length > bulkBytesMax) return `an argument of ${length} bytes is over the limit of ${bulkBytesMax}`;
    return `a command is over the limit of ${requestBytesMax} bytes; split it into smaller commands`;
  }

  #readInline(bytes: Uint8Array, base: number, end: number): boolean {
    const { inlineBytesMax, requestBytesMax } = this.#limits;
    const last = base + Math.min(inlineBytesMax, requestBytesMax - 1);
    const searchEnd = Math.min(end, last + 1);
    let at = base + this.#searched;
    while (at < searchEnd && bytes[at] !== LINE_FEED) at++;
    this.#searched = at - base;
    if (at > last) return this.#fail(`too big ${inlineBytesMax < requestBytesMax ? 'inline ' : ''}request`);
    if (at === end) return false;
    this.#searched = 0;
    const lineEnd = at > base && bytes[at - 1] === CARRIAGE_RETURN ? at - 1 : at;
    const line = bytes.subarray(base, lineEnd);
    const memory = splitInlineArguments(line, this.#args);
    if (memory === undefined) return this.#fail('unbalanced quotes in request');
    this.#unquoted = memory === line ? undefined : memory;
    this.#args.isInline = true;
    this.#at = at + 1 - base;
    this.#isReady = true;
    return true;
  }

  #fail(problem: string): false {
    this.stop();
    this.#handler.onProtocolError(`Protocol error: ${problem}`);
    return false;
  }
}
