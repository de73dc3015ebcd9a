/** A buffer for replies that complete out of order and cannot be sent yet. */
import type { ByteSink } from './reply-writer.ts';

const EMPTY: Uint8Array = new Uint8Array(0);
const BUFFER_BYTES_FIRST = 1024;
/** A buffer larger than this is freed on release. */
const BUFFER_BYTES_KEPT = 256 * 1024;

/** Grows on demand, and is reused after {@link release}. */
export class HeldBytes implements ByteSink {
  /** Replaced on growth, so read it after {@link reserve}. Allocated lazily, because most connections never need it. */
  bytes: Uint8Array = EMPTY;
  #length = 0;

  /** The number of bytes reserved. */
  get length(): number {
    return this.#length;
  }

  /** Reserves `size` more bytes, and returns the offset at which to write them. */
  reserve(size: number): number {
    const at = this.#length;
    if (at + size > this.bytes.length) this.#grow(at + size);
    this.#length = at + size;
    return at;
  }

  /** Removes the bytes from `start` on, and returns them. A large buffer is handed over instead of copied. */
  take(start: number): Uint8Array {
    const [bytes, end] = [this.bytes, this.#length];
    this.#length = start;
    if (bytes.length <= BUFFER_BYTES_KEPT) return bytes.slice(start, end);
    this.bytes = bytes.slice(0, start);
    return bytes.subarray(start, end);
  }

  /** Discards the contents. */
  release(): void {
    this.#length = 0;
    if (this.bytes.length > BUFFER_BYTES_KEPT) this.bytes = EMPTY;
  }

  #grow(needed: number): void {
    const grown = new Uint8Array(Math.max(needed, this.bytes.length * 2, BUFFER_BYTES_FIRST));
    grown.set(this.bytes.subarray(0, this.#length));
    this.bytes = grown;
  }
}
