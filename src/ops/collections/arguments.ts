/** Parses the arguments that several commands share, by Redis's rules. Each function throws a KvError with Redis's text. */
import { upperCase } from '../../base/bytes.ts';
import { definite, type KvError } from '../../base/errors.ts';
import { NOT_AN_INTEGER, parseRounded } from '../fields.ts';

/** The ranks [from, to). */
export type Ranks = readonly [from: number, to: number];

export function badArgument(message: string): KvError {
  return definite('BAD_REQUEST', message);
}

export function syntaxError(): KvError {
  return badArgument('syntax error');
}

export function wrongArity(name: string): KvError {
  return badArgument(`wrong number of arguments for '${name}' command`);
}

export function keyword(text: string | undefined): string {
  // No keyword is longer, and an element may have megabytes.
  return text === undefined || text.length > 16 ? '' : upperCase(text);
}

/** A signed 64-bit integer. Values beyond 2^53 are rounded. */
export function integer(text: string, message = NOT_AN_INTEGER): number {
  const value = parseRounded(text);
  if (value === undefined) throw badArgument(message);
  return value;
}

export function atLeast(min: number, text: string, message: string): number {
  const value = integer(text, message);
  if (value < min) throw badArgument(message);
  return value;
}

/** The count of a pop. */
export function popCount(text: string): number {
  return atLeast(0, text, 'value is out of range, must be positive');
}

/** An integer whose negation has 64 bits too. */
export function negatable(text: string): number {
  if (text !== '-9223372036854775808') return integer(text);
  throw badArgument('value is out of range, value must between -9223372036854775807 and 9223372036854775807');
}

/** The ranks from `first` to `last`, inclusive. Negative ones count from the end. */
export function ranksWithin(first: number, last: number, size: number): Ranks {
  const from = Math.max(0, first < 0 ? size + first : first);
  const to = Math.min(size, (last < 0 ? size + last : last) + 1);
  return from < to ? [from, to] : [0, 0];
}

/** The ranks that a pop takes. */
export function ranksAtEnd(isLast: boolean, count: number, size: number): Ranks {
  return isLast ? [Math.max(0, size - count), size] : [0, count];
}

/** The LIMIT of SINTERCARD and ZINTERCARD; 0 means none. */
export function cardinalityLimit(text: string): number {
  return atLeast(0, text, "LIMIT can't be negative") || Number.POSITIVE_INFINITY;
}

/** `numkeys key [key ...] END [COUNT count]`, as in LMPOP and ZMPOP. */
export function parseMultiPop(
  args: readonly string[],
  ends: readonly [first: string, last: string],
): { readonly names: readonly string[]; readonly isFromLast: boolean; readonly count: number } {
  const endAt = 1 + atLeast(1, args[0]!, 'numkeys should be greater than 0');
  const end = ends.indexOf(keyword(args[endAt]));
  if (end < 0) throw syntaxError();
  let count: number | undefined;
  for (let i = endAt + 1; i < args.length; i += 2) {
    if (count !== undefined || keyword(args[i]) !== 'COUNT' || i + 1 === args.length) throw syntaxError();
    count = atLeast(1, args[i + 1]!, 'count should be greater than 0');
  }
  return { names: args.slice(1, endAt), isFromLast: end === 1, count: count ?? 1 };
}
