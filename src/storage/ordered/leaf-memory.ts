/**
 * Reused buffers for the contents of leaves. A rewrite allocates little on V8's heap, so tens of megabytes of discarded
 * contents would pile up between garbage collections, and malloc would keep that memory.
 */
const BUFFER_BYTES = 32 * 1024;
const SPARE_MAX = 32;

const spare: ArrayBufferLike[] = [];

export function copyContent(bytes: Uint8Array): Uint8Array {
  if (bytes.length < BUFFER_BYTES / 4 || bytes.length > BUFFER_BYTES) return bytes.slice();
  const copy = new Uint8Array(spare.pop() ?? new ArrayBuffer(BUFFER_BYTES), 0, bytes.length);
  copy.set(bytes);
  return copy;
}

/** Takes back a result of {@link copyContent}, which must not be used again. */
export function recycleContent({ buffer }: Uint8Array): void {
  if (buffer.byteLength === BUFFER_BYTES && spare.length < SPARE_MAX) spare.push(buffer);
}
