/**
 * A hash, set, sorted set or list, as an immutable value. `FORMAT.md` describes its encoding:
 *
 *     u8 type · section …        section: u32 page count · (u8 entries · u32 bytes) … · page …
 *
 * A collection converts between its encoding and its sections only on demand. Reading a field decodes the directory and
 * one page, and a series of edits is encoded once, at the end.
 */
import { setU32At, u32At } from '../base/bytes.js';
import { spend } from '../base/work-meter.js';
import type { Section } from './entries.js';
import { malformed, PAGE_ENTRIES_MAX, type Page, StoredPage, type Width } from './page.js';

/** As Redis's TYPE names them. The index is the type's code in the encoding. */
export const VALUE_TYPES = ['string', 'hash', 'set', 'zset', 'list'] as const;
export type ValueType = (typeof VALUE_TYPES)[number];
export type CollectionType = Exclude<ValueType, 'string'>;

/** What a key holds. Both kinds have a `length` in bytes. */
export type Value = Uint8Array | Collection;

/** The width of the entries in each section. `editors.ts` gives their meaning. */
export const WIDTHS: Readonly<Record<CollectionType, readonly Width[]>> = {
  hash: [2],
  set: [1],
  zset: [2, 1],
  list: [1],
};

const TYPE_BYTES = 1;
const PAGE_COUNT_BYTES = 4;
const DIRECTORY_ENTRY_BYTES = 5;

export class Collection {
  /** The size of the encoding. */
  readonly length: number;
  readonly #code: number;
  #encoded: Uint8Array | undefined;
  #sections: readonly Section[] | undefined;

  private constructor(code: number, length: number) {
    this.#code = code;
    this.length = length;
  }

  /** Refers to `bytes`, and checks nothing yet. Use `parseCollection` for bytes from a client. */
  static decode(bytes: Uint8Array): Collection {
    const collection = new Collection(bytes[0] ?? 0, bytes.length);
    collection.#encoded = bytes;
    return collection;
  }

  static of(type: CollectionType, sections: readonly Section[]): Collection {
    let length = TYPE_BYTES;
    for (const { pages, bytes } of sections)
      length += PAGE_COUNT_BYTES + pages.length * DIRECTORY_ENTRY_BYTES + bytes;
    const collection = new Collection(VALUE_TYPES.indexOf(type), length);
    collection.#sections = sections;
    return collection;
  }

  /** @throws KvError if the encoding is malformed, as do all members below. */
  get type(): CollectionType {
    const type = VALUE_TYPES[this.#code];
    if (type === undefined || type === 'string') throw malformed(`unknown type ${this.#code}`);
    return type;
  }

  /** The number of elements. */
  get size(): number {
    return this.sections[0]!.count;
  }

  get sections(): readonly Section[] {
    this.#sections ??= readSections(this.#encoded!, WIDTHS[this.type]);
    return this.#sections;
  }

  /** The caller must not change the result. */
  encode(): Uint8Array {
    if (this.#encoded === undefined) {
      const target = Buffer.allocUnsafe(this.length);
      writeSections(target, this.#code, this.sections);
      this.#encoded = new Uint8Array(target.buffer, target.byteOffset, this.length);
    }
    return this.#encoded;
  }

  /** Writes the encoding to `target`, without an intermediate copy. */
  encodeTo(target: Uint8Array, at: number): void {
    if (this.#encoded !== undefined) target.set(this.#encoded, at);
    else
      writeSections(
        Buffer.from(target.buffer, target.byteOffset + at, this.length),
        this.#code,
        this.sections,
      );
  }
}

export function isCollection(value: Value | undefined): value is Collection {
  return value instanceof Collection;
}

export function typeOf(value: Value): ValueType {
  return isCollection(value) ? value.type : 'string';
}

/** A string as it is, or a collection's encoding. */
export function encodeValue(value: Value): Uint8Array {
  return isCollection(value) ? value.encode() : value;
}

/** The inverse of {@link encodeValue}. The result refers to `bytes`. */
export function decodeValue(bytes: Uint8Array, holdsCollection: boolean): Value {
  return holdsCollection ? Collection.decode(bytes) : bytes;
}

/** A value that shares no memory with the original. */
export function copyValue(value: Value): Value {
  return decodeValue(new Uint8Array(encodeValue(value)), isCollection(value));
}

/** A stand-in of which only the type may be read. */
export function withoutContents(value: Value): Value {
  return isCollection(value)
    ? Collection.decode(Uint8Array.of(VALUE_TYPES.indexOf(value.type)))
    : new Uint8Array(0);
}

function readSections(bytes: Uint8Array, widths: readonly Width[]): Section[] {
  let at = TYPE_BYTES;
  const sections = widths.map((width): Section => {
    let entryAt = at + PAGE_COUNT_BYTES;
    const first = entryAt + u32At(bytes, at) * DIRECTORY_ENTRY_BYTES;
    if (entryAt > bytes.length || first > bytes.length) throw malformed('a directory is incomplete');
    spend(first - entryAt);
    const pages: Page[] = [];
    let count = 0;
    for (at = first; entryAt < first; entryAt += DIRECTORY_ENTRY_BYTES) {
      const entries = bytes[entryAt]!;
      const size = u32At(bytes, entryAt + 1);
      if (entries === 0 || entries > PAGE_ENTRIES_MAX || size < entries * width || at + size > bytes.length)
        throw malformed('a directory entry is out of range');
      pages.push(new StoredPage(bytes, at, size, entries, width));
      count += entries;
      at += size;
    }
    return { pages, count, bytes: at - first };
  });
  if (at !== bytes.length) throw malformed('bytes follow the last page');
  return sections;
}

function writeSections(target: Buffer, code: number, sections: readonly Section[]): void {
  target[0] = code;
  let at = TYPE_BYTES;
  for (const { pages } of sections) {
    setU32At(target, at, pages.length);
    let entryAt = at + PAGE_COUNT_BYTES;
    at = entryAt + pages.length * DIRECTORY_ENTRY_BYTES;
    for (const page of pages) {
      target[entryAt] = page.count;
      setU32At(target, entryAt + 1, page.bytes);
      page.writeTo(target, at);
      entryAt += DIRECTORY_ENTRY_BYTES;
      at += page.bytes;
    }
  }
}
