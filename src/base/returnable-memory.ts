/**
 * Large buffers whose memory goes back to the operating system when they are freed.
 *
 * malloc keeps a freed block in the process unless the block has a mapping of its own. WebAssembly memories always do,
 * but each reserves 10 GiB of address space. Resizable buffers do too, but their views take twice as long to access,
 * and slow down any function that also sees ordinary views.
 */

/** glibc maps every block of this size separately. Other allocators do so at much smaller sizes. */
const MAPPED_BYTES_MIN = 32 * 1024 * 1024;
/** Up to this size, it does not matter if malloc keeps the block. */
const SMALL_BYTES_MAX = 2 * 1024 * 1024;

let mapped: WeakRef<ArrayBuffer>[] = [];
let resizedBytes = 0;

/** A zeroed buffer of at least `bytes` bytes. Only the pages that are written become resident. */
export function returnableBuffer(bytes: number): ArrayBuffer {
  if (bytes <= SMALL_BYTES_MAX) return new ArrayBuffer(bytes);
  const buffer = new ArrayBuffer(Math.max(bytes, MAPPED_BYTES_MIN));
  mapped = [...mapped.filter((each) => each.deref() !== undefined), new WeakRef(buffer)];
  return buffer;
}

/** Resizes a resizable buffer whose owner returns its memory itself, so that its growth calls for no garbage collection. */
export function resizeMapped(buffer: ArrayBuffer, bytes: number): void {
  const before = buffer.byteLength;
  buffer.resize(bytes);
  resizedBytes += bytes - before;
}

/** The size of the buffers with a mapping of their own that have not been collected. Much of it is not resident. */
export function mappedBytes(): number {
  return mapped.reduce((sum, each) => sum + (each.deref()?.byteLength ?? 0), resizedBytes);
}

/** `count` zeroed words in a {@link returnableBuffer}. */
export function returnableWords(count: number): Int32Array {
  return new Int32Array(returnableBuffer(count * 4), 0, count);
}

/**
 * Detaches a buffer, which frees it at once, even if a stale view still refers to it. From the first call on, V8 checks
 * each access to any typed array for that, so only a node that needs the memory should call it.
 */
export function discardBuffer(buffer: ArrayBuffer): void {
  buffer.transfer(0);
}
