/** Containers of page names outside the JavaScript heap. A name takes three words here, and about 70 bytes in a `Set`. */
import type { PageName } from '../../collections/tree/page-source.ts';

const NAME_WORDS = 3;
const NONE = new Int32Array(0);

export class NameList {
  #words = NONE;
  length = 0;

  push(name: PageName): void {
    const at = this.#extend(1);
    for (let i = 0; i < NAME_WORDS; i++) this.#words[at + i] = wordOf(name, i);
  }

  at(index: number): PageName {
    const a = this.#words[index * NAME_WORDS]!;
    const b = this.#words[index * NAME_WORDS + 1]!;
    const c = this.#words[index * NAME_WORDS + 2]!;
    // biome-ignore format: one word per line
    return String.fromCharCode(
      a >>> 24, (a >>> 16) & 255, (a >>> 8) & 255, a & 255,
      b >>> 24, (b >>> 16) & 255, (b >>> 8) & 255, b & 255,
      c >>> 24, (c >>> 16) & 255, (c >>> 8) & 255, c & 255,
    );
  }

  /** The list must not be empty. */
  pop(): PageName {
    const name = this.at(--this.length);
    if (this.length === 0) this.clear();
    return name;
  }

  /** Moves all names of the other list to the end of this one. */
  take(other: NameList): void {
    if (this.length === 0) [this.#words, this.length] = [other.#words, other.length];
    else {
      const at = this.#extend(other.length);
      this.#words.set(other.#words.subarray(0, other.length * NAME_WORDS), at);
    }
    other.clear();
  }

  clear(): void {
    this.#words = NONE;
    this.length = 0;
  }

  /** Returns the first new word. */
  #extend(count: number): number {
    const at = this.length * NAME_WORDS;
    this.length += count;
    if (this.length * NAME_WORDS > this.#words.length) {
      const words = new Int32Array(Math.ceil(this.length * 1.5 + 3) * NAME_WORDS);
      words.set(this.#words);
      this.#words = words;
    }
    return at;
  }
}

/** A name, and its flags. An entry without flags is free. */
const ENTRY_WORDS = NAME_WORDS + 1;
const FULL = 0.75;

/** Maps names to bit flags, by open addressing with linear probing. */
export class NameFlags {
  #words: Int32Array;
  #count = 0;

  constructor(expectedCount: number) {
    this.#words = new Int32Array(Math.ceil(expectedCount / FULL + 4) * ENTRY_WORDS);
  }

  get(name: PageName): number {
    return this.#words[this.#find(wordOf(name, 0), wordOf(name, 1), wordOf(name, 2)) + NAME_WORDS]!;
  }

  /** Sets at least one flag. Returns the flags that the name had before. */
  add(name: PageName, flags: number): number {
    const before = this.#add(wordOf(name, 0), wordOf(name, 1), wordOf(name, 2), flags);
    if (before === 0 && ++this.#count * ENTRY_WORDS >= this.#words.length * FULL) this.#grow();
    return before;
  }

  #add(a: number, b: number, c: number, flags: number): number {
    const words = this.#words;
    const at = this.#find(a, b, c);
    const before = words[at + NAME_WORDS]!;
    words[at] = a;
    words[at + 1] = b;
    words[at + 2] = c;
    words[at + NAME_WORDS] = before | flags;
    return before;
  }

  /** The name's entry, or the free one where it belongs. Entries are nearly in hash order, so growing writes sequentially. */
  #find(a: number, b: number, c: number): number {
    const words = this.#words;
    const hash = (Math.imul(a ^ b, 0x9e3779b1) ^ c) >>> 0;
    let at = Math.floor(hash * 2 ** -32 * (words.length / ENTRY_WORDS)) * ENTRY_WORDS;
    while (words[at + NAME_WORDS] !== 0 && (words[at + 2] !== c || words[at + 1] !== b || words[at] !== a)) {
      at += ENTRY_WORDS;
      if (at === words.length) at = 0;
    }
    return at;
  }

  #grow(): void {
    const old = this.#words;
    this.#words = new Int32Array(old.length * 2);
    for (let at = 0; at < old.length; at += ENTRY_WORDS)
      if (old[at + NAME_WORDS] !== 0) this.#add(old[at]!, old[at + 1]!, old[at + 2]!, old[at + NAME_WORDS]!);
  }
}

function wordOf(name: PageName, index: number): number {
  const at = index * 4;
  return (
    (name.charCodeAt(at) << 24) |
    (name.charCodeAt(at + 1) << 16) |
    (name.charCodeAt(at + 2) << 8) |
    name.charCodeAt(at + 3)
  );
}
