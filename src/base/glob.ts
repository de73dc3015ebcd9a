/**
 * Redis's glob patterns over bytes: `*`, `?`, `[abc]`, `[a-z]`, `[^a]`, and `\` to escape a byte.
 *
 * A pattern is compiled once, and only as far as a text can reach, so a huge pattern takes little memory. Every element except `*` matches exactly one byte, so a mismatch only needs to backtrack
 * to the last `*`. Matching therefore takes O(pattern length × text length) for any pattern.
 */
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

export class Glob {
  readonly #elements: number[] = [];
  /** The bit sets of all classes, one after the other. */
  readonly #classes: number[] = [];
  readonly #pattern: Uint8Array;
  #compiledBytes = 0;

  /** @param pattern must not change afterwards. */
  constructor(pattern: Uint8Array) {
    this.#pattern = pattern;
  }

  /**
   * Whether the pattern matches the whole text.
   * @param onRetry receives the number of steps that a mismatch has wasted, and may throw to end the match.
   */
  matches(text: Uint8Array, onRetry?: (steps: number) => void): boolean {
    const elements = this.#elements;
    // At least every other element takes a byte of the text, so a pattern with this many cannot match.
    while (this.#compiledBytes < this.#pattern.length && elements.length < 2 * text.length + 2)
      this.#compiledBytes = this.#read(this.#pattern, this.#compiledBytes);
    let at = 0;
    let inText = 0;
    /** The backtracking point: the element after the last `*`, and the text offset at which it was last tried. */
    let afterStar = -1;
    let triedAt = 0;
    while (inText < text.length) {
      if (elements[at] === ANY_TEXT) {
        at++;
        afterStar = at;
        triedAt = inText;
      } else if (at < elements.length && this.#matchesByte(elements[at]!, text[inText]!)) {
        at++;
        inText++;
      } else if (afterStar >= 0) {
        onRetry?.(at - afterStar);
        at = afterStar;
        inText = ++triedAt;
      } else {
        return false;
      }
    }
    while (elements[at] === ANY_TEXT) at++;
    return at === elements.length;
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
    // A run of stars is one element, so that a match costs no more than its text unless it backtracks.
    if (byte === STAR && this.#elements.at(-1) === ANY_TEXT) return at + 1;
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
