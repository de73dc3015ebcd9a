/**
 * Splits a byte stream into frames, wherever the network fragments it.
 *
 * A complete frame is delivered as a view of the received bytes, without a copy. A partial frame is kept in a buffer
 * that grows with the bytes that have arrived, not with the length that its header claims. An invalid stream is
 * reported once, and the decoder ignores the rest of it.
 */
import { viewOf } from '../base/bytes.ts';
import { definite, type KvError } from '../base/errors.ts';
import { FRAME_BYTES_MAX } from '../base/limits.ts';
import { recycleMemory, takeMemory } from '../base/spare-memory.ts';
import { Frame, HEADER_BYTES, KEY_LENGTH_OFFSET, LENGTH_BYTES, LENGTH_MIN, TYPE_OFFSET } from './frame.ts';

export interface FrameHandler {
  /** The frame is valid only during the call. */
  onFrame(frame: Frame): void;
  /** The stream is malformed, or a frame exceeds the limit. `requestId` is 0 if it is unknown. */
  onRefused(error: KvError, requestId: number): void;
  /**
   * A prefetch hook, called before the next {@link FRAMES_AHEAD} frames are delivered. They lie between `at` and `end`
   * of `view`, and the last one may be incomplete.
   */
  onFramesAhead?(view: DataView, at: number, end: number): void;
}

/** The number of frames that one `onFramesAhead` call covers. */
export const FRAMES_AHEAD = 32;

const EMPTY: Uint8Array = new Uint8Array(0);
const PARTIAL_BYTES_FIRST = 1024;
/** Fewer bytes hold about two frames at most, which is not worth prefetching. */
const AHEAD_BYTES_MIN = 200;
const PARTIAL_BYTES_KEPT = 65536;
/** A frame up to this size gets its full buffer in one step; see `#reserve`. */
const WHOLE_BYTES_MAX = 2 * 1024 * 1024;

export class FrameDecoder {
  readonly #handler: FrameHandler;
  readonly #frameBytesMax: number;
  readonly #frame = new Frame();
  #partial: Uint8Array | undefined;
  #partialBytes = 0;
  #stopped = false;
  #isPaused = false;
  /** Bytes received but not decoded since {@link pause}. */
  #held: Uint8Array = EMPTY;

  constructor(handler: FrameHandler, frameBytesMax: number = FRAME_BYTES_MAX) {
    this.#handler = handler;
    this.#frameBytesMax = frameBytesMax;
  }

  /** The buffered bytes of an incomplete frame. */
  get pendingBytes(): number {
    return this.#partialBytes;
  }

  /** Ignores all further input. The handler may call this. */
  stop(): void {
    this.#stopped = true;
    // Do not return the buffer to the pool: the frame being handled may point into it.
    this.#partial = undefined;
    this.#partialBytes = 0;
    this.#held = EMPTY;
  }

  /** Stops delivering frames until {@link resume}. The handler may call this. */
  pause(): void {
    this.#isPaused = true;
  }

  /** Delivers the frames that arrived during the pause, until the handler pauses again. */
  resume(): void {
    this.#isPaused = false;
    const held = this.#held;
    this.#held = EMPTY;
    if (held.length > 0) this.#held = this.#consume(held);
  }

  /** Consumes the next bytes of the stream, and delivers every frame that they complete. */
  push(chunk: Uint8Array): void {
    if (this.#isPaused) return this.#hold(chunk);
    const rest = this.#consume(chunk);
    if (rest.length > 0) this.#hold(rest);
  }

  /**
   * Delivers complete frames and buffers a partial one. Returns the bytes left undecoded because the handler paused.
   */
  #consume(chunk: Uint8Array): Uint8Array {
    let from = 0;
    if (this.#partialBytes > 0) {
      from = this.#completePartial(chunk);
      if (this.#partialBytes > 0) return EMPTY;
    }
    if (this.#stopped || from === chunk.length) return EMPTY;
    if (!this.#isPaused) from = this.#decode(chunk, from);
    if (this.#stopped) return EMPTY;
    if (this.#isPaused) return chunk.subarray(from);
    if (from < chunk.length) this.#bufferPartial(chunk, from);
    return EMPTY;
  }

  /** Copies the bytes, because the receive buffer is reused. The socket is paused too, so there are few of them. */
  #hold(bytes: Uint8Array): void {
    const held = new Uint8Array(this.#held.length + bytes.length);
    held.set(this.#held);
    held.set(bytes, this.#held.length);
    this.#held = held;
  }

  /** Delivers the complete frames in `chunk`, starting at `from`. Returns the offset of the first undelivered byte. */
  #decode(chunk: Uint8Array, from: number): number {
    const frame = this.#frame;
    if (frame.bytes.buffer !== chunk.buffer) {
      frame.bytes = new Uint8Array(chunk.buffer);
      frame.view = new DataView(chunk.buffer);
    }
    let at = chunk.byteOffset + from;
    const end = chunk.byteOffset + chunk.length;
    let ahead = 0;
    while (end - at >= LENGTH_BYTES && !this.#stopped && !this.#isPaused) {
      if (ahead === 0) {
        ahead = FRAMES_AHEAD;
        if (end - at > AHEAD_BYTES_MIN) this.#handler.onFramesAhead?.(frame.view, at, end);
      }
      ahead--;
      const length = frame.view.getUint32(at);
      if (!this.#isAcceptable(length, frame.view, at, end)) break;
      const next = at + LENGTH_BYTES + length;
      if (next > end) break;
      if (!this.#emit(at, length)) break;
      at = next;
    }
    return at - chunk.byteOffset;
  }

  #emit(at: number, length: number): boolean {
    const { view } = this.#frame;
    const frame = this.#frame;
    frame.type = view.getUint8(at + TYPE_OFFSET);
    frame.flags = view.getUint8(at + 5);
    frame.keyLength = view.getUint16(at + KEY_LENGTH_OFFSET);
    frame.id = view.getUint32(at + 8);
    frame.keyStart = at + HEADER_BYTES;
    frame.bodyStart = frame.keyStart + frame.keyLength;
    frame.bodyLength = length - LENGTH_MIN - frame.keyLength;
    if (frame.bodyLength < 0) {
      this.#refuse(definite('PROTOCOL', 'a frame is shorter than its key'), frame.id);
      return false;
    }
    // A handler may push into another decoder but never into this one, so the frame object is intact afterwards.
    this.#handler.onFrame(frame);
    return true;
  }

  /**
   * Validates the length field. For an oversized frame it waits for the header, so that the error has the request id.
   */
  #isAcceptable(length: number, view: DataView, at: number, end: number): boolean {
    if (length < LENGTH_MIN) {
      this.#refuse(definite('PROTOCOL', `a frame of ${length} bytes is shorter than its header`), 0);
      return false;
    }
    if (length > this.#frameBytesMax) {
      if (end - at < HEADER_BYTES) return false;
      const message = `a frame of ${length} bytes exceeds the limit of ${this.#frameBytesMax}`;
      this.#refuse(definite('TOO_LARGE', message), view.getUint32(at + 8));
      return false;
    }
    return true;
  }

  #refuse(error: KvError, requestId: number): void {
    this.stop();
    this.#handler.onRefused(error, requestId);
  }

  #bufferPartial(chunk: Uint8Array, from: number): void {
    const bytes = chunk.length - from;
    if (this.#partial === undefined || this.#partial.length < bytes) {
      this.#partial = takeMemory(Math.max(PARTIAL_BYTES_FIRST, bytes));
    }
    this.#partial.set(chunk.subarray(from), 0);
    this.#partialBytes = bytes;
  }

  /** Appends to the partial frame. Returns the number of bytes consumed from `chunk`. */
  #completePartial(chunk: Uint8Array): number {
    let from = 0;
    while (from < chunk.length && this.#partialBytes > 0) {
      const missing = this.#missing();
      const take = Math.min(missing, chunk.length - from);
      this.#reserve(this.#partialBytes + take);
      this.#partial!.set(chunk.subarray(from, from + take), this.#partialBytes);
      this.#partialBytes += take;
      from += take;
      if (take === missing) this.#decodePartial();
    }
    return from;
  }

  /** The bytes needed to complete the length field, the header of an oversized frame, or the whole frame. */
  #missing(): number {
    if (this.#partialBytes < LENGTH_BYTES) return LENGTH_BYTES - this.#partialBytes;
    const length = viewOf(this.#partial!).getUint32(0);
    const needed = length > this.#frameBytesMax ? HEADER_BYTES : LENGTH_BYTES + length;
    return needed - this.#partialBytes;
  }

  #decodePartial(): void {
    const held = this.#partial!.subarray(0, this.#partialBytes);
    const taken = this.#decode(held, 0);
    if (taken > 0) {
      this.#partialBytes = 0;
      // Release a large buffer, because the next partial frame is probably small.
      if (this.#partial !== undefined && this.#partial.length > PARTIAL_BYTES_KEPT) {
        recycleMemory(this.#partial);
        this.#partial = undefined;
        this.#frame.release();
      }
    }
  }

  /**
   * Grows the partial buffer to at most twice the bytes received, so that a sender cannot exhaust memory by announcing
   * long frames. As an exception that saves copies, a frame of up to {@link WHOLE_BYTES_MAX} gets its full size once
   * {@link PARTIAL_BYTES_KEPT} of it have arrived.
   */
  #reserve(bytes: number): void {
    const held = this.#partial!;
    if (held.length >= bytes) return;
    const whole = this.#partialBytes < PARTIAL_BYTES_KEPT ? 0 : this.#partialBytes + this.#missing();
    const step = whole <= WHOLE_BYTES_MAX ? whole : 0;
    const limit = whole || this.#frameBytesMax + LENGTH_BYTES;
    const grown = takeMemory(Math.min(Math.max(bytes, held.length * 2, step), limit));
    grown.set(held.subarray(0, this.#partialBytes));
    recycleMemory(held);
    this.#partial = grown;
  }
}
