/**
 * The send buffer of one connection. Frames are encoded directly into a reused buffer, and all frames of one event-loop
 * turn are sent in one write. This batching is the largest single saving on the request path.
 */
import { recycleMemory, takeMemory } from '../base/spare-memory.ts';
import type { Clock } from '../ports/clock.ts';
import type { Connection } from '../ports/network.ts';
import { HEADER_BYTES, LENGTH_BYTES } from './frame.ts';

const BUFFER_BYTES_FIRST = 4096;
/** With this many bytes buffered, the outbox writes before the end of the turn. */
const EARLY_FLUSH_BYTES = 256 * 1024;
/** A buffer that grew beyond this size is released after the write. */
const BUFFER_BYTES_KEPT = 256 * 1024;
/** The same for a client's connection, of which there may be thousands. */
const CLIENT_BUFFER_BYTES_KEPT = 32 * 1024;

/** Flushes all outboxes of a node together, once per turn. */
export class Flusher {
  readonly #clock: Clock;
  #dirty: Outbox[] = [];
  #flushing: Outbox[] = [];
  readonly #collecting: (() => void)[] = [];
  #scheduled = false;
  readonly #run = () => this.#flushAll();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Schedules a flush of `outbox` for the end of this turn. */
  add(outbox: Outbox): void {
    this.#dirty.push(outbox);
    this.#schedule();
  }

  /**
   * Calls `write` at the end of this turn, before any flush, so that a caller can batch a turn's requests in one
   * message.
   */
  beforeFlush(write: () => void): void {
    this.#collecting.push(write);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.defer(this.#run);
  }

  #flushAll(): void {
    // Callbacks that are added during this loop run too.
    for (let i = 0; i < this.#collecting.length; i++) this.#collecting[i]!();
    clear(this.#collecting);
    this.#scheduled = false;
    const batch = this.#dirty;
    this.#dirty = this.#flushing;
    this.#flushing = batch;
    for (let i = 0; i < batch.length; i++) batch[i]!.flush();
    clear(batch);
  }
}

/** Assigning `length` calls into the V8 runtime, which is slower than popping a few elements. */
function clear(array: unknown[]): void {
  while (array.length > 0) array.pop();
}

export class Outbox {
  /** The buffer for frames. Growing replaces it, so read this field after `begin` or `reserve`. */
  bytes: Uint8Array = new Uint8Array(BUFFER_BYTES_FIRST);
  view = new DataView(this.bytes.buffer);
  /** The total bytes passed to the connection. */
  sentBytes = 0;
  /** For a client's connection: called when {@link pendingBytes} has changed, unless it was small and still is. */
  onBacklog: (() => void) | undefined;
  #length = 0;
  #dirty = false;
  #isBackedUp = false;
  #connection: Connection | undefined;
  readonly #flusher: Flusher;

  constructor(connection: Connection, flusher: Flusher) {
    this.#connection = connection;
    this.#flusher = flusher;
  }

  /** Unsent bytes, both here and in the connection's buffer. */
  get pendingBytes(): number {
    return this.#length + (this.#connection?.bufferedBytes ?? 0);
  }

  /** The total bytes of all frames so far, sent or not. */
  get writtenBytes(): number {
    return this.sentBytes + this.#length;
  }

  /** Whether the last write was incomplete or much is buffered. Otherwise {@link pendingBytes} is known to be small. */
  get isCongested(): boolean {
    return this.#isBackedUp || this.#length >= EARLY_FLUSH_BYTES;
  }

  /** False once the connection has closed. Frames are then dropped. */
  get isOpen(): boolean {
    return this.#connection !== undefined;
  }

  /**
   * Starts a frame: writes its header, and reserves space for the key and the body. The caller writes them into `bytes`
   * or `view` at the returned offset. The frame is sent at the end of the turn.
   * @param sharedBytes the end of the body, which the caller passes to {@link sendShared} instead.
   */
  begin(
    type: number,
    flags: number,
    id: number,
    keyBytes: number,
    bodyBytes: number,
    sharedBytes = 0,
  ): number {
    const size = HEADER_BYTES + keyBytes + bodyBytes;
    const at = this.reserve(size - sharedBytes);
    const view = this.view;
    view.setUint32(at, size - LENGTH_BYTES);
    view.setUint32(at + 4, ((type << 24) | (flags << 16) | keyBytes) >>> 0);
    view.setUint32(at + 8, id);
    return at + HEADER_BYTES;
  }

  /**
   * Reserves `size` bytes without a frame header. The caller must write them into `bytes` at the returned offset before
   * it reserves more. They are sent at the end of the turn.
   */
  reserve(size: number): number {
    // Batching gains nothing beyond this size. It also moves the backlog to the connection, whose owner bounds it.
    if (this.#length >= EARLY_FLUSH_BYTES) this.#send();
    const at = this.#length;
    this.#length = at + size;
    if (at + size > this.bytes.length) this.#grow(at);
    if (!this.#dirty) {
      this.#dirty = true;
      this.#flusher.add(this);
    }
    return at;
  }

  /** Sends the buffered bytes and then these, now and without copying them. They must never change. */
  sendShared(bytes: Uint8Array): void {
    this.#send();
    this.sentBytes += bytes.length;
    const connection = this.#connection;
    this.#isBackedUp = !(connection?.writeShared?.(bytes) ?? connection?.write(bytes) ?? true);
    this.onBacklog?.();
  }

  /** Writes the buffered bytes. Apart from the flusher, call this only where a write follows anyway, or before closing. */
  flush(): void {
    this.#dirty = false;
    this.#send();
  }

  #send(): void {
    if (this.#length === 0) return;
    const length = this.#length;
    this.#length = 0;
    this.sentBytes += length;
    const { bytes, onBacklog } = this;
    const wasBackedUp = this.#isBackedUp;
    // A connection with a backlog keeps the array, and a few bytes must not pin a whole buffer.
    const isCopied = wasBackedUp && length < bytes.length / 2;
    const sent = this.#connection?.tryWrite?.(bytes, length) ?? 0;
    const isTaken =
      sent === length ||
      (this.#connection?.write(isCopied ? bytes.slice(sent, length) : bytes.subarray(sent, length)) ?? true);
    this.#isBackedUp = !isTaken;
    const isLarge = bytes.length > (onBacklog === undefined ? BUFFER_BYTES_KEPT : CLIENT_BUFFER_BYTES_KEPT);
    if (isLarge || wasBackedUp || !isTaken) onBacklog?.();
    if (isTaken || isCopied) {
      if (!isLarge) return;
      recycleMemory(bytes);
    }
    this.#replace(BUFFER_BYTES_FIRST);
  }

  /** Discards the buffered frames and all later ones. */
  close(): void {
    this.#connection = undefined;
    this.#length = 0;
    this.#replace(BUFFER_BYTES_FIRST);
  }

  #replace(bytes: number): void {
    this.bytes = takeMemory(bytes);
    this.view = new DataView(this.bytes.buffer);
  }

  #grow(usedBytes: number): void {
    const old = this.bytes;
    this.#replace(Math.max(this.#length, old.length * 2));
    this.bytes.set(old.subarray(0, usedBytes), 0);
    recycleMemory(old);
    if (this.bytes.length > CLIENT_BUFFER_BYTES_KEPT) this.onBacklog?.();
  }
}
