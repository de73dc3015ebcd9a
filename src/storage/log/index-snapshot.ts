/**
 * The index as of one moment, for an iterator. Before an entry changes, the snapshot appends the old entry to its
 * group's undo list. A list that is as long as its group is replaced by a copy of the group. So a change costs constant
 * amortized time, and the memory grows with the changes, up to about the size of the index.
 */
import type { KeyIndex } from './key-index.js';
import { ENTRY_WORDS } from './key-table.js';

const NONE = new Int32Array(0);
const UNDO_ENTRIES_MIN = 4;

/** Old index entries, oldest first. A last word of 0 means that the key was absent. */
interface UndoList {
  words: Int32Array;
  end: number;
}

export class IndexSnapshot {
  readonly #index: KeyIndex;
  readonly #undo = new Map<number, UndoList>();
  readonly #copies = new Map<number, Int32Array>();

  constructor(index: KeyIndex) {
    this.#index = index;
  }

  get bytes(): number {
    let bytes = 0;
    for (const { words } of this.#undo.values()) bytes += words.byteLength;
    for (const copy of this.#copies.values()) bytes += copy.byteLength;
    return bytes;
  }

  /** The entry with the hash (a, b) is about to be added, changed or removed. */
  beforeChange(group: number, a: number, b: number): void {
    if (this.#copies.has(group)) return;
    const table = this.#index.table(group);
    let list = this.#undo.get(group);
    if (list === undefined) {
      list = { words: new Int32Array(UNDO_ENTRIES_MIN * ENTRY_WORDS), end: 0 };
      this.#undo.set(group, list);
    } else if (list.end === list.words.length) {
      if (list.end >= (table?.count ?? 0) * ENTRY_WORDS) return void this.table(group);
      const words = new Int32Array(Math.ceil((1.5 * list.end) / ENTRY_WORDS) * ENTRY_WORDS);
      words.set(list.words);
      list.words = words;
    }
    const { words, end } = list;
    const at = table?.find(a, b) ?? -1;
    words[end] = a;
    words[end + 1] = b;
    words[end + 2] = at < 0 ? 0 : table!.words[at + 2]!;
    words[end + 3] = at < 0 ? 0 : table!.words[at + 3]!;
    list.end += ENTRY_WORDS;
  }

  /** False only if the group had no entries. */
  mayHaveEntries(group: number): boolean {
    return this.#copies.has(group) || this.#undo.has(group) || (this.#index.table(group)?.count ?? 0) > 0;
  }

  /** The group's entries, in no order and among free ones. They are kept until {@link discard}. */
  table(group: number): Int32Array {
    let copy = this.#copies.get(group);
    if (copy !== undefined) return copy;
    copy = this.#index.table(group)?.copy() ?? NONE;
    const list = this.#undo.get(group);
    if (list !== undefined) copy = undone(copy, list);
    this.#undo.delete(group);
    this.#copies.set(group, copy);
    return copy;
  }

  /** The caller must report no more changes of this group. */
  discard(group: number): void {
    this.#undo.delete(group);
    this.#copies.delete(group);
  }
}

/** Of each key, the first entry in the undo list; for keys without one, the current entry. */
function undone(current: Int32Array, { words, end }: UndoList): Int32Array {
  const result = new Int32Array(end + current.length);
  let length = 0;
  const keep = (from: Int32Array, at: number): void => {
    if (from[at + 3] !== 0) for (let i = 0; i < ENTRY_WORDS; i++) result[length++] = from[at + i]!;
  };
  const changed = new Map<number, number[]>();
  for (let at = 0; at < end; at += ENTRY_WORDS) {
    const seen = changed.get(words[at]!);
    if (seen?.includes(words[at + 1]!) === true) continue;
    changed.set(words[at]!, [...(seen ?? []), words[at + 1]!]);
    keep(words, at);
  }
  for (let at = 0; at < current.length; at += ENTRY_WORDS)
    if (changed.get(current[at]!)?.includes(current[at + 1]!) !== true) keep(current, at);
  return result.slice(0, length);
}
