/**
 * The index operations of one data file, in order. The writer keeps them for the active log, so that closing the log
 * does not require reading it back. For a file without an index file, a scan rebuilds them.
 */
import { recycleWords, takeWords } from '../../base/spare-memory.ts';

/**
 * Words per operation: group · key hash (2) · offset and deletion flag · length. For a deletion, the last word is the
 * next file number.
 */
export const OPERATION_WORDS = 5;
export const HASH_AT = 1;
export const WHERE_AT = 3;
export const LENGTH_AT = 4;
/** Flag in the offset word. */
export const DELETED = 1 << 30;

const NONE = new Int32Array(0);

export class Operations {
  words: Int32Array;
  count = 0;

  constructor(capacity = 256) {
    this.words = takeWords(capacity * OPERATION_WORDS);
  }

  add(group: number, a: number, b: number, offset: number, length: number): void {
    const at = this.count * OPERATION_WORDS;
    if (at === this.words.length) this.#grow(at * 2);
    const words = this.words;
    words[at] = group;
    words[at + 1] = a;
    words[at + 2] = b;
    words[at + 3] = offset;
    words[at + 4] = length;
    this.count++;
  }

  /** Adds all of `other`, its offsets moved by `base`. */
  append(other: Operations, base: number): void {
    const from = this.count * OPERATION_WORDS;
    const length = other.count * OPERATION_WORDS;
    if (from + length > this.words.length) this.#grow(Math.max(from + length, this.words.length * 2));
    const { words } = this;
    const added = other.words;
    for (let i = 0; i < length; i += OPERATION_WORDS) {
      const at = from + i;
      words[at] = added[i]!;
      words[at + 1] = added[i + 1]!;
      words[at + 2] = added[i + 2]!;
      words[at + 3] = added[i + 3]! + base;
      words[at + 4] = added[i + 4]!;
    }
    this.count += other.count;
  }

  /** Returns the buffer to the pool. The operations must not be read afterwards. */
  release(): void {
    recycleWords(this.words);
    this.words = NONE;
    this.count = 0;
  }

  #grow(length: number): void {
    const grown = takeWords(length);
    grown.set(this.words.subarray(0, this.count * OPERATION_WORDS));
    recycleWords(this.words);
    this.words = grown;
  }
}
