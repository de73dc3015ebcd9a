/**
 * A page: up to {@link PAGE_ENTRIES_MAX} consecutive entries of a flat collection, and the unit in which it is decoded. Its
 * encoding is a run of strings, each `varint length · bytes`.
 *
 * A decoded string has one character per byte (Latin-1). Such strings compare in byte order, and work as map keys.
 */
import { latin1 } from '../base/bytes.ts';
import { COPIED_BYTES_PER_STEP, spend } from '../base/work-meter.ts';
import type { Width } from './section-editor.ts';
import { bytesOf, lengthAt, malformed, type Target, varintBytes, writeStrings } from './strings.ts';

export const PAGE_ENTRIES_MAX = 128;
/** A larger page is split, unless it has only one entry. */
export const PAGE_BYTES_MAX = 8192;

const DECODE_STEPS = 4;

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
  writeTo(target: Target, at: number): void;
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
      const length = lengthAt(this.#source, this.#start + at, this.#start + this.bytes);
      at += varintBytes(length) + length;
      strings[i] = text.slice(at - length, at);
    }
    if (at !== this.bytes) throw malformed('a page is longer than its entries');
    return strings;
  }

  first(): string {
    if (this.#first === undefined) {
      const length = lengthAt(this.#source, this.#start, this.#start + this.bytes);
      this.#first = latin1(this.#source, this.#start + varintBytes(length), length);
    }
    return this.#first;
  }

  writeTo(target: Target, at: number): void {
    target.set(this.#source.subarray(this.#start, this.#start + this.bytes), at);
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
    const strings = this.#strings;
    const start = index * this.#width;
    const count = removed * this.#width;
    this.bytes += bytesOf(added) - bytesOf(strings, start, start + count);
    // Most edits replace or append an entry, and so move no other.
    if (count === added.length || start === strings.length)
      for (let i = 0; i < added.length; i++) strings[start + i] = added[i]!;
    else strings.splice(start, count, ...added);
  }

  writeTo(target: Target, start: number): void {
    writeStrings(target, start, this.#strings);
  }
}

export function isOversized({ count, bytes }: Page): boolean {
  return count > PAGE_ENTRIES_MAX || (bytes > PAGE_BYTES_MAX && count > 1);
}
