/**
 * Sorts the keys of a large group, in short steps and in bounded memory. It reads only the beginning of each entry, and keeps only a
 * part of each key. Keys whose parts are equal are read again for their next parts, which takes long keys with a long common prefix.
 */
import { latin1 } from '../../base/bytes.ts';
import { LocatedEntries, takeBatch } from './entry-batches.ts';
import { type EntryReader, HEAD_WORDS, type IndexEntry } from './entry-reader.ts';
import { ENTRY_WORDS } from './key-table.ts';
import type { KeyHashWords, SortedKeys } from './slot-orders.ts';

/** The parts of all keys together, unless that leaves each less than the minimum. */
const PARTS_BYTES = 4 * 1024 * 1024;
const PART_BYTES_MIN = 16;
/** 512 bytes, which include most keys. */
const SHORT_HEAD_WORDS = 128;
const BATCH_ENTRIES = 1024;
/** Keys that are merged between two yields: under a millisecond. */
const MERGE_STEP = 16_384;

export interface SortParts {
  readonly reader: EntryReader;
  readonly tagOf: (key: Uint8Array) => number;
  /** Yields to the event loop. Rejects when the engine closes. */
  pause(): Promise<void>;
}

interface Item {
  readonly entry: IndexEntry;
  readonly tag: number;
  part: string;
}

/** @param tables index entries among free ones. The files that they refer to must stay open. */
export async function sortKeys(tables: readonly Int32Array[], parts: SortParts): Promise<SortedKeys> {
  const sources = tables.map((table) => new LocatedEntries(table));
  const next = (): IndexEntry | undefined => {
    for (; sources.length > 0; sources.pop()) {
      const entry = sources.at(-1)!.next();
      if (entry !== undefined) return entry;
    }
    return undefined;
  };
  const buckets = tables.reduce((sum, { length }) => sum + length / ENTRY_WORDS, 0);
  const sort = new KeySort(parts);
  const items = await sort.run(next, buckets, 0);
  const [hashes, tags] = [new Int32Array(items.length * 2), new Uint16Array(items.length)];
  for (let i = 0; i < items.length; i++) {
    const { entry, tag } = items[i]!;
    hashes[2 * i] = entry.a;
    hashes[2 * i + 1] = entry.b;
    tags[i] = tag;
  }
  return { hashes, tags, unreadable: sort.unreadable };
}

class KeySort {
  readonly unreadable: KeyHashWords[] = [];
  readonly #parts: SortParts;
  #headWords = SHORT_HEAD_WORDS;

  constructor(parts: SortParts) {
    this.#parts = parts;
  }

  /** @param depth the keys, of which there are at most `count`, agree in this many bytes. */
  async run(next: () => IndexEntry | undefined, count: number, depth: number): Promise<Item[]> {
    const width = Math.max(PART_BYTES_MIN, Math.floor(PARTS_BYTES / count));
    const { batches, commonBytes } = await this.#readParts(next, depth, width);
    const items = await this.#merge(batches);
    const ties = tiesOf(items);
    if (ties.length === 0) return items;
    for (const item of items) item.part = '';
    const sorted: Item[][] = [];
    let done = 0;
    for (const [start, end] of ties) {
      let at = start;
      const nextTied = (): IndexEntry | undefined => (at < end ? items[at++]!.entry : undefined);
      const tied = await this.run(nextTied, end - start, Math.max(commonBytes, depth + width));
      sorted.push(items.slice(done, start), tied);
      done = end;
    }
    return [...sorted, items.slice(done)].flat();
  }

  /** @returns sorted batches, and the length of the prefix that all keys share. */
  async #readParts(next: () => IndexEntry | undefined, depth: number, width: number) {
    const batches: Item[][] = [];
    let first: Uint8Array | undefined;
    let commonBytes = Infinity;
    for (let batch = await this.#read(next); batch.length > 0; batch = await this.#read(next)) {
      const items: Item[] = [];
      for (const entry of batch) {
        const { key } = entry;
        // Both are views, which would keep the whole batch in memory.
        entry.key = entry.value = undefined;
        if (key === undefined) {
          this.unreadable.push(entry);
          continue;
        }
        first ??= key.slice();
        commonBytes = commonPrefix(first, key, depth, commonBytes);
        const part = latin1(key, depth, Math.min(width, key.length - depth));
        items.push({ entry, tag: this.#parts.tagOf(key), part });
      }
      batches.push(items.sort((x, y) => (x.part < y.part ? -1 : 1)));
    }
    return { batches, commonBytes };
  }

  async #read(next: () => IndexEntry | undefined): Promise<IndexEntry[]> {
    const { reader } = this.#parts;
    const headWords = this.#headWords;
    const batch = takeBatch(next, BATCH_ENTRIES, headWords);
    if (batch.length === 0) return batch;
    await this.#parts.pause();
    await reader.read(batch, headWords);
    const long = headWords === HEAD_WORDS ? [] : batch.filter(({ key }) => key === undefined);
    if (long.length > batch.length / 2) this.#headWords = HEAD_WORDS;
    await reader.read(long);
    return batch;
  }

  async #merge(batches: Item[][]): Promise<Item[]> {
    let steps = 0;
    while (batches.length > 1) {
      const [xs, ys] = batches.splice(0, 2) as [Item[], Item[]];
      const merged: Item[] = [];
      for (let [i, j] = [0, 0]; i < xs.length || j < ys.length;) {
        merged.push(j === ys.length || (i < xs.length && xs[i]!.part < ys[j]!.part) ? xs[i++]! : ys[j++]!);
        if (++steps % MERGE_STEP === 0) await this.#parts.pause();
      }
      batches.push(merged);
    }
    return batches[0] ?? [];
  }
}

/** The runs of items with equal parts, each as its start and end. */
function tiesOf(items: readonly Item[]): [number, number][] {
  const ties: [number, number][] = [];
  for (let start = 0, end = 1; start < items.length; start = end++) {
    while (end < items.length && items[end]!.part === items[start]!.part) end++;
    if (end - start > 1) ties.push([start, end]);
  }
  return ties;
}

/** The length of the common prefix, which is at least `known` and at most `most`. */
function commonPrefix(x: Uint8Array, y: Uint8Array, known: number, most: number): number {
  const end = Math.min(most, x.length, y.length);
  let at = known;
  while (at < end && x[at] === y[at]) at++;
  return at;
}
