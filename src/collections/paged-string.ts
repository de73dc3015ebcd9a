/**
 * A large string that is changed in place, as a tree of chunks. Storage and replication treat it as a paged collection. It never leaves
 * the cluster in that form: clients, backups and scripts see its bytes.
 */
import { latin1 } from '../base/bytes.ts';
import { holdScratch } from '../base/scratch-memory.ts';
import { spendOnCopy } from '../base/work-meter.ts';
import { Collection, isCollection, type Value } from './collection.ts';
import {
  chunkIndex,
  chunkKey,
  decodeStringState,
  encodeStringState,
  STRING_SECTION,
} from './string/layout.ts';
import { bytesOf, varintBytes, writeLength, writeStrings } from './strings.ts';
import type { PageSource } from './tree/page-source.ts';
import type { TreeEntries } from './tree/tree-entries.ts';

/** In pages: 8 KiB by default. Smaller chunks make a GET slower, and larger ones a write. */
const CHUNK_PAGES = 4;
/** A string above 32 KiB becomes a tree when it is edited. */
export const PLAIN_STRING_PAGES_MAX = 16;
const NOT_ZERO = /[^\0]/;

export type ByteRange = readonly [from: number, to: number];

/** A stored tree, all of whose pages are fresh. It spends no steps. */
export function pageString(bytes: Uint8Array, source: PageSource): Collection {
  const chunkBytes = CHUNK_PAGES * source.pageBytes;
  const state = [encodeStringState({ length: bytes.length, chunkBytes })];
  const stateRun = Buffer.allocUnsafe(bytesOf(state));
  writeStrings(stateRun, 0, state);
  return Collection.ofString([chunkRuns(bytes, chunkBytes), [stateRun]], source);
}

function* chunkRuns(bytes: Uint8Array, chunkBytes: number): Generator<Uint8Array> {
  const zeros = new Uint8Array(chunkBytes);
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    const [key, chunk] = [[chunkKey(at / chunkBytes)], bytes.subarray(at, at + chunkBytes)];
    if (Buffer.compare(chunk, zeros.subarray(0, chunk.length)) === 0) continue;
    const run = Buffer.allocUnsafe(bytesOf(key) + varintBytes(chunk.length) + chunk.length);
    run.set(chunk, writeLength(run, writeStrings(run, 0, key), chunk.length));
    yield run;
  }
}

/** The bytes of a paged string, and any other value as it is. @throws PagesMissing, or KvError */
export function unpaged<V extends Value | undefined>(value: V): V | Uint8Array {
  return isCollection(value) && value.isString ? new PagedString(value).read(0, value.length) : value;
}

/** Reads and edits a bound tree, which it never changes. Any method may throw `PagesMissing` or a `KvError`. */
export class PagedString {
  length: number;
  readonly #from: Collection;
  readonly #chunks: TreeEntries;
  readonly #state: TreeEntries;
  readonly #chunkBytes: number;

  constructor(from: Collection) {
    this.#from = from;
    this.#chunks = from.open(STRING_SECTION.chunks) as TreeEntries;
    this.#state = from.open(STRING_SECTION.state) as TreeEntries;
    this.#chunkBytes = decodeStringState(this.#state.slice()[0]!).chunkBytes;
    this.length = from.length;
  }

  /** Lets the first and last chunks of all these ranges load together. None may be empty. */
  prefetch(ranges: readonly ByteRange[]): void {
    const indexes = new Set(ranges.flatMap(([from, to]) => [this.#indexOf(from), this.#indexOf(to - 1)]));
    if (indexes.size > 1) this.#chunks.prefetch(Array.from(indexes, chunkKey));
  }

  /** A copy of the bytes in [from, to), as far as the string has them. */
  read(from: number, to: number): Uint8Array {
    const end = Math.min(to, this.length);
    if (from >= end) return new Uint8Array(0);
    const ranks = this.#ranksOf(from, end);
    const chunks = this.#chunks.views(...ranks);
    spendOnCopy(end - from);
    holdScratch(end - from);
    const bytes = new Uint8Array(end - from);
    for (const [key, chunk] of chunks) {
      const start = chunkIndex(key) * this.#chunkBytes;
      if (start >= end) break;
      bytes.set(chunk.subarray(Math.max(0, from - start), end - start), Math.max(0, start - from));
    }
    return bytes;
  }

  /** The range must lie within {@link length}, which the caller may raise. */
  write(offset: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const [size, end] = [this.#chunkBytes, offset + bytes.length];
    // An edit reads the leaf that it replaces, even if it keeps nothing of it.
    if (this.#indexOf(end - 1) > this.#indexOf(offset)) {
      const [first, last] = this.#ranksOf(offset, end);
      if (first < last) this.#chunks.prefetchRange(first, last);
    }
    for (let start = offset - (offset % size); start < end; start += size) {
      const from = Math.max(offset, start);
      const part = bytes.subarray(from - offset, Math.min(end, start + size) - offset);
      this.#writeChunk(chunkKey(start / size), from - start, latin1(part));
    }
  }

  /** The same object if nothing has changed. */
  seal(): Collection {
    const { length } = this;
    if (length !== this.#from.length)
      this.#state.replaceAt(0, [encodeStringState({ length, chunkBytes: this.#chunkBytes })]);
    const isChanged = this.#chunks.isChanged || this.#state.isChanged;
    return isChanged ? this.#from.withEdits([this.#chunks, this.#state]) : this.#from;
  }

  #writeChunk(key: string, at: number, text: string): void {
    const old = this.#chunks.get(key) ?? '';
    if (old.slice(at, at + text.length).padEnd(text.length, '\0') === text) return;
    const chunk = old.slice(0, at).padEnd(at, '\0') + text + old.slice(at + text.length);
    spendOnCopy(chunk.length);
    if (NOT_ZERO.test(text) || NOT_ZERO.test(chunk)) this.#chunks.put([key, chunk]);
    else this.#chunks.delete(key);
  }

  /** The ranks of the chunks that overlap a range which is not empty. */
  #ranksOf(from: number, to: number): [from: number, to: number] {
    if (from === 0 && to >= this.length) return [0, this.#chunks.count];
    this.prefetch([[from, to]]);
    // The second key sorts directly after that of the last chunk, so its search stays in that leaf.
    const keys = [chunkKey(this.#indexOf(from)), `${chunkKey(this.#indexOf(to - 1))}\0`] as const;
    return [this.#chunks.countBelow(keys[0]), this.#chunks.countBelow(keys[1])];
  }

  #indexOf(offset: number): number {
    return Math.floor(offset / this.#chunkBytes);
  }
}
