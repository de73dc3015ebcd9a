/**
 * A set of keys, each with the time at which it is due, in one block of a {@link TableMemory}: an open-addressing
 * table with linear probing, followed by the bytes of the keys.
 *
 * Its size is bounded. When the keys outgrow the bound, it keeps the half that is due first, and takes no key that is
 * due at or after its {@link DueTable.cutoff}.
 */

import { equalLongRanges, KEY_LOOP_BYTES_MAX } from '../../base/bytes.js';
import type { KeyRef } from '../../ring/key-ref.js';
import type { MovableTable, TableMemory } from '../tables/table-memory.js';
import { DueKey } from './due-queue.js';

// An entry, in 32-bit words. The first two are the due time, a float.
const HASH_HI = 2;
const HASH_LO = 3;
const NODE = 4;
/** The offset of the key's two length bytes in the block; 0 in an empty entry. */
const KEY_AT = 5;
const ENTRY_WORDS = 6;
const ENTRY_BYTES = ENTRY_WORDS * 4;
const ENTRY_FLOATS = ENTRY_WORDS / 2;
const LENGTH_BYTES = 2;
const CAPACITY_MIN = 8;
const KEY_ROOM = 1.5;
const KEY_BYTES_MIN = 128;
/** A table moves once this share of its block would do. Deletes drain all tables alike, so until then they free nothing. */
const SHRINK_AT = 2 / 3;
/** Up to this length, a loop is faster than `set` with the view that it needs. */
const LOOP_BYTES_MAX = 48;

/** Shared by the tables of a slab. A table's own views would be slow to create, and each would cost a cache miss. */
class SlabViews {
  static readonly #known = new WeakMap<Int32Array, SlabViews>();
  readonly entries: Uint32Array;
  readonly floats: Float64Array;
  readonly bytes: Uint8Array;

  private constructor({ buffer, length }: Int32Array) {
    this.entries = new Uint32Array(buffer, 0, length);
    this.floats = new Float64Array(buffer, 0, length >>> 1);
    this.bytes = new Uint8Array(buffer, 0, length * 4);
  }

  static of(slab: Int32Array): SlabViews {
    if (!SlabViews.#known.has(slab)) SlabViews.#known.set(slab, new SlabViews(slab));
    return SlabViews.#known.get(slab)!;
  }
}

const NO_SLAB = new Int32Array(0);
const NO_VIEWS = SlabViews.of(NO_SLAB);

export class DueTable implements MovableTable {
  words: Int32Array = NO_SLAB;
  size = 0;
  /** Keys due from this time on have been left out. */
  cutoff = Infinity;
  readonly #memory: TableMemory;
  readonly #onFree: () => void;
  #views = NO_VIEWS;
  /** Entries are numbered from the start of the slab. This is the first of the block. */
  #first = 0;
  #capacity = 0;
  #blockBytes = 0;
  #keysEnd = 0;
  /** The bytes of the present keys, with their lengths. */
  #keyBytes = 0;
  /** A lower bound on the due times. */
  #earliest = Infinity;

  /**
   * @param memory must hold only due tables, whose sizes are whole numbers of entries.
   * @param onFree called when a change has freed a block. It may move this table.
   */
  constructor(memory: TableMemory, onFree: () => void) {
    this.#memory = memory;
    this.#onFree = onFree;
  }

  /** Allocated memory. */
  get bytes(): number {
    return this.#blockBytes;
  }

  /**
   * Adds a key, or updates its entry.
   * @param bytesMax the bound on entries and keys. The block is up to twice as large.
   */
  set(key: KeyRef, due: number, node: number, bytesMax: number): void {
    if (due >= this.cutoff) return this.delete(key);
    let index = this.#find(key);
    if (index < 0) {
      this.#makeRoom(key.length, due, bytesMax);
      if (due >= this.cutoff) return;
      index = this.#insert(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
    }
    this.#fill(index, due, node);
  }

  has(key: KeyRef): boolean {
    return this.#find(key) >= 0;
  }

  /** Undefined if the key has no entry. */
  nodeOf(key: KeyRef): number | undefined {
    const index = this.#find(key);
    return index < 0 ? undefined : this.#views.entries[index * ENTRY_WORDS + NODE];
  }

  delete(key: KeyRef): void {
    let hole = this.#find(key);
    if (hole < 0) return;
    const words = this.#views.entries;
    const capacity = this.#capacity;
    this.size--;
    this.#keyBytes -= LENGTH_BYTES + key.length;
    // Close the hole with each later entry of the run whose home position allows it.
    for (let at = this.#next(hole); words[at * ENTRY_WORDS + KEY_AT] !== 0; at = this.#next(at)) {
      const home = this.#home(words[at * ENTRY_WORDS + HASH_LO]!);
      if ((at - home + capacity) % capacity < (at - hole + capacity) % capacity) continue;
      words.copyWithin(hole * ENTRY_WORDS, at * ENTRY_WORDS, (at + 1) * ENTRY_WORDS);
      hole = at;
    }
    words[hole * ENTRY_WORDS + KEY_AT] = 0;
    if (blockBytesFor(this.size, this.#keyBytes) <= this.#blockBytes * SHRINK_AT) this.#rebuild(0);
  }

  /** The number of keys due at or before `limit` whose node passes the test. */
  countDue(limit: number, isWanted: (node: number) => boolean): number {
    if (this.#earliest > limit) return 0;
    let count = 0;
    let earliest = Infinity;
    for (let index = this.#first; index < this.#first + this.#capacity; index++) {
      if (this.#views.entries[index * ENTRY_WORDS + KEY_AT] === 0) continue;
      const due = this.#views.floats[index * ENTRY_FLOATS]!;
      if (due <= limit && isWanted(this.#views.entries[index * ENTRY_WORDS + NODE]!)) count++;
      if (due < earliest) earliest = due;
    }
    this.#earliest = earliest;
    return count;
  }

  /** The keys due at or before `limit`. They are copies, so they outlive changes to the table. */
  listDue(limit: number): DueKey[] {
    if (this.#earliest > limit) return [];
    const words = this.#views.entries;
    const indexes = this.#indexesWhere((due) => due <= limit);
    const copies = new Uint8Array(this.#keyBytesOf(indexes));
    let end = 0;
    return indexes.map((index) => {
      const at = index * ENTRY_WORDS;
      const keyAt = this.#keyAt(index);
      const length = lengthAt(this.#views.bytes, keyAt);
      copyKey(copies, end, this.#views.bytes, keyAt + LENGTH_BYTES, length);
      const key = new DueKey();
      key.set(copies, end, length, words[at + HASH_HI]!, words[at + HASH_LO]!);
      key.due = this.#views.floats[index * ENTRY_FLOATS]!;
      key.node = words[at + NODE]!;
      end += length;
      return key;
    });
  }

  move(): number {
    const slab = this.words;
    const block = slab.subarray(this.#first * ENTRY_WORDS, this.#first * ENTRY_WORDS + this.#blockBytes / 4);
    const count = block.length;
    this.#allocate(this.#blockBytes);
    this.words.set(block, this.#first * ENTRY_WORDS);
    this.#memory.free(slab, count);
    return count;
  }

  #indexesWhere(isWanted: (due: number) => boolean): number[] {
    const indexes: number[] = [];
    for (let index = this.#first; index < this.#first + this.#capacity; index++) {
      if (this.#views.entries[index * ENTRY_WORDS + KEY_AT] === 0) continue;
      if (isWanted(this.#views.floats[index * ENTRY_FLOATS]!)) indexes.push(index);
    }
    return indexes;
  }

  /** The total length of these entries' keys. */
  #keyBytesOf(indexes: readonly number[]): number {
    let sum = 0;
    for (const index of indexes) sum += lengthAt(this.#views.bytes, this.#keyAt(index));
    return sum;
  }

  #find({ hashLo, bytes, start, length }: KeyRef): number {
    if (this.size === 0) return -1;
    const words = this.#views.entries;
    const held = this.#views.bytes;
    for (let index = this.#home(hashLo); ; index = this.#next(index)) {
      if (words[index * ENTRY_WORDS + KEY_AT] === 0) return -1;
      const keyAt = this.#keyAt(index);
      if (words[index * ENTRY_WORDS + HASH_LO] !== hashLo >>> 0 || lengthAt(held, keyAt) !== length) continue;
      if (isKeyAt(held, keyAt + LENGTH_BYTES, bytes, start, length)) return index;
    }
  }

  /** The offset of an entry's key in the slab. */
  #keyAt(index: number): number {
    return this.#first * ENTRY_BYTES + this.#views.entries[index * ENTRY_WORDS + KEY_AT]!;
  }

  #home(hashLo: number): number {
    return this.#first + ((hashLo >>> 0) % this.#capacity);
  }

  #next(index: number): number {
    return index + 1 === this.#first + this.#capacity ? this.#first : index + 1;
  }

  /** May lower the cutoff so far that the key is left out. */
  #makeRoom(keyLength: number, due: number, bytesMax: number): void {
    const needed = LENGTH_BYTES + keyLength;
    if (ENTRY_BYTES + needed > bytesMax) {
      this.cutoff = due;
      if (this.size > 0) this.#rebuild(0);
    } else if ((this.size + 1) * ENTRY_BYTES + this.#keyBytes + needed > bytesMax) {
      const indexes = this.#indexesWhere(() => true);
      const times = Float64Array.from(indexes, (index) => this.#views.floats[index * ENTRY_FLOATS]!).sort();
      this.cutoff = times[times.length >> 1]!;
      this.#rebuild(due < this.cutoff ? needed : 0);
    } else if (this.size + 1 > this.#capacity * 0.75 || this.#keysEnd + needed > this.#blockBytes) {
      this.#rebuild(needed);
    }
  }

  /**
   * Moves the keys that are due before the cutoff to a new block, with room for `spareBytes` more. An empty table gets no
   * block.
   */
  #rebuild(spareBytes: number): void {
    const slab = this.words;
    const { entries: words, floats, bytes } = this.#views;
    const blockStart = this.#first * ENTRY_BYTES;
    const blockBytes = this.#blockBytes;
    const kept = this.#indexesWhere((due) => due < this.cutoff);
    const keyBytes = spareBytes + kept.length * LENGTH_BYTES + this.#keyBytesOf(kept);
    this.#capacity = keyBytes === 0 ? 0 : capacityFor(kept.length);
    this.#keysEnd = this.#capacity * ENTRY_BYTES;
    this.#keyBytes = 0;
    this.#earliest = Infinity;
    this.size = 0;
    this.#allocate(blockBytesFor(kept.length, keyBytes));
    for (const index of kept) {
      const at = index * ENTRY_WORDS;
      const keyAt = blockStart + words[at + KEY_AT]!;
      const moved = this.#insert(
        words[at + HASH_HI]!,
        words[at + HASH_LO]!,
        bytes,
        keyAt + LENGTH_BYTES,
        lengthAt(bytes, keyAt),
      );
      this.#fill(moved, floats[index * ENTRY_FLOATS]!, words[at + NODE]!);
    }
    if (blockBytes === 0) return;
    this.#memory.free(slab, blockBytes / 4);
    this.#onFree();
  }

  /** Takes a new, zeroed block. The caller frees the old one. */
  #allocate(bytes: number): void {
    const count = ENTRY_WORDS * Math.ceil(bytes / ENTRY_BYTES);
    this.words = count === 0 ? NO_SLAB : this.#memory.allocate(count);
    this.#views = SlabViews.of(this.words);
    this.#first = count === 0 ? 0 : this.#memory.start / ENTRY_WORDS;
    this.#blockBytes = count * 4;
  }

  /** @returns the index of the new entry. */
  #insert(hashHi: number, hashLo: number, key: Uint8Array, start: number, length: number): number {
    const words = this.#views.entries;
    let index = this.#home(hashLo);
    while (words[index * ENTRY_WORDS + KEY_AT] !== 0) index = this.#next(index);
    words[index * ENTRY_WORDS + KEY_AT] = this.#keysEnd;
    const keyAt = this.#keyAt(index);
    this.#views.bytes[keyAt] = length >>> 8;
    this.#views.bytes[keyAt + 1] = length;
    copyKey(this.#views.bytes, keyAt + LENGTH_BYTES, key, start, length);
    this.#keysEnd += LENGTH_BYTES + length;
    this.#keyBytes += LENGTH_BYTES + length;
    this.size++;
    words[index * ENTRY_WORDS + HASH_HI] = hashHi;
    words[index * ENTRY_WORDS + HASH_LO] = hashLo;
    return index;
  }

  #fill(index: number, due: number, node: number): void {
    this.#views.floats[index * ENTRY_FLOATS] = due;
    this.#views.entries[index * ENTRY_WORDS + NODE] = node;
    if (due < this.#earliest) this.#earliest = due;
  }
}

function capacityFor(size: number): number {
  return CAPACITY_MIN + 2 * size;
}

/** The size of a new block, which has room for half as many keys again. */
function blockBytesFor(size: number, keyBytes: number): number {
  return keyBytes === 0 ? 0 : capacityFor(size) * ENTRY_BYTES + KEY_BYTES_MIN + KEY_ROOM * keyBytes;
}

/** Separate from `copyRange`, which would get slower for all callers once it has seen a view of a resizable buffer. */
function copyKey(to: Uint8Array, at: number, from: Uint8Array, start: number, length: number): void {
  if (length > LOOP_BYTES_MAX) to.set(from.subarray(start, start + length), at);
  else for (let i = 0; i < length; i++) to[at + i] = from[start + i]!;
}

function isKeyAt(held: Uint8Array, at: number, key: Uint8Array, start: number, length: number): boolean {
  if (length > KEY_LOOP_BYTES_MAX) return equalLongRanges(held, at, key, start, length);
  for (let i = 0; i < length; i++) if (held[at + i] !== key[start + i]) return false;
  return true;
}

function lengthAt(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 8) | bytes[at + 1]!;
}
