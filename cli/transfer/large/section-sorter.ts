/** An external merge sort of the entries of one section. Of entries with the same first string, the last one wins. */
import { type CollectionType, WIDTHS } from '../../../src/collections/collection.ts';
import { decodePart, encodePart } from '../../../src/collections/parts.ts';
import { TRAITS } from '../../../src/collections/types.ts';
import { Spool } from './spool.ts';
import { PART_BYTES } from './spooled-collection.ts';

type Entry = readonly string[];

/** Sorted entries, in the blocks [from, to) of the spool. */
interface Run {
  readonly from: number;
  readonly to: number;
  /** A merge holds one block of each run, and a block has at least one entry, however large. */
  readonly blockBytesMax: number;
}

/** The memory that a string of an entry takes beside its bytes. */
const STRING_BYTES = 64;
const BLOCK_BYTES = 16 * 1024;

export class SectionSorter {
  readonly #type: CollectionType;
  readonly #section: number;
  readonly #memoryBytes: number;
  #spool = new Spool();
  #runs: Run[] = [];
  #unsorted: Entry[] = [];
  #unsortedBytes = 0;

  /** @param memoryBytes bounds a run, and the blocks that are merged at once. */
  constructor(type: CollectionType, section: number, memoryBytes: number) {
    this.#type = type;
    this.#section = section;
    this.#memoryBytes = memoryBytes;
  }

  add(strings: readonly string[]): void {
    for (const entry of this.#entriesIn(strings)) {
      this.#unsorted.push(entry);
      this.#unsortedBytes += bytesOf(entry) + entry.length * STRING_BYTES;
      if (this.#unsortedBytes >= this.#memoryBytes) this.#spill();
    }
  }

  /** Yields the strings of each part, in order. @param pause is awaited between steps. */
  async *sorted(pause: () => Promise<void>): AsyncGenerator<string[]> {
    this.#spill();
    while (this.#groups().length > 1) await this.#mergePass(pause);
    for (const strings of batches(this.#merged(this.#spool, this.#runs), PART_BYTES)) {
      yield strings;
      await pause();
    }
  }

  close(): void {
    this.#spool.close();
  }

  #spill(): void {
    const entries = this.#unsorted;
    [this.#unsorted, this.#unsortedBytes] = [[], 0];
    this.#startRun();
    for (const strings of batches(TRAITS[this.#type].isSorted ? sortedOnce(entries) : entries, BLOCK_BYTES))
      this.#extendRun(strings);
  }

  /** A list is in order already, so all of it is one run. */
  #startRun(): void {
    const { count } = this.#spool;
    if (TRAITS[this.#type].isSorted || this.#runs.length === 0)
      this.#runs.push({ from: count, to: count, blockBytesMax: 0 });
  }

  #extendRun(strings: readonly string[]): void {
    const block = encodePart(this.#type, this.#section, strings);
    this.#spool.add(block);
    const { from, to, blockBytesMax } = this.#runs.pop()!;
    const decodedBytes = block.length + strings.length * STRING_BYTES;
    this.#runs.push({ from, to: to + 1, blockBytesMax: Math.max(blockBytesMax, decodedBytes) });
  }

  /** Consecutive runs that can be merged at once: as many as fit in memory, and at least two. */
  #groups(): Run[][] {
    const groups: Run[][] = [[]];
    let bytes = 0;
    for (const run of this.#runs) {
      if (groups.at(-1)!.length >= 2 && bytes + run.blockBytesMax > this.#memoryBytes) {
        groups.push([]);
        bytes = 0;
      }
      groups.at(-1)!.push(run);
      bytes += run.blockBytesMax;
    }
    return groups;
  }

  async #mergePass(pause: () => Promise<void>): Promise<void> {
    const [source, groups] = [this.#spool, this.#groups()];
    [this.#spool, this.#runs] = [new Spool(), []];
    try {
      for (const group of groups) {
        this.#startRun();
        for (const strings of batches(this.#merged(source, group), BLOCK_BYTES)) {
          this.#extendRun(strings);
          await pause();
        }
      }
    } finally {
      source.close();
    }
  }

  #merged(spool: Spool, runs: readonly Run[]): Generator<Entry> {
    if (runs.length === 1) return this.#read(spool, runs[0]!);
    const half = runs.length >> 1;
    return merge(this.#merged(spool, runs.slice(0, half)), this.#merged(spool, runs.slice(half)));
  }

  *#read(spool: Spool, { from, to }: Run): Generator<Entry> {
    for (const block of spool.blocks(from, to)) yield* this.#entriesIn(decodePart(block).strings);
  }

  *#entriesIn(strings: readonly string[]): Generator<Entry> {
    const width = WIDTHS[this.#type][this.#section]!;
    for (let at = 0; at < strings.length; at += width) yield strings.slice(at, at + width);
  }
}

/** The sort is stable, so the last of equal entries is the newest. */
function sortedOnce(entries: Entry[]): Entry[] {
  entries.sort((a, b) => (a[0]! < b[0]! ? -1 : a[0] === b[0] ? 0 : 1));
  return entries.filter((entry, i) => entry[0] !== entries[i + 1]?.[0]);
}

function* merge(older: Generator<Entry>, newer: Generator<Entry>): Generator<Entry> {
  let next = older.next();
  for (const entry of newer) {
    for (; !next.done && next.value[0]! <= entry[0]!; next = older.next())
      if (next.value[0] !== entry[0]) yield next.value;
    yield entry;
  }
  for (; !next.done; next = older.next()) yield next.value;
}

/** Only a batch of one entry exceeds `bytesMax`. */
function* batches(entries: Iterable<Entry>, bytesMax: number): Generator<string[]> {
  let strings: string[] = [];
  let bytes = 0;
  for (const entry of entries) {
    const entryBytes = bytesOf(entry);
    if (bytes > 0 && bytes + entryBytes > bytesMax) {
      yield strings;
      [strings, bytes] = [[], 0];
    }
    strings.push(...entry);
    bytes += entryBytes;
  }
  if (bytes > 0) yield strings;
}

function bytesOf(entry: Entry): number {
  return entry.reduce((sum, { length }) => sum + length + 1, 0);
}
