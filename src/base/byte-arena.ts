/** Room for many short byte strings that are freed together. A buffer of its own would add about 300 bytes to each. */

const CHUNK_BYTES = 64 * 1024;
/** A longer string needs a buffer of its own, so that little of a chunk is wasted. */
export const ARENA_BYTES_MAX = CHUNK_BYTES / 16;
/** V8 keeps a shorter array in its heap, and asking for its buffer would move it out. */
export const ARENA_BYTES_MIN = 65;

export class ByteArena {
  /** Replaced when it is full, so read it after {@link reserve}. */
  chunk: Uint8Array = new Uint8Array(0);
  #usedBytes = 0;

  /** @param isShareable a new chunk is one that other threads can read. @returns the offset in {@link chunk}. */
  reserve(size: number, isShareable = false): number {
    if (this.#usedBytes + size > this.chunk.length) {
      this.chunk = new Uint8Array(
        isShareable ? new SharedArrayBuffer(CHUNK_BYTES) : new ArrayBuffer(CHUNK_BYTES),
      );
      this.#usedBytes = 0;
    }
    this.#usedBytes += size;
    return this.#usedBytes - size;
  }

  copy(bytes: Uint8Array, isShareable = false): Uint8Array {
    const at = this.reserve(bytes.length, isShareable);
    this.chunk.set(bytes, at);
    return this.chunk.subarray(at, at + bytes.length);
  }
}
