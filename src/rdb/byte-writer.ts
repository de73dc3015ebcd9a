/** A growing buffer for the encodings of an RDB value. It pays for its work and its memory before it uses them. */
import { definite } from '../base/errors.ts';
import { holdScratch } from '../base/scratch-memory.ts';
import { spend, spendOnCopy } from '../base/work-meter.ts';
import { PREFIX } from './format.ts';

const FIRST_BYTES = 256;
const STRING_STEPS = 12;

export class ByteWriter {
  length = 0;
  readonly bytesMax: number;
  #buffer = Buffer.allocUnsafe(FIRST_BYTES);

  /** @param bytesMax a write beyond it throws KvError `TOO_LARGE`. */
  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** A view, which is valid until the next write. */
  get written(): Buffer {
    return this.#buffer.subarray(0, this.length);
  }

  byte(value: number): void {
    const at = this.#claim(1);
    this.#buffer[at] = value;
  }

  /** Little-endian, in two's complement. @param bytes at most 6. */
  integer(value: number, bytes: number): void {
    const at = this.#claim(bytes);
    this.#buffer.writeUIntLE(value < 0 ? value + 2 ** (8 * bytes) : value, at, bytes);
  }

  /** Little-endian, in two's complement. */
  integer64(value: bigint | number): void {
    const at = this.#claim(8);
    this.#buffer.writeBigUInt64LE(BigInt.asUintN(64, BigInt(value)), at);
  }

  /** RDB's encoding of a length or a count: big-endian, in 1, 2, 5 or 9 bytes. */
  count(value: bigint | number): void {
    if (value < 0x40) return this.byte(Number(value));
    const at = this.#claim(value < 0x4000 ? 2 : value < 2 ** 32 ? 5 : 9);
    if (value < 0x4000) this.#buffer.writeUInt16BE(0x4000 + Number(value), at);
    else if (value < 2 ** 32)
      this.#buffer.writeUInt32BE(Number(value), this.#buffer.writeUInt8(PREFIX.u32, at));
    else this.#buffer.writeBigUInt64BE(BigInt(value), this.#buffer.writeUInt8(PREFIX.u64, at));
  }

  /** @param data bytes, or their Latin-1. */
  raw(data: Uint8Array | string): void {
    spend(STRING_STEPS);
    spendOnCopy(data.length);
    const at = this.#claim(data.length);
    if (typeof data === 'string') this.#buffer.write(data, at, 'latin1');
    else this.#buffer.set(data, at);
  }

  /** {@link raw} behind its length. */
  string(data: Uint8Array | string): void {
    this.count(data.length);
    this.raw(data);
  }

  /** Fails early for a value that is known to need this many more bytes. @throws KvError `TOO_LARGE` */
  requireRoom(bytes: number): void {
    if (this.length + bytes <= this.bytesMax) return;
    throw definite(
      'TOO_LARGE',
      `the payload would have over ${this.bytesMax} bytes; copy this key with COPY or "kvcli export"`,
    );
  }

  /** It may replace the buffer. @returns the offset of the new bytes. */
  #claim(bytes: number): number {
    this.requireRoom(bytes);
    const at = this.length;
    if (at + bytes > this.#buffer.length) {
      const size = Math.min(this.bytesMax, Math.max(2 * at, at + bytes + FIRST_BYTES));
      holdScratch(size);
      spendOnCopy(at);
      const grown = Buffer.allocUnsafe(size);
      this.#buffer.copy(grown, 0, 0, at);
      this.#buffer = grown;
    }
    this.length += bytes;
    return at;
  }
}
