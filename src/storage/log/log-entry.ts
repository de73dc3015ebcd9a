/**
 * The format of a log entry, which is one put or deletion in a data file. Words are 4 bytes, little-endian:
 *
 *     u32 value sum · u32 check · u8 flags, u24 key length · u32 value length · key · value
 *
 * Key and value are each zero-padded to whole words. A deletion has no value. Its length field holds the next file
 * number instead: no file with that number or a higher one holds an older value of the key.
 *
 * A merge may be unable to read a deleted key, so it writes deletions by hash, as does the removal of a nameless entry.
 * Their key field holds the key's hash (2 words) and the prefix of its group.
 *
 * `check` binds the key's hash to the lengths, the flags, the file number and the offset. It rejects an entry that is
 * corrupt, misplaced, or a copy embedded in a value. `sum` detects corruption of the value. Neither is a CRC, because
 * calling the CRC function costs more than a whole put.
 */
import { type ByteSlice, IS_LITTLE_ENDIAN } from '../../base/bytes.ts';
import type { KeyHash } from './key-hash.ts';

export const HEADER_WORDS = 4;
/** The positions of those words. The header word holds the flags and the key length. */
export const SUM_AT = 0;
export const CHECK_AT = 1;
export const HEADER_AT = 2;
export const VALUE_LENGTH_AT = 3;
/** Words of a key's hash. */
export const HASH_WORDS = 2;
/** Always set, so that zeros never parse as an entry. */
export const ENTRY = 0x80;
/** The last entry of its batch. */
export const END = 1;
export const DELETION = 2;
/** A deletion that identifies its key by hash. */
export const HASHED = 4;
export const FLAGS_SHIFT = 24;
const LENGTH_MASK = 0xffffff;
/** A two-word end mark follows the newest entry of a log. The next write overwrites it. */
export const MARK_WORDS = 2;
export const MARK = 0x444e4551;
/** Longer keys are refused. Engine keys can be a few hundred bytes longer than user keys. */
export const KEY_BYTES_MAX = 16_384;

export function flagsAt(words: Int32Array, at: number): number {
  return words[at + HEADER_AT]! >>> FLAGS_SHIFT;
}

export function keyLengthAt(words: Int32Array, at: number): number {
  return words[at + HEADER_AT]! & LENGTH_MASK;
}

/** For a deletion, this is the next file number. */
export function valueLengthAt(words: Int32Array, at: number): number {
  return words[at + VALUE_LENGTH_AT]! >>> 0;
}

export function valueStartAt(words: Int32Array, at: number): number {
  return at + HEADER_WORDS + ((keyLengthAt(words, at) + 3) >>> 2);
}

/** The length in words of the entry at `at`, according to its header. */
export function entryLength(words: Int32Array, at: number): number {
  const valueWords = (flagsAt(words, at) & DELETION) !== 0 ? 0 : Math.ceil(valueLengthAt(words, at) / 4);
  return valueStartAt(words, at) - at + valueWords;
}

export function headerWord(flags: number, keyLength: number): number {
  return (flags << FLAGS_SHIFT) | keyLength;
}

/**
 * Binds the key's hash to the entry's header and location. `number` is the file number, and `offset` the entry's first
 * word in the file.
 */
export function checkOf(hash: number, header: number, value: number, number: number, offset: number): number {
  const location = Math.imul(number, 0x2545f491) ^ Math.imul(offset + 1, 0x9e3779b1);
  const lengths = Math.imul(header ^ Math.imul(value ^ location, 0x85ebca6b), 0xc2b2ae35);
  return hash ^ lengths ^ (lengths >>> 15);
}

/** Writes the end mark for word `offset` of file `number`. `at` is the corresponding index in `words`. */
export function putMark(words: Int32Array, at: number, number: number, offset: number): void {
  words[at] = MARK;
  words[at + 1] = checkOf(MARK, MARK_WORDS, 0, number, offset);
}

export function isMark(words: Int32Array, at: number, number: number, offset: number): boolean {
  return words[at] === MARK && words[at + 1] === checkOf(MARK, MARK_WORDS, 0, number, offset);
}

/** Larger values are copied natively and summed in a second pass. */
const LOOP_BYTES_MAX = 256;

/**
 * Copies a value, zero-padded, into the words from `start` to `end`, and returns their {@link sumOf}. For a small
 * value, one combined pass takes half the time of two.
 * @param bytes a view of the same memory as `words`.
 */
export function copyValue(
  words: Int32Array,
  bytes: Uint8Array,
  start: number,
  end: number,
  value: ByteSlice,
): number {
  if (start === end) return sumOf(words, start, end);
  words[end - 1] = 0;
  const { view, start: from, length } = value;
  if (length > LOOP_BYTES_MAX) {
    bytes.set(value.bytes.subarray(from, from + length), start * 4);
    return sumOf(words, start, end);
  }
  let sum = end - start;
  const whole = start + (length >>> 2);
  let at = from;
  let i = start;
  // V8 checks the view and the array again in every iteration.
  for (; i + 4 <= whole; i += 4, at += 16) {
    const a = view.getInt32(at, IS_LITTLE_ENDIAN);
    const b = view.getInt32(at + 4, IS_LITTLE_ENDIAN);
    const c = view.getInt32(at + 8, IS_LITTLE_ENDIAN);
    const d = view.getInt32(at + 12, IS_LITTLE_ENDIAN);
    words[i] = a;
    words[i + 1] = b;
    words[i + 2] = c;
    words[i + 3] = d;
    sum = mix(mix(mix(mix(sum, a), b), c), d);
  }
  for (; i < whole; i++, at += 4) {
    const word = view.getInt32(at, IS_LITTLE_ENDIAN);
    words[i] = word;
    sum = mix(sum, word);
  }
  if (whole === end) return sum;
  for (let to = whole * 4; at < from + length; to++, at++) bytes[to] = view.getUint8(at);
  return mix(sum, words[whole]!);
}

/**
 * The checksum of a range of words. It always detects one wrong word, and misses other corruption once in four billion.
 */
export function sumOf(words: Int32Array, start: number, end: number): number {
  return addToSum(end - start, words, start, end);
}

/** Continues a checksum, which starts from the total word count. */
function addToSum(initial: number, words: Int32Array, start: number, end: number): number {
  let sum = initial;
  for (let i = start; i < end; i++) sum = mix(sum, words[i]!);
  return sum;
}

function mix(sum: number, word: number): number {
  const mixed = Math.imul(sum ^ word, 0x9e3779b1);
  return (mixed << 15) | (mixed >>> 17);
}

/** Words summed between yields: a fraction of a millisecond. */
const SUM_STEP = 128 * 1024;

/** {@link sumOf} the first `end` words of a large array, yielding to the event loop in between. */
export async function sumInSteps(
  words: Int32Array,
  end: number,
  pause: () => Promise<void>,
): Promise<number> {
  let sum = end;
  for (let at = 0; at < end; at += SUM_STEP) {
    if (at > 0) await pause();
    sum = addToSum(sum, words, at, Math.min(end, at + SUM_STEP));
  }
  return sum;
}

/**
 * Whether `words[at]` starts a valid entry for word `offset` of file `number`. If so, `hash` holds the hash of its key.
 */
export function isLogEntry(
  words: Int32Array,
  at: number,
  number: number,
  offset: number,
  hash: KeyHash,
): boolean {
  if (at + HEADER_WORDS > words.length || (flagsAt(words, at) & ENTRY) === 0) return false;
  const keyLength = keyLengthAt(words, at);
  if (keyLength > KEY_BYTES_MAX || valueStartAt(words, at) > words.length) return false;
  hash.of(words, at + HEADER_WORDS, keyLength);
  return (
    checkOf(hash.a, words[at + HEADER_AT]!, words[at + VALUE_LENGTH_AT]!, number, offset) ===
    words[at + CHECK_AT]
  );
}

/** Whether the value of the entry at `at` matches its checksum. */
export function isValueIntact(words: Int32Array, at: number): boolean {
  return sumOf(words, valueStartAt(words, at), at + entryLength(words, at)) === words[at + SUM_AT];
}
