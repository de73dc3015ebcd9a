/** The encodings that pack many items into one string: listpacks, their predecessors the ziplists, and sets of integers. */
import { spend } from '../base/work-meter.ts';
import type { MalformedRdb, RdbReader } from './reader.ts';

const END = 0xff;
const ITEM_STEPS = 8;
/** The bytes of an integer, by the byte that announces it. */
const LISTPACK_INTEGERS: Readonly<Record<number, number>> = { 241: 2, 242: 3, 243: 4, 244: 8 };
const ZIPLIST_INTEGERS: Readonly<Record<number, number>> = { 254: 1, 192: 2, 240: 3, 208: 4, 224: 8 };

/** A cursor over the items of the reader's next string. It decodes one at a time, and throws MalformedRdb. */
export abstract class Packed {
  protected readonly bytes: Buffer;
  protected at = 0;
  /** The index after the last item. */
  protected end: number;
  readonly #reader: RdbReader;

  constructor(reader: RdbReader) {
    this.#reader = reader;
    this.bytes = reader.bytes();
    this.end = this.bytes.length;
  }

  get isDone(): boolean {
    return this.at === this.end;
  }

  /** In Latin-1. An integer becomes its decimal text. */
  abstract text(): string;

  integer(): bigint {
    const text = this.text();
    if (!/^-?\d{1,19}$/.test(text)) throw this.malformed();
    return BigInt(text);
  }

  count(): number {
    const count = Number(this.integer());
    if (count < 0) throw this.malformed();
    return count;
  }

  malformed(): MalformedRdb {
    return this.#reader.malformed('a packed collection is invalid');
  }

  /** For an encoding that begins with its own length, and ends with a mark. */
  protected openFrame(headerBytes: number): void {
    const { bytes } = this;
    if (bytes.length <= headerBytes || bytes.readUInt32LE() !== bytes.length || bytes.at(-1) !== END)
      throw this.malformed();
    [this.at, this.end] = [headerBytes, bytes.length - 1];
  }

  /** Moves past the next bytes, and returns their index. */
  protected take(count: number): number {
    if (count > this.end - this.at) throw this.malformed();
    this.at += count;
    return this.at - count;
  }

  protected takeByte(): number {
    return this.bytes[this.take(1)]!;
  }

  protected takeText(count: number): string {
    spend(ITEM_STEPS);
    return this.bytes.toString('latin1', this.take(count), this.at);
  }

  protected takeInteger(count: number | undefined): string {
    if (count === undefined) throw this.malformed();
    spend(ITEM_STEPS);
    const at = this.take(count);
    return String(count === 8 ? this.bytes.readBigInt64LE(at) : this.bytes.readIntLE(at, count));
  }
}

export class Listpack extends Packed {
  constructor(reader: RdbReader) {
    super(reader);
    this.openFrame(6);
  }

  text(): string {
    const start = this.at;
    const text = this.#content(this.takeByte());
    // Valkey and Redis 8.8 to 8.10 correct the bounds of `backLengthBytes`. Where the others differ, they begin with a zero.
    const bytes = this.at - start;
    this.take(this.bytes[this.at] === 0 ? backLengthBytes(bytes) : Math.ceil((32 - Math.clz32(bytes)) / 7));
    return text;
  }

  #content(code: number): string {
    if (code < 0x80) return String(code);
    if (code < 0xc0) return this.takeText(code & 0x3f);
    // The shifts extend the sign of 13 bits.
    if (code < 0xe0) return String(((code << 27) | (this.takeByte() << 19)) >> 19);
    if (code < 0xf0) return this.takeText(((code & 0x0f) << 8) | this.takeByte());
    if (code === 0xf0) return this.takeText(this.bytes.readUInt32LE(this.take(4)));
    return this.takeInteger(LISTPACK_INTEGERS[code]);
  }
}

/** Each item of a listpack ends with its own length, in 7 bits per byte. Except for the first, Redis sets each bound one too low. */
export function backLengthBytes(itemBytes: number): number {
  if (itemBytes <= 127) return 1;
  if (itemBytes < 2 ** 14 - 1) return 2;
  if (itemBytes < 2 ** 21 - 1) return 3;
  return itemBytes < 2 ** 28 - 1 ? 4 : 5;
}

export class Ziplist extends Packed {
  constructor(reader: RdbReader) {
    super(reader);
    this.openFrame(10);
  }

  text(): string {
    // Each item begins with the length of the previous one.
    if (this.takeByte() === 0xfe) this.take(4);
    const code = this.takeByte();
    if (code < 0x40) return this.takeText(code);
    if (code < 0x80) return this.takeText(((code & 0x3f) << 8) | this.takeByte());
    if (code < 0xc0) return this.takeText(this.bytes.readUInt32BE(this.take(4)));
    if (code > 0xf0 && code < 0xfe) return String(code - 0xf1);
    return this.takeInteger(ZIPLIST_INTEGERS[code]);
  }
}

export class Intset extends Packed {
  readonly #width: number;

  constructor(reader: RdbReader) {
    super(reader);
    this.#width = this.bytes.readUInt32LE(this.take(4));
    const count = this.bytes.readUInt32LE(this.take(4));
    if (![2, 4, 8].includes(this.#width) || count * this.#width !== this.end - this.at)
      throw this.malformed();
  }

  text(): string {
    return this.takeInteger(this.#width);
  }
}
