/** The keys of the listing benchmark, and the queries on them. Keys are numbered, so dropping n digits gives a prefix of 10^n keys. */
import { strictEqual } from 'node:assert';
import { randomInt } from 'node:crypto';
import { latin1 } from '../../../src/base/bytes.ts';
import { type Store, VALUE } from './stores.ts';

/** A prime above any number of keys, so that its multiples visit each key once. */
const STRIDE = 61_803_419;

export const QUERIES = [
  { title: '10 keys', digits: 1, returns: 'keys' },
  { title: '10 keys with values', digits: 1, returns: 'values' },
  { title: '100 keys with values', digits: 2, returns: 'values' },
  { title: 'count of 1,000 keys', digits: 3, returns: 'count' },
] as const;

export type Query = (typeof QUERIES)[number];

function keyOf(number: number): string {
  return `user:${String(number).padStart(8, '0')}`;
}

/** The keys with numbers in [from, to), in scattered order. */
export function scatteredKey(index: number, from: number, to: number): string {
  return keyOf(from + ((index * STRIDE) % (to - from)));
}

/** Runs the query at a random place. @throws AssertionError if its result is wrong. */
export async function runQuery(store: Store, { digits, returns }: Query, keys: number): Promise<void> {
  const expected = 10 ** digits;
  const first = randomInt(Math.floor(keys / expected)) * expected;
  const prefix = keyOf(first).slice(0, -digits);
  if (returns === 'count') return strictEqual(await store.count(prefix), expected);
  const entries = await store.list(prefix, returns === 'values');
  strictEqual(entries.length, expected);
  for (const [i, { key, value }] of entries.entries()) {
    strictEqual(latin1(key), keyOf(first + i));
    strictEqual(value?.length, returns === 'values' ? VALUE.length : undefined);
  }
}
