/**
 * The index as of one moment, for an iterator. Before an entry changes for the first time, the snapshot saves the old one. Once it has
 * saved as many as the group holds, it saves the whole group instead. So a change costs constant amortized time, and the memory grows
 * with the changes, up to about the size of the index.
 */
import { assert } from '../../base/errors.ts';
import { type IndexEntry, indexEntryAt } from './entry-reader.ts';
import type { KeyIndex } from './key-index.ts';
import { ENTRY_WORDS, EXTENT_AT, LOCATION_AT } from './key-table.ts';
import { lengthAt } from './location.ts';

const NONE = new Int32Array(0);
const CAPACITY_MIN = 5;
const FULL = 0.9;
const GROWTH = 1.3;
/** The location of a key that was absent. Its extent is 0. */
const ABSENT = -1;

/** A hash table of old index entries. A bucket is free if its location and its extent are 0. */
class SavedEntries {
  readonly words: Int32Array;
  readonly capacity: number;
  count = 0;
  totalLength = 0;
  /** It has every entry that the group had, so the index no longer matters. */
  isWhole = false;

  constructor(capacity: number) {
    this.capacity = capacity;
    this.words = new Int32Array(capacity * ENTRY_WORDS);
  }

  /** The first word of the key's entry, or −1. */
  find(a: number, b: number): number {
    const at = this.#bucketOf(a, b);
    return isUsed(this.words, at) ? at : -1;
  }

  add(a: number, b: number, location: number, extent: number): void {
    const [{ words }, at] = [this, this.#bucketOf(a, b)];
    assert(this.count + 1 < this.capacity, 'a free bucket ends every search');
    words[at] = a;
    words[at + 1] = b;
    words[at + LOCATION_AT] = location;
    words[at + EXTENT_AT] = extent;
    this.count++;
    this.totalLength += lengthAt(extent);
  }

  addAt(words: Int32Array, at: number): void {
    this.add(words[at]!, words[at + 1]!, words[at + LOCATION_AT]!, words[at + EXTENT_AT]!);
  }

  #bucketOf(a: number, b: number): number {
    const { words } = this;
    let at = Math.floor((a >>> 0) * this.capacity * 2 ** -32) * ENTRY_WORDS;
    while (isUsed(words, at) && (words[at] !== a || words[at + 1] !== b))
      at = (at + ENTRY_WORDS) % words.length;
    return at;
  }
}

export class IndexSnapshot {
  readonly #index: KeyIndex;
  readonly #saved = new Map<number, SavedEntries>();
  #bytes = 0;

  constructor(index: KeyIndex) {
    this.#index = index;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The entry with the hash (a, b) is about to be added, changed or removed. */
  beforeChange(group: number, a: number, b: number): void {
    let saved = this.#saved.get(group) ?? this.#keep(group, new SavedEntries(CAPACITY_MIN));
    if (saved.isWhole || saved.find(a, b) >= 0) return;
    const table = this.#index.table(group);
    if (saved.count + 2 > saved.capacity * FULL) {
      if (saved.count >= (table?.count ?? 0)) return void this.#saveWhole(group, saved);
      saved = this.#grow(group, saved);
    }
    const at = table?.find(a, b) ?? -1;
    if (at < 0) saved.add(a, b, ABSENT, 0);
    else saved.addAt(table!.words, at);
  }

  /** False only if the group is as the index has it now. */
  hasChanged(group: number): boolean {
    return this.#saved.has(group);
  }

  /** An upper bound on the number of the group's entries. */
  countOf(group: number): number {
    const saved = this.#saved.get(group);
    return (saved?.count ?? 0) + (saved?.isWhole ? 0 : (this.#index.table(group)?.count ?? 0));
  }

  /** An upper bound on the sum of their lengths, in words. */
  lengthOf(group: number): number {
    const saved = this.#saved.get(group);
    return (saved?.totalLength ?? 0) + (saved?.isWhole ? 0 : (this.#index.table(group)?.totalLength ?? 0));
  }

  /** The entry that the key with the hash (a, b) had, if any. */
  entryOf(group: number, a: number, b: number): IndexEntry | undefined {
    const saved = this.#saved.get(group);
    const savedAt = saved?.find(a, b) ?? -1;
    if (savedAt >= 0)
      return saved!.words[savedAt + EXTENT_AT] === 0 ? undefined : indexEntryAt(saved!.words, savedAt);
    const table = saved?.isWhole ? undefined : this.#index.table(group);
    const at = table?.find(a, b) ?? -1;
    return at < 0 ? undefined : indexEntryAt(table!.words, at);
  }

  /** The group's entries, in no order and among free ones, whose extent is 0. The array never changes. */
  table(group: number): Int32Array {
    const saved = this.#saved.get(group);
    if (saved === undefined) return this.#index.table(group)?.copy() ?? NONE;
    return (saved.isWhole ? saved : this.#saveWhole(group, saved)).words;
  }

  /** The caller must report no more changes of this group. */
  discard(group: number): void {
    this.#bytes -= this.#saved.get(group)?.words.byteLength ?? 0;
    this.#saved.delete(group);
  }

  #grow(group: number, saved: SavedEntries): SavedEntries {
    const grown = new SavedEntries(Math.ceil(saved.capacity * GROWTH));
    for (let at = 0; at < saved.words.length; at += ENTRY_WORDS)
      if (isUsed(saved.words, at)) grown.addAt(saved.words, at);
    return this.#keep(group, grown);
  }

  #saveWhole(group: number, saved: SavedEntries): SavedEntries {
    const current = this.#index.table(group)?.copy() ?? NONE;
    const forEachOld = (visit: (words: Int32Array, at: number) => void): void => {
      for (let at = 0; at < saved.words.length; at += ENTRY_WORDS)
        if (saved.words[at + EXTENT_AT] !== 0) visit(saved.words, at);
      for (let at = 0; at < current.length; at += ENTRY_WORDS)
        if (current[at + EXTENT_AT] !== 0 && saved.find(current[at]!, current[at + 1]!) < 0)
          visit(current, at);
    };
    let count = 0;
    forEachOld(() => count++);
    const whole = new SavedEntries(Math.ceil(count / FULL) + 2);
    forEachOld((words, at) => whole.addAt(words, at));
    whole.isWhole = true;
    return this.#keep(group, whole);
  }

  #keep(group: number, saved: SavedEntries): SavedEntries {
    this.discard(group);
    this.#bytes += saved.words.byteLength;
    this.#saved.set(group, saved);
    return saved;
  }
}

function isUsed(words: Int32Array, at: number): boolean {
  return (words[at + LOCATION_AT]! | words[at + EXTENT_AT]!) !== 0;
}
