/**
 * A slab allocator for the tables of the key index and the logged versions, which returns unused memory to the operating system.
 *
 * Thousands of tables of all sizes are allocated and freed. With malloc, fragmentation would keep that memory in the
 * process even after most keys are deleted. Each slab is a resizable ArrayBuffer, which V8 maps separately with no
 * more address space than its size. A slab is filled front to back. When too much slab space is unused, the tables of
 * the sparsest slab are moved and that slab is released.
 */

/** 1 MiB. A larger table gets a slab of its own size. */
const SLAB_WORDS = 262_144;
const SLABS = 128;
/** Tolerated ratio of unused to used words, in addition to one slab. */
const UNUSED_MAX = 0.1;
/** Words that one {@link TableMemory.compact} call moves. */
const MOVED_WORDS_MAX = 128 * 1024;

interface Slab {
  readonly buffer: ArrayBuffer;
  readonly words: Int32Array;
  /** Words allocated, and words still in use. */
  end: number;
  used: number;
}

export interface MovableTable {
  /** The slab that holds the table. */
  readonly words: Int32Array;
  /** Moves the table to a new allocation, and returns its size in words. */
  move(): number;
}

export class TableMemory {
  readonly #slabs = new Map<ArrayBufferLike, Slab>();
  #current: Slab | undefined;
  #total = 0;
  #used = 0;

  /** Total size of all slabs. */
  get bytes(): number {
    return this.#total * 4;
  }

  /** The offset of the last allocation in its slab. */
  start = 0;

  /**
   * Allocates `count` zeroed words. Returns the slab and sets {@link start}. Tables index into the shared slab, which
   * saves a view object per table.
   */
  allocate(count: number): Int32Array {
    let slab = this.#current;
    if (slab === undefined || slab.end + count > slab.words.length) slab = this.#addSlab(count);
    this.start = slab.end;
    slab.end += count;
    slab.used += count;
    this.#used += count;
    return slab.words;
  }

  free(words: Int32Array, count: number): void {
    const slab = this.#slabs.get(words.buffer);
    if (slab === undefined) return;
    slab.used -= count;
    this.#used -= count;
    if (slab.used === 0 && slab !== this.#current) this.#remove(slab);
  }

  /** Returns the last slab too. Every table must have been freed. */
  release(): void {
    if (this.#current !== undefined) this.#remove(this.#current);
    this.#current = undefined;
  }

  /** Moves some tables out of the sparsest slab if too much memory is unused. Takes a fraction of a millisecond. */
  compact(tables: readonly (MovableTable | undefined)[]): void {
    const slab = this.#sparsest();
    if (slab === undefined) return;
    let moved = 0;
    for (const table of tables) {
      if (table?.words === slab) moved += table.move();
      if (moved > MOVED_WORDS_MAX) return;
    }
  }

  /** The slab to evacuate, or undefined if little space is unused. */
  #sparsest(): Int32Array | undefined {
    if (this.#total - this.#used < SLAB_WORDS + this.#used * UNUSED_MAX) return undefined;
    let found: Slab | undefined;
    for (const slab of this.#slabs.values()) {
      if (slab !== this.#current && (found === undefined || slab.used < found.used)) found = slab;
    }
    return found?.words;
  }

  #addSlab(count: number): Slab {
    // Slabs grow with the index to keep their number in the hundreds, because a process has a limited number of mappings.
    const length = Math.max(SLAB_WORDS, Math.ceil(this.#total / SLABS), count);
    const buffer = new ArrayBuffer(length * 4, { maxByteLength: length * 4 });
    const slab = { buffer, words: new Int32Array(buffer, 0, length), end: 0, used: 0 };
    this.#slabs.set(buffer, slab);
    this.#total += slab.words.length;
    const last = this.#current;
    this.#current = slab;
    if (last?.used === 0) this.#remove(last);
    return slab;
  }

  #remove(slab: Slab): void {
    this.#slabs.delete(slab.buffer);
    this.#total -= slab.words.length;
    // Returns the pages now, without waiting for a garbage collection.
    slab.buffer.resize(0);
  }
}
