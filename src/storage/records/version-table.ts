/**
 * One slot's part of `logged-versions.ts`: an open-addressing table with linear probing, in a block of a {@link TableMemory}. It
 * has one entry per *tag*, and gives no meaning to an entry's other words.
 */
import type { MovableTable, TableMemory } from '../tables/table-memory.ts';

/** An entry's first word is its tag: a well-mixed number other than 0, which marks a free entry. */
export const ENTRY_WORDS = 7;
const CAPACITY_MIN = 4;
/** The load is kept between these shares, and a resize restores the one in the middle. */
const LOAD = { sparse: 0.4, resized: 0.6, full: 0.8 };
const NO_SLAB: Int32Array = new Int32Array(0);

export class VersionTable implements MovableTable {
  words = NO_SLAB;
  /** The block, as offsets in {@link words}. */
  #start = 0;
  #end = 0;
  #capacity = 0;
  #count = 0;
  readonly #memory: TableMemory;

  constructor(memory: TableMemory) {
    this.#memory = memory;
  }

  get isFull(): boolean {
    return this.#count + 1 > this.#capacity * LOAD.full;
  }

  get isSparse(): boolean {
    return this.#capacity > CAPACITY_MIN && this.#count < this.#capacity * LOAD.sparse;
  }

  /** The offset of the tag's entry in {@link words}, or −1. */
  find(tag: number): number {
    if (this.#count === 0) return -1;
    const at = this.#probe(tag);
    return this.words[at] === 0 ? -1 : at;
  }

  /** Like {@link find}, but adds the entry if necessary. The table must not be full. */
  add(tag: number): number {
    const at = this.#probe(tag);
    if (this.words[at] === 0) this.#count++;
    this.words[at] = tag;
    return at;
  }

  /** Fills the hole with each later entry of the run whose home is not between the two. */
  delete(entry: number): void {
    const { words } = this;
    let hole = entry;
    for (let at = this.#next(hole); words[at] !== 0; at = this.#next(at)) {
      const home = this.#home(words[at]!);
      if (hole < at ? hole < home && home <= at : hole < home || home <= at) continue;
      copyEntry(words, hole, words, at);
      hole = at;
    }
    words[hole] = 0;
    this.#count--;
  }

  /** Moves the entries to a new block that suits their number, or the expected number if that is larger. */
  move(expected = 0): number {
    const [old, from, to] = [this.words, this.#start, this.#end];
    this.#capacity = Math.max(CAPACITY_MIN, Math.ceil(Math.max(this.#count + 1, expected) / LOAD.resized));
    this.words = this.#memory.allocate(this.#capacity * ENTRY_WORDS);
    this.#start = this.#memory.start;
    this.#end = this.#start + this.#capacity * ENTRY_WORDS;
    for (let at = from; at < to; at += ENTRY_WORDS)
      if (old[at] !== 0) copyEntry(this.words, this.#probe(old[at]!), old, at);
    this.#memory.free(old, to - from);
    return to - from;
  }

  /** The table must not be used afterwards. */
  free(): void {
    this.#memory.free(this.words, this.#end - this.#start);
  }

  /** The tag's entry, or the free one that it would take. */
  #probe(tag: number): number {
    const { words } = this;
    let at = this.#home(tag);
    while (words[at] !== 0 && words[at] !== tag) at = this.#next(at);
    return at;
  }

  #home(tag: number): number {
    return this.#start + Math.floor((tag >>> 0) * this.#capacity * 2 ** -32) * ENTRY_WORDS;
  }

  #next(at: number): number {
    return at + ENTRY_WORDS === this.#end ? this.#start : at + ENTRY_WORDS;
  }
}

function copyEntry(target: Int32Array, to: number, source: Int32Array, from: number): void {
  for (let i = 0; i < ENTRY_WORDS; i++) target[to + i] = source[from + i]!;
}
