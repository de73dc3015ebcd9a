/**
 * A table with one entry per key, ordered by last use, for state that every atomic operation leaves behind.
 *
 * Such entries live for seconds, so the garbage collector would copy each of them twice and then sweep it. Here an entry
 * is its own list node, and the object of a deleted entry is reused for the next key. A lookup of an absent key, which
 * every plain write makes, reads one cache line.
 *
 * Keys are identified by the 53 hash bits of `keyNumber`, so different keys may share an entry unless lookups compare them.
 */
import { KEY_NUMBER_HI_MASK } from '../ring/key-ref.ts';
import { HashIndex } from '../storage/tables/hash-index.ts';

/** Most deleted entries that are kept for reuse. */
const SPARE_MAX = 1024;

/** The table manages these fields. Numeric fields need initial values, or V8 allocates for each assignment. */
export class KeyEntry {
  /** The halves of the hash as signed integers, which V8 stores without an object of their own. */
  signedHi = 0;
  signedLo = 0;
  position = 0;
  older: this | undefined;
  newer: this | undefined;

  get hashHi(): number {
    return this.signedHi >>> 0;
  }

  get hashLo(): number {
    return this.signedLo >>> 0;
  }
}

export class RecentKeys<E extends KeyEntry> {
  readonly #create: () => E;
  readonly #index = new HashIndex();
  #entries: (E | undefined)[] = [];
  #freePositions: number[] = [];
  readonly #spare: E[] = [];
  #oldest: E | undefined;
  #newest: E | undefined;

  constructor(create: () => E) {
    this.#create = create;
  }

  get size(): number {
    return this.#index.count;
  }

  /** The start of an iteration. Deleting an entry clears its `newer`. */
  get oldest(): E | undefined {
    return this.#oldest;
  }

  /**
   * The entry is valid until it is deleted.
   * @param isMatch tells keys with the same hash bits apart, so that each can have its own entry.
   */
  get(hashHi: number, hashLo: number, isMatch?: (entry: E) => boolean): E | undefined {
    const index = this.#index;
    for (let slot = index.first(hashLo); slot >= 0; slot = index.next(slot, hashLo)) {
      const entry = this.#entries[index.positionAt(slot)]!;
      if (((entry.signedHi ^ hashHi) & KEY_NUMBER_HI_MASK) === 0 && isMatch?.(entry) !== false) return entry;
    }
    return undefined;
  }

  /** Adds the newest entry, for a key that has none. The caller must set all its own fields, which may be another key's. */
  add(hashHi: number, hashLo: number): E {
    const entry = this.#spare.pop() ?? this.#create();
    entry.signedHi = hashHi | 0;
    entry.signedLo = hashLo | 0;
    entry.position = this.#freePositions.pop() ?? this.#entries.length;
    this.#entries[entry.position] = entry;
    this.#index.insert(entry.signedLo, entry.position);
    this.#append(entry);
    return entry;
  }

  /** Makes an entry the newest. */
  touch(entry: E): void {
    this.#unlink(entry);
    this.#append(entry);
  }

  delete(entry: E): void {
    this.#unlink(entry);
    this.#index.delete(entry.signedLo, entry.position);
    this.#entries[entry.position] = undefined;
    this.#freePositions.push(entry.position);
    entry.older = entry.newer = undefined;
    if (this.#spare.length < SPARE_MAX) this.#spare.push(entry);
    if (this.size === 0 && this.#entries.length > SPARE_MAX) this.#shrink();
  }

  /** Oldest first. The caller may delete the current entry. Allocates at each step, so hot paths follow `newer` instead. */
  *[Symbol.iterator](): Generator<E> {
    for (let entry = this.#oldest; entry !== undefined;) {
      const { newer } = entry;
      yield entry;
      entry = newer;
    }
  }

  /** Frees the memory of a burst. */
  #shrink(): void {
    this.#index.clear();
    this.#entries = [];
    this.#freePositions = [];
  }

  #append(entry: E): void {
    entry.older = this.#newest;
    entry.newer = undefined;
    if (this.#newest === undefined) this.#oldest = entry;
    else this.#newest.newer = entry;
    this.#newest = entry;
  }

  #unlink({ older, newer }: E): void {
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
  }
}
