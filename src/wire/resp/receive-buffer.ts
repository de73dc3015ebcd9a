/**
 * Holds a parser's input between reads: an incomplete request, or data received while paused. The buffer doubles as
 * data actually arrives, and is compacted only after at least as many bytes have been consumed as remain. Each byte is
 * therefore copied an amortized constant number of times.
 */
import { copyRange } from '../../base/bytes.ts';

const EMPTY: Uint8Array = new Uint8Array(0);
const BUFFER_BYTES_FIRST = 1024;
/** A larger buffer is freed when it empties, because the next request is probably small. */
const BUFFER_BYTES_KEPT = 16 * 1024;

export class ReceiveBuffer {
  /** The contents are `bytes` from `start` to `end`. The array is replaced on growth. */
  bytes: Uint8Array = EMPTY;
  start = 0;
  end = 0;

  get length(): number {
    return this.end - this.start;
  }

  /**
   * Appends `size` bytes of `source`, starting at `from`.
   * @param sizeMax the expected final size, which caps the doubling.
   */
  append(source: Uint8Array, from: number, size: number, sizeMax: number): void {
    const used = this.length;
    if (this.end + size > this.bytes.length) this.#makeRoom(used + size, sizeMax);
    copyRange(this.bytes, this.end, source, from, size);
    this.end += size;
  }

  /** Discards everything before `start`. */
  dropTo(start: number): void {
    if (start === this.end) this.clear();
    else this.start = start;
  }

  /** Removes the last `size` bytes. */
  dropLast(size: number): void {
    this.end -= size;
  }

  clear(): void {
    this.start = 0;
    this.end = 0;
    if (this.bytes.length > BUFFER_BYTES_KEPT) this.bytes = EMPTY;
  }

  #makeRoom(needed: number, sizeMax: number): void {
    const used = this.length;
    if (needed <= this.bytes.length && this.start >= used) {
      this.bytes.copyWithin(0, this.start, this.end);
    } else {
      const doubled = Math.min(used * 2, sizeMax);
      const grown = new Uint8Array(Math.max(needed, doubled, BUFFER_BYTES_FIRST));
      grown.set(this.bytes.subarray(this.start, this.end));
      this.bytes = grown;
    }
    this.start = 0;
    this.end = used;
  }
}
