/** One direction of a proxied connection. Like TCP, it never reorders bytes and never continues after a gap. */
import type { Socket } from 'node:net';

interface StreamEnds {
  readonly from: string;
  readonly to: string;
  readonly source: Socket;
  readonly sink: Socket;
  readonly delayMs: (chunk?: Buffer) => number;
}

/** A half-close and a close travel behind the bytes. */
type Item = Buffer | 'end' | 'close';

/** With more bytes in flight, the sender must wait. */
const WINDOW_BYTES = 8 * 1024 * 1024;
/** A close that was held follows the held bytes after this time, so that the receiver acts on them first. */
const LINGER_MS = 100;

export class DelayedStream {
  readonly from: string;
  readonly to: string;
  readonly #ends: StreamEnds;
  readonly #queue: { readonly item: Item; dueMs: number }[] = [];
  #queuedBytes = 0;
  #deliver: (bytes: Buffer) => void;
  #holds = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(ends: StreamEnds) {
    this.from = ends.from;
    this.to = ends.to;
    this.#ends = ends;
    this.#deliver = (bytes) => ends.sink.write(bytes);
    ends.source.on('data', (bytes: Buffer) => this.push(bytes));
    ends.source.on('end', () => this.push('end'));
    ends.source.on('close', () => this.push('close'));
    ends.sink.on('drain', () => this.#flush());
  }

  push(item: Item): void {
    if (this.#ends.sink.destroyed) return;
    const chunk = typeof item === 'string' ? undefined : item;
    this.#queue.push({ item, dueMs: performance.now() + this.#ends.delayMs(chunk) });
    this.#queuedBytes += chunk?.length ?? 0;
    this.#flush();
  }

  /** Delivers nothing until {@link release}. */
  hold(): void {
    this.#holds++;
  }

  release(): void {
    this.#holds--;
    const closing = this.#queue.find(({ item }) => typeof item === 'string');
    if (closing !== undefined) closing.dueMs = performance.now() + LINGER_MS;
    this.#flush();
  }

  /** Passes all further bytes to `deliver` instead of the receiver. */
  divert(deliver: (bytes: Buffer) => void): void {
    this.#deliver = deliver;
  }

  /** Ends the connection at once. Bytes in flight are lost. */
  reset(): void {
    clearTimeout(this.#timer);
    this.#queue.length = 0;
    this.#ends.source.destroy();
    this.#ends.sink.destroy();
  }

  #flush(): void {
    clearTimeout(this.#timer);
    while (this.#holds === 0 && this.#queue.length > 0) {
      const waitMs = this.#queue[0]!.dueMs - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.#flush(), waitMs);
        break;
      }
      this.#send(this.#queue.shift()!.item);
    }
    const { source, sink } = this.#ends;
    if (this.#queuedBytes + sink.writableLength > WINDOW_BYTES) source.pause();
    else source.resume();
  }

  #send(item: Item): void {
    if (item === 'end') this.#ends.sink.end();
    else if (item === 'close') this.#ends.sink.destroySoon();
    else {
      this.#queuedBytes -= item.length;
      this.#deliver(item);
    }
  }
}
