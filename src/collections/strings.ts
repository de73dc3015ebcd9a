/** Runs of strings, each `varint length · bytes`. Flat collections, the pages of trees and parts all consist of them. */
import { latin1 } from '../base/bytes.ts';
import { definite, type KvError } from '../base/errors.ts';

/** A Buffer. The client's declarations include this file, and must compile without Node's types. */
export type Target = Uint8Array & { write(text: string, at: number, encoding: 'latin1'): number };

/** The varint of the largest value has four bytes. */
const LENGTH_SHIFT_MAX = 21;
/** Shorter strings are copied faster by a loop. */
const LOOP_BYTES_MAX = 32;

export function malformed(problem: string): KvError {
  return definite('BAD_REQUEST', `malformed collection: ${problem}`);
}

export function varintBytes(n: number): number {
  return n < 2 ** 7 ? 1 : n < 2 ** 14 ? 2 : n < 2 ** 21 ? 3 : 4;
}

export function bytesOf(strings: readonly string[], from = 0, to = strings.length): number {
  let bytes = 0;
  for (let i = from; i < to; i++) bytes += varintBytes(strings[i]!.length) + strings[i]!.length;
  return bytes;
}

/** Accepts only the shortest varint, of a string that ends by `end`. @throws KvError, as do the readers below. */
export function lengthAt(source: Uint8Array, start: number, end = source.length): number {
  let length = 0;
  for (let at = start, shift = 0; at < end && shift <= LENGTH_SHIFT_MAX; shift += 7) {
    const byte = source[at++]!;
    length |= (byte & 0x7f) << shift;
    if (byte >= 0x80) continue;
    if (at - start === varintBytes(length) && at + length <= end) return length;
    break;
  }
  throw malformed('an entry has an invalid length');
}

/** The offset after the string at `at`. */
export function stringEnd(source: Uint8Array, at: number): number {
  const first = source[at]!;
  if (first < 0x80 && at + first < source.length) return at + 1 + first;
  const length = lengthAt(source, at);
  return at + varintBytes(length) + length;
}

/** The offset after the entry of `width` strings at `at`. */
export function entryEnd(source: Uint8Array, at: number, width: number): number {
  const end = stringEnd(source, at);
  return width === 1 ? end : stringEnd(source, end);
}

/** The string at `at`, cut off after `lengthMax` characters. */
export function stringAt(source: Uint8Array, at: number, lengthMax = source.length): string {
  const length = lengthAt(source, at);
  return latin1(source, at + varintBytes(length), Math.min(length, lengthMax));
}

/** Appends the strings in [start, end) to `strings`. */
export function readStrings(source: Uint8Array, start: number, end: number, strings: string[]): string[] {
  const text = latin1(source, start, end - start);
  for (let at = 0; at < text.length;) {
    const length = lengthAt(source, start + at, end);
    at += varintBytes(length) + length;
    strings.push(text.slice(at - length, at));
  }
  return strings;
}

/** Negative, zero or positive, as the string at `at` sorts before, with or after `text`. */
export function compareAt(source: Uint8Array, at: number, text: string): number {
  const length = lengthAt(source, at);
  const start = at + varintBytes(length);
  for (let i = 0, end = Math.min(length, text.length); i < end; i++) {
    const difference = source[start + i]! - text.charCodeAt(i);
    if (difference !== 0) return difference;
  }
  return length - text.length;
}

/** How many bytes of the string at `at` equal those of `text`, from the end, where ids differ. -1 if their lengths differ. */
export function commonSuffixAt(source: Uint8Array, at: number, text: string): number {
  const { length } = text;
  if (length < 0x80 ? source[at] !== length : lengthAt(source, at) !== length) return -1;
  const start = at + varintBytes(length);
  let i = length;
  while (i > 0 && source[start + i - 1] === text.charCodeAt(i - 1)) i--;
  return length - i;
}

/** @returns the offset after them. */
export function writeStrings(target: Target, start: number, strings: readonly string[]): number {
  let at = start;
  for (const text of strings) at = writeText(target, writeLength(target, at, text.length), text);
  return at;
}

/** @returns the offset after the varint. */
export function writeLength(target: Uint8Array, start: number, length: number): number {
  let at = start;
  let rest = length;
  for (; rest >= 0x80; rest >>>= 7) target[at++] = (rest & 0x7f) | 0x80;
  target[at++] = rest;
  return at;
}

/** Writes no length. @returns the offset after the text. */
export function writeText(target: Target, at: number, text: string): number {
  if (text.length > LOOP_BYTES_MAX) target.write(text, at, 'latin1');
  else for (let i = 0; i < text.length; i++) target[at + i] = text.charCodeAt(i);
  return at + text.length;
}

/** The same memory without the methods of a Buffer, whose `slice` does not copy. */
export function plain({ buffer, byteOffset, length }: Uint8Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}
