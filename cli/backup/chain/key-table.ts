/**
 * An exact set of keys, each with a few bytes of payload, outside the JavaScript heap. A key costs about 20 bytes besides itself
 * and its payload. A `Map` would take several times that, and holds at most 2^24 entries.
 */
import { equalInLoop } from '../../../src/base/bytes.ts';
import type { KeyHasher } from '../../../src/ring/hash.ts';

const CHUNK_BYTES = 256 * 1024;
const LENGTH_BYTES = 2;

export class KeyTable {
  size = 0;
  readonly #hasher: KeyHasher;
  readonly #payloadBytes: number;
  /** Each holds `(u16 key length · key · payload) …`, and then a length of 0. */
  readonly #chunks: Buffer[] = [];
  #chunkUsed = CHUNK_BYTES;
  /** Open addressing. A slot holds an entry's position in the chunks plus 1, or 0 if it is free. */
  #slots = new Float64Array(1024);

  constructor(hasher: KeyHasher, payloadBytes = 0) {
    this.#hasher = hasher;
    this.#payloadBytes = payloadBytes;
  }

  get bytes(): number {
    return this.#chunks.length * CHUNK_BYTES + this.#slots.byteLength;
  }

  has(key: Uint8Array): boolean {
    return this.size > 0 && this.#slots[this.#slotOf(key)] !== 0;
  }

  /** A writable view of the key's payload. */
  get(key: Uint8Array): Uint8Array | undefined {
    const stored = this.#slots[this.#slotOf(key)]!;
    return stored === 0 ? undefined : this.#entryAt(stored - 1).payload;
  }

  /** @returns false, and changes nothing, if the table has the key. */
  add(key: Uint8Array, payload?: Uint8Array): boolean {
    const slot = this.#slotOf(key);
    if (this.#slots[slot] !== 0) return false;
    this.#slots[slot] = this.#append(key, payload) + 1;
    if (4 * ++this.size > 3 * this.#slots.length) this.#grow();
    return true;
  }

  /** In the order of insertion. */
  *entries(): Generator<{ key: Uint8Array; payload: Uint8Array; position: number }> {
    for (const [index, chunk] of this.#chunks.entries())
      for (let at = 0; chunk.readUInt16BE(at) > 0; at += this.#entryBytes(chunk.readUInt16BE(at)))
        yield this.#entryAt(index * CHUNK_BYTES + at);
  }

  /** The key's slot, or the free one that it would take. */
  #slotOf(key: Uint8Array): number {
    this.#hasher.hash(key);
    const mask = this.#slots.length - 1;
    for (let slot = this.#hasher.lo & mask; ; slot = (slot + 1) & mask) {
      const position = this.#slots[slot]! - 1;
      if (position < 0) return slot;
      const [chunk, at] = [this.#chunks[Math.floor(position / CHUNK_BYTES)]!, position % CHUNK_BYTES];
      if (chunk.readUInt16BE(at) === key.length && equalInLoop(chunk, at + LENGTH_BYTES, key, 0, key.length))
        return slot;
    }
  }

  #append(key: Uint8Array, payload: Uint8Array | undefined): number {
    const bytes = this.#entryBytes(key.length);
    if (this.#chunkUsed + bytes + LENGTH_BYTES > CHUNK_BYTES) {
      this.#chunks.push(Buffer.alloc(CHUNK_BYTES));
      this.#chunkUsed = 0;
    }
    const [chunk, at] = [this.#chunks.at(-1)!, this.#chunkUsed];
    chunk.writeUInt16BE(key.length, at);
    chunk.set(key, at + LENGTH_BYTES);
    if (payload !== undefined) chunk.set(payload, at + LENGTH_BYTES + key.length);
    this.#chunkUsed += bytes;
    return (this.#chunks.length - 1) * CHUNK_BYTES + at;
  }

  #entryAt(position: number): { key: Uint8Array; payload: Uint8Array; position: number } {
    const [chunk, at] = [this.#chunks[Math.floor(position / CHUNK_BYTES)]!, position % CHUNK_BYTES];
    const end = at + LENGTH_BYTES + chunk.readUInt16BE(at);
    return {
      key: chunk.subarray(at + LENGTH_BYTES, end),
      payload: chunk.subarray(end, end + this.#payloadBytes),
      position,
    };
  }

  #entryBytes(keyBytes: number): number {
    return LENGTH_BYTES + keyBytes + this.#payloadBytes;
  }

  #grow(): void {
    this.#slots = new Float64Array(2 * this.#slots.length);
    for (const { key, position } of this.entries()) this.#slots[this.#slotOf(key)] = position + 1;
  }
}
