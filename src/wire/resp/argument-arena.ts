/** Copies of many requests in shared buffers. With typed arrays of its own, a short request would take 600 bytes more. */
import { RequestArguments } from './request-arguments.js';

const CHUNK_BYTES = 64 * 1024;
const CHUNK_WINDOWS = 8192;
/** A larger request gets buffers of its own, so that little of a chunk is wasted. */
export const SHARED_BYTES_MAX = CHUNK_BYTES / 16;
const SHARED_WINDOWS_MAX = CHUNK_WINDOWS / 16;

export class ArgumentArena {
  #bytes = new Uint8Array(0);
  #usedBytes = 0;
  #windows = new Int32Array(0);
  #usedWindows = 0;

  clone(args: RequestArguments): RequestArguments {
    const [size, windowCount] = [args.size, 2 * args.count];
    if (size > SHARED_BYTES_MAX || windowCount > SHARED_WINDOWS_MAX) return args.clone();
    if (this.#usedBytes + size > this.#bytes.length) {
      this.#bytes = new Uint8Array(CHUNK_BYTES);
      this.#usedBytes = 0;
    }
    if (this.#usedWindows + windowCount > this.#windows.length) {
      this.#windows = new Int32Array(CHUNK_WINDOWS);
      this.#usedWindows = 0;
    }
    const copy = args.clone(
      new RequestArguments(this.#windows, this.#usedWindows),
      this.#bytes,
      this.#usedBytes,
    );
    this.#usedBytes += size;
    this.#usedWindows += windowCount;
    return copy;
  }
}
