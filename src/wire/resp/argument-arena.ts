/** Copies of many requests in shared buffers. With typed arrays of its own, a short request would take 600 bytes more. */
import { ARENA_BYTES_MAX, ByteArena } from '../../base/byte-arena.ts';
import { RequestArguments } from './request-arguments.ts';

const CHUNK_WINDOWS = 8192;
const SHARED_WINDOWS_MAX = CHUNK_WINDOWS / 16;
/** So many requests probably run on the worker, which reads a shareable chunk without a copy. */
const SHAREABLE_AFTER = 8192;
/** V8 starts no collection for the sake of such chunks, so the requests' objects must not be few beside them. */
const SHAREABLE_MEAN_BYTES_MAX = 2048;

export class ArgumentArena {
  readonly #bytes = new ByteArena();
  #windows = new Int32Array(0);
  #usedWindows = 0;
  #count = 0;
  #size = 0;

  clone(args: RequestArguments): RequestArguments {
    const [size, windowCount] = [args.size, 2 * args.count];
    if (size > ARENA_BYTES_MAX || windowCount > SHARED_WINDOWS_MAX) return args.clone();
    this.#size += size;
    const isShareable =
      ++this.#count > SHAREABLE_AFTER && this.#size <= this.#count * SHAREABLE_MEAN_BYTES_MAX;
    const at = this.#bytes.reserve(size, isShareable);
    if (this.#usedWindows + windowCount > this.#windows.length) {
      this.#windows = new Int32Array(CHUNK_WINDOWS);
      this.#usedWindows = 0;
    }
    const copy = args.clone(new RequestArguments(this.#windows, this.#usedWindows), this.#bytes.chunk, at);
    this.#usedWindows += windowCount;
    return copy;
  }
}
