/**
 * A process-wide pool of large arrays, reused for frames and records. V8 runs a full garbage collection for every few
 * tens of megabytes of arrays allocated, which costs more than all the copying of large values.
 * Small, short-lived copies share blocks instead.
 */

/** Smaller arrays are cheap to allocate, and are not pooled. */
const BYTES_MIN = 64 * 1024;
const SPARE_BYTES_MAX = 16 * 1024 * 1024;
/** An array of this size that does not fit in the pool stays available until the garbage collector frees it. */
const OVERFLOW_BYTES_MIN = 2 * 1024 * 1024;
const OVERFLOW_ARRAYS_MAX = 32;
/** A pooled array may be at most this many times longer than requested. */
const WASTE_MAX = 2;

/** V8 keeps an array of up to this size on its heap, where it is cheap. */
const HEAP_BYTES_MAX = 64;
const BLOCK_BYTES = 2048;

let block = new ArrayBuffer(BLOCK_BYTES);
let blockEnd = 0;
const spare: Uint8Array[] = [];
let spareBytes = 0;
let spareBytesMax = SPARE_BYTES_MAX;
/** The length is kept apart, because a dereference can keep an array alive through a collection. */
const overflow: { readonly length: number; readonly memory: WeakRef<Uint8Array> }[] = [];

/** An array of at least `bytes` bytes, with unspecified contents. */
export function takeMemory(bytes: number): Uint8Array {
  if (bytes < BYTES_MIN) return new Uint8Array(bytes);
  const at = indexOfFit(spare, bytes);
  // Sizes are rounded up, so that records of similar size can reuse the same array.
  if (at < 0) return takeOverflow(bytes) ?? new Uint8Array(Math.ceil(bytes / BYTES_MIN) * BYTES_MIN);
  const [memory] = spare.splice(at, 1);
  spareBytes -= memory!.length;
  return memory!;
}

function indexOfFit(arrays: readonly { readonly length: number }[], bytes: number): number {
  return arrays.findIndex(({ length }) => length >= bytes && length <= bytes * WASTE_MAX);
}

function takeOverflow(bytes: number): Uint8Array | undefined {
  const at = indexOfFit(overflow, bytes);
  return at < 0 ? undefined : (overflow.splice(at, 1)[0]!.memory.deref() ?? takeOverflow(bytes));
}

/** Returns an array to the pool. It must span its whole buffer, and neither it nor any view of it may be used again. */
export function recycleMemory(memory: Uint8Array): void {
  const { length } = memory;
  if (length < BYTES_MIN) return;
  if (spareBytes + length <= spareBytesMax) {
    spare.push(memory);
    spareBytes += length;
  } else if (length >= OVERFLOW_BYTES_MIN) {
    if (overflow.length === OVERFLOW_ARRAYS_MAX) overflow.shift();
    overflow.push({ length, memory: new WeakRef(memory) });
  }
}

/** For a process with a small memory limit. */
export function limitSpareMemory(bytes: number): void {
  spareBytesMax = Math.min(SPARE_BYTES_MAX, bytes);
}

/** Leaves the pooled arrays to the garbage collector. */
export function dropSpareMemory(): void {
  spare.length = spareBytes = 0;
}

/** A copy that may share a small buffer with others, and keeps all of it alive. Use it only for the duration of a request. */
export function transientCopy(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  if (length <= HEAP_BYTES_MAX || length > BLOCK_BYTES / 2) return new Uint8Array(bytes);
  if (blockEnd + length > BLOCK_BYTES) {
    block = new ArrayBuffer(BLOCK_BYTES);
    blockEnd = 0;
  }
  const copy = new Uint8Array(block, blockEnd, length);
  blockEnd += length;
  copy.set(bytes);
  return copy;
}

/** An array of `count` 32-bit words, with unspecified contents. */
export function takeWords(count: number): Int32Array {
  return new Int32Array(takeMemory(count * 4).buffer, 0, count);
}

/** Returns an array from {@link takeWords} to the pool. It must start at offset 0 and must not be used again. */
export function recycleWords(words: Int32Array): void {
  recycleMemory(new Uint8Array(words.buffer));
}
