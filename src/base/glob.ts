/**
 * Redis's glob patterns over bytes: `*`, `?`, `[abc]`, `[a-z]`, `[^a]`, and `\` to escape a byte.
 *
 * A pattern is compiled once, and only as far as a text can reach, so a huge pattern takes little memory. The stars divide it
 * into *segments*, whose elements match one byte each. The first and the last segment have fixed positions, and each of the
 * others takes its leftmost match, so no choice is ever revised. A match takes O(text length × ⌈longest segment / 32⌉).
 */
import { SCANNED_BYTES_PER_STEP, spend, spendAfterwards } from './work-meter.ts';

const STAR = 0x2a;
const QUESTION = 0x3f;
const OPEN = 0x5b;
const CLOSE = 0x5d;
const BACKSLASH = 0x5c;
const CARET = 0x5e;
const DASH = 0x2d;

/** An element is a literal byte, one of these wildcards, or {@link FIRST_CLASS} plus the index of a class. */
const ANY_BYTE = 256;
const ANY_TEXT = 257;
const FIRST_CLASS = 258;
/** A class is a set of 256 bits. */
const CLASS_WORDS = 8;
const MATCH_STEPS = 4;
const COMPARISONS_PER_STEP = 2;
/** A plain search gives way to the bit-parallel one after this many wasted comparisons per byte of text. */
const WASTE_PER_BYTE_MAX = 2;

export class Glob {
  readonly #elements: number[] = [];
  /** The bit sets of all classes, one after the other. */
  readonly #classes: number[] = [];
  /** The indexes of the stars among the elements. */
  readonly #stars: number[] = [];
  readonly #pattern: Uint8Array;
  #compiledBytes = 0;

  /** @param pattern must not change afterwards. */
  constructor(pattern: Uint8Array) {
    this.#pattern = pattern;
  }

  /** Whether the pattern matches the whole text. @throws KvError if the current work meter is exhausted. */
  matches(text: Uint8Array): boolean {
    spend(MATCH_STEPS);
    this.#compileFor(text.length);
    const stars = this.#stars;
    const count = this.#elements.length;
    if (count - stars.length > text.length) return false;
    if (stars.length === 0) return count === text.length && this.#isAt(0, count, text, 0);
    const suffix = stars[stars.length - 1]! + 1;
    const end = text.length - (count - suffix);
    let at = stars[0]!;
    if (!this.#isAt(0, at, text, 0) || !this.#isAt(suffix, count - suffix, text, end)) return false;
    for (let i = 1; i < stars.length && at >= 0; i++)
      at = this.#find(stars[i - 1]! + 1, stars[i]! - stars[i - 1]! - 1, text, at, end);
    return at >= 0;
  }

  /** Stops once the elements need more bytes than the text has. */
  #compileFor(textBytes: number): void {
    const before = this.#compiledBytes;
    while (
      this.#compiledBytes < this.#pattern.length &&
      this.#elements.length - this.#stars.length <= textBytes
    )
      this.#compiledBytes = this.#read(this.#pattern, this.#compiledBytes);
    if (this.#compiledBytes > before) spendAfterwards(this.#compiledBytes - before);
  }

  #isAt(first: number, length: number, text: Uint8Array, at: number): boolean {
    const matched = this.#countMatching(first, length, text, at);
    spendAfterwards(matched / COMPARISONS_PER_STEP);
    return matched === length;
  }

  /** How many of the `length` elements from `first` on match the text at `at`. */
  #countMatching(first: number, length: number, text: Uint8Array, at: number): number {
    let i = 0;
    while (i < length && this.#matchesByte(this.#elements[first + i]!, text[at + i]!)) i++;
    return i;
  }

  /** The offset after the segment's leftmost match in `text[from, end)`, or −1. */
  #find(first: number, length: number, text: Uint8Array, from: number, end: number): number {
    let at = from;
    let comparisons = 0;
    let matched = 0;
    for (; at + length <= end && comparisons <= WASTE_PER_BYTE_MAX * (at - from + length); at++) {
      matched = this.#countMatching(first, length, text, at);
      comparisons += matched;
      if (matched === length) break;
    }
    spendAfterwards((comparisons + at - from) / COMPARISONS_PER_STEP);
    if (matched === length) return at + length;
    return at + length > end ? -1 : this.#findInParallel(first, length, text, at, end);
  }

  /** The shift-and algorithm: bit i of the state is set if the first i + 1 elements match up to the current byte. */
  #findInParallel(first: number, length: number, text: Uint8Array, from: number, end: number): number {
    const words = Math.ceil(length / 32);
    const lastBit = 1 << ((length - 1) & 31);
    const state = new Int32Array(words);
    const masks: (Int32Array | undefined)[] = [];
    for (let at = from; at < end; at++) {
      spend(1 + words / SCANNED_BYTES_PER_STEP);
      masks[text[at]!] ??= this.#maskOf(first, length, text[at]!);
      const mask = masks[text[at]!]!;
      for (let i = 0, carry = 1; i < words; i++) {
        const word = state[i]!;
        state[i] = ((word << 1) | carry) & mask[i]!;
        carry = word >>> 31;
      }
      if ((state[words - 1]! & lastBit) !== 0) return at + 1;
    }
    return -1;
  }

  /** The elements of a segment that match a byte, as a bit set. */
  #maskOf(first: number, length: number, byte: number): Int32Array {
    spend(MATCH_STEPS + length / COMPARISONS_PER_STEP);
    const mask = new Int32Array(Math.ceil(length / 32));
    for (let i = 0; i < length; i++)
      if (this.#matchesByte(this.#elements[first + i]!, byte)) mask[i >>> 5]! |= 1 << (i & 31);
    return mask;
  }

  #matchesByte(element: number, byte: number): boolean {
    if (element >= FIRST_CLASS)
      return (
        (this.#classes[(element - FIRST_CLASS) * CLASS_WORDS + (byte >>> 5)]! & (1 << (byte & 31))) !== 0
      );
    return element === byte || element === ANY_BYTE;
  }

  /** Compiles the element at `at`, and returns the offset of the next. */
  #read(pattern: Uint8Array, at: number): number {
    const byte = pattern[at]!;
    if (byte === OPEN) return this.#readClass(pattern, at + 1);
    if (isEscape(pattern, at)) {
      this.#elements.push(pattern[at + 1]!);
      return at + 2;
    }
    // A run of stars is one element, so that no segment between stars is empty.
    if (byte === STAR && this.#elements.at(-1) === ANY_TEXT) return at + 1;
    if (byte === STAR) this.#stars.push(this.#elements.length);
    this.#elements.push(byte === STAR ? ANY_TEXT : byte === QUESTION ? ANY_BYTE : byte);
    return at + 1;
  }

  /** As in Redis, an unterminated class extends to the end of the pattern. `from` is the offset after the `[`. */
  #readClass(pattern: Uint8Array, from: number): number {
    const isNegated = pattern[from] === CARET;
    const words = new Array<number>(CLASS_WORDS).fill(0);
    const add = (a: number, b = a): void => {
      const high = Math.max(a, b);
      for (let byte = Math.min(a, b); byte <= high; byte = (byte | 31) + 1)
        words[byte >>> 5]! |= (-1 << (byte & 31)) & (-1 >>> (31 - (Math.min(high, byte | 31) & 31)));
    };
    let at = isNegated ? from + 1 : from;
    while (at < pattern.length && pattern[at] !== CLOSE) {
      if (isEscape(pattern, at)) {
        add(pattern[at + 1]!);
        at += 2;
      } else if (isRange(pattern, at)) {
        add(pattern[at]!, pattern[at + 2]!);
        at += 3;
      } else {
        add(pattern[at++]!);
      }
    }
    this.#elements.push(FIRST_CLASS + this.#classes.length / CLASS_WORDS);
    for (const word of words) this.#classes.push(isNegated ? ~word : word);
    return at + 1;
  }
}

/** A trailing `\` is a literal. */
function isEscape(pattern: Uint8Array, i: number): boolean {
  return pattern[i] === BACKSLASH && i + 1 < pattern.length;
}

/** The end of a range may be any byte, even `]`. */
function isRange(pattern: Uint8Array, i: number): boolean {
  return pattern[i + 1] === DASH && i + 2 < pattern.length;
}
