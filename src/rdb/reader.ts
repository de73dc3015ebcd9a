/**
 * Reads the lengths, numbers and strings of RDB, from memory or through a window onto a file. The input is untrusted: the reader
 * checks each length against the remaining input and its limits before it allocates.
 */
import { definite, KvError } from '../base/errors.ts';
import { formatBytes } from '../base/quantity.ts';
import { holdScratch } from '../base/scratch-memory.ts';
import { spend, spendOnCopy, spendOnScan } from '../base/work-meter.ts';
import { PREFIX } from './format.ts';
import { decompressLzf, LZF_RATIO_MAX } from './lzf.ts';

/** Bytes that need not fit in memory. */
export interface ByteSource {
  readonly length: number;
  /** At least `count` bytes from `offset` on, which must exist. The source never changes the result. */
  read(offset: number, count: number): Buffer;
}

export interface ReaderLimits {
  /** Of one string after decompression. A packed encoding, such as a listpack, is one string. */
  readonly stringBytesMax: number;
  /** Of all strings together; unlimited by default. */
  readonly totalBytesMax?: number;
}

/** The input is damaged, cut or of an unknown format. */
export class MalformedRdb extends KvError {
  /** Of the first byte after those that revealed the problem. */
  readonly offset: number;

  constructor(problem: string, offset: number) {
    super('BAD_REQUEST', problem, { definite: true });
    this.offset = offset;
  }
}

export const CUT_SHORT = 'the data ends too early';
const INTEGER_BYTES: Readonly<Record<number, number>> = {
  [PREFIX.int8]: 1,
  [PREFIX.int16]: 2,
  [PREFIX.int32]: 4,
};
const NO_BYTES: Buffer = Buffer.alloc(0);

/** Every method throws {@link MalformedRdb}, and those that return a string also KvError `TOO_LARGE`. */
export class RdbReader {
  offset: number;
  /** How much longer the skipped strings would be after decompression. */
  skippedGrowthBytes = 0;
  readonly #source: ByteSource;
  readonly #limits: ReaderLimits;
  #window = NO_BYTES;
  #windowOffset = 0;
  #totalBytes = 0;

  constructor(source: ByteSource | Uint8Array, limits: ReaderLimits, offset = 0) {
    this.#source = source instanceof Uint8Array ? sourceOf(source) : source;
    this.#limits = limits;
    this.offset = offset;
  }

  get remaining(): number {
    return this.#source.length - this.offset;
  }

  malformed(problem: string): MalformedRdb {
    return new MalformedRdb(problem, this.offset);
  }

  byte(): number {
    const at = this.#take(1);
    return this.#window[at]!;
  }

  /** The result refers to the input. */
  raw(count: number): Buffer {
    const at = this.#take(count);
    return this.#window.subarray(at, at + count);
  }

  skip(count: number): void {
    if (count > this.remaining) throw new MalformedRdb(CUT_SHORT, this.offset);
    this.offset += count;
  }

  /** A length or any other unsigned number. It is rounded above 2^53. */
  length(): number {
    return Number(this.#lengthAfter(this.byte()));
  }

  skipLengths(count: number): undefined {
    for (let left = count; left > 0; left--) this.length();
  }

  exactLength(): bigint {
    return BigInt(this.#lengthAfter(this.byte()));
  }

  /** The number of the items that follow, each of which takes at least one byte. */
  count(): number {
    const count = this.length();
    if (count > this.remaining) throw this.malformed(CUT_SHORT);
    return count;
  }

  /** Milliseconds since 1970, which may be negative. */
  time(): number {
    return Number(this.raw(8).readBigInt64LE());
  }

  double(): number {
    return this.raw(8).readDoubleLE();
  }

  /** The result may refer to the input. */
  bytes(): Buffer {
    const prefix = this.byte();
    const integerBytes = INTEGER_BYTES[prefix];
    if (integerBytes !== undefined)
      return Buffer.from(String(this.raw(integerBytes).readIntLE(0, integerBytes)));
    const stored = prefix === PREFIX.lzf ? this.length() : Number(this.#lengthAfter(prefix));
    const length = prefix === PREFIX.lzf ? this.length() : stored;
    if (stored > this.remaining) throw this.malformed(CUT_SHORT);
    // A literal byte takes at most two.
    if (length > stored * LZF_RATIO_MAX || stored > 2 * length)
      throw this.malformed('a compressed string has an impossible length');
    const { stringBytesMax } = this.#limits;
    if (length > stringBytesMax)
      throw definite(
        'TOO_LARGE',
        `a string has ${formatBytes(length)}; the limit is ${formatBytes(stringBytesMax)}`,
      );
    this.admit(length);
    if (prefix !== PREFIX.lzf) return this.raw(stored);
    spendOnScan(length);
    holdScratch(length);
    const bytes = decompressLzf(this.raw(stored), length);
    if (bytes === undefined) throw this.malformed('a compressed string is invalid');
    return bytes;
  }

  /** A string in Latin-1, as collections hold it. */
  text(): string {
    return this.bytes().toString('latin1');
  }

  skipString(): void {
    const prefix = this.byte();
    const stored =
      prefix === PREFIX.lzf ? this.length() : (INTEGER_BYTES[prefix] ?? this.#lengthAfter(prefix));
    if (prefix === PREFIX.lzf) this.skippedGrowthBytes += Math.max(0, this.length() - Number(stored));
    this.skip(Number(stored));
  }

  /** Counts bytes that are about to be allocated towards the total. */
  admit(length: number): void {
    const { totalBytesMax = Number.POSITIVE_INFINITY } = this.#limits;
    this.#totalBytes += length;
    if (this.#totalBytes > totalBytesMax)
      throw definite('TOO_LARGE', `the value expands to over ${formatBytes(totalBytesMax)}`);
    spendOnCopy(length);
  }

  #lengthAfter(prefix: number): number | bigint {
    if (prefix < 0x40) return prefix;
    if (prefix < PREFIX.u32) return ((prefix & 0x3f) << 8) | this.byte();
    if (prefix === PREFIX.u32) return this.raw(4).readUInt32BE();
    if (prefix === PREFIX.u64) return this.raw(8).readBigUInt64BE();
    throw this.malformed('a length is invalid');
  }

  /** Moves past the next bytes, and returns their index in the window, which it may replace. */
  #take(count: number): number {
    const { offset } = this;
    spend(1);
    this.skip(count);
    if (offset < this.#windowOffset || this.offset > this.#windowOffset + this.#window.length) {
      this.#window = this.#source.read(offset, count);
      this.#windowOffset = offset;
    }
    return offset - this.#windowOffset;
  }
}

function sourceOf({ buffer, byteOffset, length }: Uint8Array): ByteSource {
  return { length, read: (offset) => Buffer.from(buffer, byteOffset + offset, length - offset) };
}
