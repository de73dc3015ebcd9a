/**
 * A connection that carries frames. It decodes incoming bytes for its consumer, and buffers outgoing frames in its
 * outbox. The consumer can be replaced: a connection whose HELLO identifies a peer becomes a peer link.
 */
import type { KvError } from '../base/errors.ts';
import type { Connection, ConnectionHandler } from '../ports/network.ts';
import { writeError } from './error-message.ts';
import type { Frame } from './frame.ts';
import { FrameDecoder, type FrameHandler } from './frame-decoder.ts';
import { type Flusher, Outbox } from './outbox.ts';

export interface FrameConsumer {
  /** The frame is valid only during the call. */
  onFrame(frame: Frame): void;
  /** See {@link FrameHandler}. */
  onFramesAhead?(view: DataView, at: number, end: number): void;
  /** The connection's write buffer has drained. */
  onDrain?(): void;
  /** No further callback follows. */
  onClosed(error?: Error): void;
}

/** A partial frame that grows by less than this between two checks counts as stuck. */
const PROGRESS_BYTES_MIN = 1024;

export class FrameConnection implements ConnectionHandler, FrameHandler {
  readonly connection: Connection;
  readonly outbox: Outbox;
  consumer: FrameConsumer;
  readonly #decoder = new FrameDecoder(this);
  #received = 0;
  #receivedAtLastCheck = 0;
  #pendingAtLastCheck = 0;
  #isPaused = false;

  constructor(connection: Connection, flusher: Flusher, consumer: FrameConsumer) {
    this.connection = connection;
    this.outbox = new Outbox(connection, flusher);
    this.consumer = consumer;
  }

  onData(bytes: Uint8Array): void {
    this.#received += bytes.length;
    // The owner may have resumed the socket after holding input back for a reason of its own.
    if (this.#isPaused) this.connection.pause();
    this.#decoder.push(bytes);
  }

  /** The buffered bytes of an incomplete frame. */
  get pendingBytes(): number {
    return this.#decoder.pendingBytes;
  }

  /** Whether a whole frame has arrived. */
  get hasFrame(): boolean {
    return this.#received > this.#decoder.pendingBytes;
  }

  onDrain(): void {
    this.consumer.onDrain?.();
  }

  onClose(error?: Error): void {
    this.#decoder.stop();
    this.outbox.close();
    this.consumer.onClosed(error);
  }

  onFrame(frame: Frame): void {
    this.consumer.onFrame(frame);
  }

  onFramesAhead(view: DataView, at: number, end: number): void {
    this.consumer.onFramesAhead?.(view, at, end);
  }

  onRefused(error: KvError, requestId: number): void {
    this.refuse(requestId, error);
  }

  /** Sends an error, and then closes the connection. */
  refuse(requestId: number, error: KvError): void {
    this.#decoder.stop();
    writeError(this.outbox, requestId, error.code, error.message, error.definite);
    this.outbox.flush();
    this.connection.end();
    // Drop the replies to requests still in flight, which would otherwise be written to a closed connection.
    this.outbox.close();
  }

  /** Applies backpressure: stops reading from the socket, and stops delivering frames that have already arrived. */
  pause(): void {
    this.#isPaused = true;
    this.#decoder.pause();
    this.connection.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#decoder.resume();
    // Delivering the buffered frames may have paused the connection again.
    if (!this.#isPaused) this.connection.resume();
  }

  /**
   * Whether the same frame has been incomplete since the previous call, with almost no progress. Called periodically to
   * detect senders that never finish a frame.
   */
  isStuck(): boolean {
    const { pendingBytes } = this.#decoder;
    const received = this.#received - this.#receivedAtLastCheck;
    const isSameFrame = this.#pendingAtLastCheck > 0 && pendingBytes === this.#pendingAtLastCheck + received;
    this.#receivedAtLastCheck = this.#received;
    this.#pendingAtLastCheck = pendingBytes;
    return !this.#isPaused && isSameFrame && received < PROGRESS_BYTES_MIN;
  }
}
