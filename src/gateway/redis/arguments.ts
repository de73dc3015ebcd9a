/** Parses integer and keyword arguments by Redis's rules. */
import { upperCase } from '../../base/bytes.ts';
import type { RequestArguments } from '../../wire/resp/request-parser.ts';

const MINUS = 0x2d;
const ZERO = 0x30;
const NINE = 0x39;
const DIGITS_SAFE = 15;
const INT64_DIGITS = 19;
const INT64_MAX = 2n ** 63n - 1n;

/**
 * Parses argument `i` as a signed 64-bit integer, without a plus sign, leading zeros or spaces. Returns undefined if it
 * is invalid. Values beyond 2^53 are rounded.
 */
export function integerAt(args: RequestArguments, i: number): number | undefined {
  return parseInteger(args.bytes, args.start(i), args.length(i));
}

/** Like {@link integerAt}, without rounding. */
export function wideIntegerAt(args: RequestArguments, i: number): bigint | undefined {
  const rounded = integerAt(args, i);
  if (rounded === undefined) return undefined;
  return Number.isSafeInteger(rounded) ? BigInt(rounded) : BigInt(args.text(i));
}

export function parseInteger(bytes: Uint8Array, start: number, length: number): number | undefined {
  const isNegative = length > 0 && bytes[start] === MINUS;
  const from = isNegative ? start + 1 : start;
  const digits = start + length - from;
  if (digits === 0 || digits > INT64_DIGITS) return undefined;
  if (bytes[from] === ZERO && (digits > 1 || isNegative)) return undefined;
  let value = 0;
  for (let i = from; i < start + length; i++) {
    const byte = bytes[i]!;
    if (byte < ZERO || byte > NINE) return undefined;
    value = value * 10 + (byte - ZERO);
  }
  if (digits > DIGITS_SAFE && !isInt64(bytes, from, digits, isNegative)) return undefined;
  return isNegative ? -value : value;
}

function isInt64(bytes: Uint8Array, from: number, digits: number, isNegative: boolean): boolean {
  if (digits < INT64_DIGITS) return true;
  const text = String.fromCharCode(...bytes.subarray(from, from + digits));
  return BigInt(text) <= INT64_MAX + (isNegative ? 1n : 0n);
}

/** Argument `i` in upper case. */
export function keywordAt(args: RequestArguments, i: number): string {
  return upperCase(args.text(i));
}

/** Argument `i` as UTF-8. Invalid bytes become U+FFFD, which no user's name contains. */
export function userNameAt(args: RequestArguments, i: number): string {
  return Buffer.from(args.view(i)).toString();
}

/** Copies of the distinct arguments from index `first` on. */
export function distinctFrom(args: RequestArguments, first: number): Uint8Array[] {
  if (args.count === first + 1) return [args.copy(first)];
  const indexes = new Map<string, number>();
  for (let i = first; i < args.count; i++) indexes.set(args.text(i), i);
  const copies = args.copiesFrom(first);
  return Array.from(indexes.values(), (i) => copies[i - first]!);
}

/** Argument `i` for an error message: truncated at the first NUL, as in Redis. */
export function errorArgumentAt(args: RequestArguments, i: number): string {
  const text = args.text(i);
  const end = text.indexOf('\0');
  return end < 0 ? text : text.slice(0, end);
}
