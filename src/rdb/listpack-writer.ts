/** Builds a listpack: `u32 bytes · u16 elements · element … · 0xff`. Each element ends with its size, for reading backwards. */
import type { ByteWriter } from './byte-writer.ts';
import { backLengthBytes } from './packed.ts';

const HEADER_BYTES = 6;
const COUNT_UNKNOWN = 0xffff;
const END = 0xff;

export class ListpackWriter {
  readonly #out: ByteWriter;
  #count = 0;

  /** @param scratch its contents are discarded. */
  constructor(scratch: ByteWriter) {
    this.#out = scratch;
    scratch.length = 0;
    scratch.integer(0, HEADER_BYTES);
  }

  get bytes(): number {
    return this.#out.length;
  }

  /** @param value a signed 64-bit integer. */
  integer(value: bigint | number): void {
    const [out, start] = [this.#out, this.bytes];
    if (value >= 0 && value < 0x80) out.byte(Number(value));
    else if (value >= -(2 ** 31) && value < 2 ** 31) {
      const isShort = value >= -(2 ** 15) && value < 2 ** 15;
      out.byte(isShort ? 0xf1 : 0xf3);
      out.integer(Number(value), isShort ? 2 : 4);
    } else {
      out.byte(0xf4);
      out.integer64(value);
    }
    this.#endElement(start);
  }

  /** @param text in Latin-1. */
  string(text: string): void {
    const [out, start, { length }] = [this.#out, this.bytes, text];
    if (length < 0x40) out.byte(0x80 | length);
    else if (length < 0x1000) {
      out.byte(0xe0 | (length >>> 8));
      out.byte(length & 0xff);
    } else {
      out.byte(0xf0);
      out.integer(length, 4);
    }
    out.raw(text);
    this.#endElement(start);
  }

  /** The result is a view of the scratch buffer. */
  finish(): Uint8Array {
    this.#out.byte(END);
    const { written } = this.#out;
    written.writeUInt16LE(Math.min(this.#count, COUNT_UNKNOWN), written.writeUInt32LE(written.length));
    return written;
  }

  /** The size has seven bits per byte, highest first. All bytes but the first have their top bit set. */
  #endElement(start: number): void {
    const size = this.bytes - start;
    const last = backLengthBytes(size) - 1;
    for (let i = last; i >= 0; i--) this.#out.byte(((size >>> (7 * i)) & 0x7f) | (i === last ? 0 : 0x80));
    this.#count++;
  }
}
