/**
 * A page: up to {@link PAGE_ENTRIES_MAX} consecutive entries of a collection, and the unit in which it is decoded. Its
 * encoding is a run of strings, each `varint length · bytes`.
 *
 * A decoded string has one character per byte (Latin-1). Such strings compare in byte order, and work as map keys.
 */
import { latin1 } from '../base/bytes.js';
import { definite, type KvError } from '../base/errors.js';
import { COPIED_BYTES_PER_STEP, spend } from '../base/work-meter.js';

export const PAGE_ENTRIES_MAX = 128;
/** A larger page is split, unless it has only one entry. */
export const PAGE_BYTES_MAX = 8192;

/** The number of strings in an entry. */
export type Width = 1 | 2;

/** The varint of the largest value has four bytes. */
const LENGTH_SHIFT_MAX = 21;
/** Shorter strings are copied faster by a loop. */
const LOOP_BYTES_MAX = 32;
const DECODE_STEPS = 4;

/** A Buffer. The client's declarations include this file, and must compile without Node's types. */
type PageTarget = Uint8Array & { write(text: string, at: number, encoding: 'latin1'): number };

export interface Page {
  readonly count: number;
  /** The size of its encoding. */
  readonly bytes: number;
  /** The strings of all entries, in one array. @throws KvError if the page is malformed. */
  strings(): readonly string[];
  /** {@link strings} for a single pass over many pages, which should not keep them all decoded. */
  peek(): readonly string[];
  /** The first string, without decoding the others. */
  first(): string;
  writeTo(target: PageTarget, at: number): void;
}

/** A page within a stored value. It is decoded on demand, and copied as it is. */
export class StoredPage implements Page {
  readonly count: number;
  readonly bytes: number;
  readonly #source: Uint8Array;
  readonly #start: number;
  readonly #width: Width;
  #strings: readonly string[] | undefined;
  #first: string | undefined;

  /** The parameters are positional, because every operation creates one page per directory entry. */
  constructor(source: Uint8Array, start: number, bytes: number, count: number, width: Width) {
    this.#source = source;
    this.#start = start;
    this.bytes = bytes;
    this.count = count;
    this.#width = width;
  }

  strings(): readonly string[] {
    this.#strings ??= this.peek();
    return this.#strings;
  }

  peek(): readonly string[] {
    if (this.#strings !== undefined) return this.#strings;
    spend(this.count * this.#width * DECODE_STEPS + this.bytes / COPIED_BYTES_PER_STEP);
    const text = latin1(this.#source, this.#start, this.bytes);
    const strings = new Array<string>(this.count * this.#width);
    let at = 0;
    for (let i = 0; i < strings.length; i++) {
      const length = this.#lengthAt(at);
      at += varintBytes(length) + length;
      strings[i] = text.slice(at - length, at);
    }
    if (at !== this.bytes) throw malformed('a page is longer than its entries');
    return strings;
  }

  first(): string {
    if (this.#first === undefined) {
      const length = this.#lengthAt(0);
      this.#first = latin1(this.#source, this.#start + varintBytes(length), length);
    }
    return this.#first;
  }

  writeTo(target: PageTarget, at: number): void {
    target.set(this.#source.subarray(this.#start, this.#start + this.bytes), at);
  }

  /** Accepts only the shortest varint, of a string that ends within the page. */
  #lengthAt(offset: number): number {
    let length = 0;
    for (let at = offset, shift = 0; at < this.bytes && shift <= LENGTH_SHIFT_MAX; shift += 7) {
      const byte = this.#source[this.#start + at++]!;
      length |= (byte & 0x7f) << shift;
      if (byte >= 0x80) continue;
      if (at - offset === varintBytes(length) && at + length <= this.bytes) return length;
      break;
    }
    throw malformed('an entry has an invalid length');
  }
}

/** A page that has been changed. It is encoded only when its collection is. */
export class DraftPage implements Page {
  /** Only this object may change the page. For any other it is immutable. */
  readonly owner: object;
  bytes: number;
  readonly #strings: string[];
  readonly #width: Width;

  /** Takes over `strings`. */
  constructor(owner: object, strings: string[], width: Width, bytes = bytesOf(strings)) {
    this.owner = owner;
    this.#strings = strings;
    this.#width = width;
    this.bytes = bytes;
  }

  get count(): number {
    return this.#strings.length / this.#width;
  }

  strings(): readonly string[] {
    return this.#strings;
  }

  peek(): readonly string[] {
    return this.#strings;
  }

  first(): string {
    return this.#strings[0]!;
  }

  /** Replaces `removed` entries, from entry `index` on, with those in `added`. */
  splice(index: number, removed: number, added: readonly string[]): void {
    const old = this.#strings.splice(index * this.#width, removed * this.#width, ...added);
    this.bytes += bytesOf(added) - bytesOf(old);
  }

  writeTo(target: PageTarget, start: number): void {
    let at = start;
    for (const text of this.#strings) {
      let rest = text.length;
      for (; rest >= 0x80; rest >>>= 7) target[at++] = (rest & 0x7f) | 0x80;
      target[at++] = rest;
      if (text.length > LOOP_BYTES_MAX) at += target.write(text, at, 'latin1');
      else for (let i = 0; i < text.length; i++) target[at++] = text.charCodeAt(i);
    }
  }
}

export function isOversized({ count, bytes }: Page): boolean {
  return count > PAGE_ENTRIES_MAX || (bytes > PAGE_BYTES_MAX && count > 1);
}

export function malformed(problem: string): KvError {
  return definite('BAD_REQUEST', `malformed collection: ${problem}`);
}

function bytesOf(strings: readonly string[]): number {
  let bytes = 0;
  for (const { length } of strings) bytes += varintBytes(length) + length;
  return bytes;
}

function varintBytes(n: number): number {
  return n < 2 ** 7 ? 1 : n < 2 ** 14 ? 2 : n < 2 ** 21 ? 3 : 4;
}
