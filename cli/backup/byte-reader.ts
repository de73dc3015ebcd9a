/** Reads exact numbers of bytes from a stream of chunks. Memory follows the bytes that arrive, not the number asked for. */

export class ByteReader {
  /** The bytes consumed so far. */
  position = 0;
  readonly #chunks: AsyncIterator<Uint8Array>;
  #pending: Uint8Array = new Uint8Array(0);

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Resolves with fewer than `length` bytes only at the end of the stream. */
  async read(length: number): Promise<Buffer> {
    const parts: Uint8Array[] = [];
    for (let missing = length; missing > 0;) {
      if (this.#pending.length === 0) {
        const { done, value } = await this.#chunks.next();
        if (done) break;
        this.#pending = value;
      }
      const part = this.#pending.subarray(0, missing);
      this.#pending = this.#pending.subarray(part.length);
      parts.push(part);
      missing -= part.length;
      this.position += part.length;
    }
    return Buffer.concat(parts);
  }
}
