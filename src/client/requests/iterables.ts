/** Validates the arguments that hold several items, so that all methods take the same forms. Each function throws a definite KvError. */
import type { BytesLike } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { kindOf } from '../options/shown.ts';
import { isBytesLike } from './operations.ts';

export type Pairs<Name, Value> = Readonly<Record<string, Value>> | Iterable<readonly [Name, Value]>;

export type KeyValue = readonly [key: BytesLike, value: BytesLike];

/** Keys and their values: an object, a Map, or any iterable or async iterable of pairs. */
export type KeyValues = Pairs<BytesLike, BytesLike> | AsyncIterable<KeyValue>;

/** A string or a Uint8Array is one item, although it is iterable. */
export function isList(given: unknown): given is Iterable<unknown> {
  return !isBytesLike(given) && Symbol.iterator in Object(given);
}

export function isAsyncIterable(given: unknown): given is AsyncIterable<unknown> {
  return Symbol.asyncIterator in Object(given);
}

/** Does not consume the items. */
export function requireList<T>(items: Iterable<T>, noun = 'elements'): Iterable<T> {
  if (isList(items)) return items;
  throw definite('BAD_REQUEST', `expected an array of ${noun}, or another iterable, not ${kindOf(items)}`);
}

/** The holes of a sparse array become undefined, so that they are validated too. */
export function listOf<T>(items: Iterable<T>, noun?: string): T[] {
  return [...requireList(items, noun)];
}

export function optionalListOf<T>(items: Iterable<T> | undefined, option: string): T[] {
  if (items === undefined || isList(items)) return [...(items ?? [])];
  throw definite('BAD_REQUEST', `${option} must be an array or another iterable, not ${kindOf(items)}`);
}

/** @param name with `value`, what the parts of a pair are called. */
export function pairsOf<Name, Value>(
  given: Pairs<Name, Value>,
  name: string,
  value: string,
): (readonly [Name | string, Value])[] {
  const source = entriesOf(given);
  const pairs = source && [...source];
  if (pairs?.every(isPair)) return pairs;
  const found = pairs === undefined ? `, not ${kindOf(given)}` : '';
  throw definite(
    'BAD_REQUEST',
    `expected a ${name} and a ${value}, an object, a Map, or an array of [${name}, ${value}] pairs${found}`,
  );
}

/** Does not consume the source, which may be larger than memory. Pass each of its items to {@link keyValueOf}. */
export function keyValuesOf(given: KeyValues): Iterable<KeyValue> | AsyncIterable<KeyValue> {
  const source = isAsyncIterable(given) ? given : entriesOf(given);
  if (source !== undefined) return source;
  throw definite(
    'BAD_REQUEST',
    `expected an object, a Map, or an array of [key, value] pairs, not ${kindOf(given)}`,
  );
}

/** Refuses a string, whose first two characters would become a key and a value. */
export function keyValueOf(entry: KeyValue): KeyValue {
  if (Array.isArray(entry) || isList(entry)) return entry;
  throw definite('BAD_REQUEST', `each entry must be a [key, value] pair, not ${kindOf(entry)}`);
}

export function isPair(given: unknown): given is readonly [unknown, unknown] {
  return Array.isArray(given) && given.length === 2;
}

/** Undefined for an object such as a Promise or a Date, which would pass for an empty one. */
function entriesOf<Name, Value>(
  given: Pairs<Name, Value>,
): Iterable<readonly [Name | string, Value]> | undefined {
  if (typeof given !== 'object' || given === null || isBytesLike(given)) return undefined;
  if (Symbol.iterator in given) return given;
  const entries = Object.entries(given);
  return entries.length > 0 || kindOf(given) === 'object' ? entries : undefined;
}
