/** Validates the collection that `setCollection` stores. */
import { definite } from '../../base/errors.ts';
import { Collection, type CollectionType } from '../../collections/collection.ts';
import {
  type CollectionJson,
  collectionFromJson,
  hasPairs,
  requireMilliseconds,
} from '../../collections/json.ts';
import { COLLECTION_TYPES, typeNames } from '../../collections/types.ts';
import { isList, isPair } from './iterables.ts';

/** The `contents` or the `collection` of an entry. A Set, a Map or another iterable may replace the array or object in `contents`. */
export type GivenCollection =
  | CollectionJson
  | Collection
  | { readonly type: 'set' | 'list'; readonly value: Iterable<string> & object }
  | {
      readonly type: 'hash';
      readonly value: Iterable<readonly [string, string]>;
      readonly fieldExpiresAt?: Readonly<Record<string, number>>;
    }
  | { readonly type: 'zset'; readonly value: Iterable<readonly [string, number]> };

/** @throws KvError `BAD_REQUEST` */
export function collectionOf(given: GivenCollection): Collection {
  if (given instanceof Collection) return given;
  const { type, value, valueBase64, fieldExpiresAt } = Object(given) as Record<string, unknown>;
  const known = COLLECTION_TYPES.find((name) => name === type);
  if (known === undefined || (value === undefined) === (valueBase64 === undefined))
    throw definite(
      'BAD_REQUEST',
      `a collection must be { type, value }, with the type ${typeNames(COLLECTION_TYPES)}`,
    );
  const deadlines = jsonOf('hash', fieldExpiresAt);
  requireMilliseconds(deadlines);
  return collectionFromJson(known, jsonOf(known, value ?? valueBase64), value === undefined, deadlines);
}

/** Leaves invalid contents for `collectionFromJson` to report. */
function jsonOf(type: CollectionType, contents: unknown): unknown {
  if (!isList(contents)) return contents;
  const items = [...contents];
  if (!hasPairs(type) || !items.every(isPair)) return items;
  if (items.every(([name]) => typeof name === 'string')) return Object.fromEntries(items);
  throw definite('BAD_REQUEST', 'the elements of a collection must be strings');
}
