/** Copies into the pool of `Buffer`: allocating an `ArrayBuffer` costs more than the rest of a simulated message. */
export function pooledCopy(bytes: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.from(bytes);
  return new Uint8Array(buffer, byteOffset, length);
}
