/**
 * The atomic operations that an exploration runs through the client library, and what their results mean for the history of a key. Each
 * writes a value that no other operation writes. All but `append` often change nothing, which a late attempt must respect.
 */
import type { KvClient } from '../../../src/client/kv-client.ts';
import { markOf } from '../../support/appends.ts';
import type { Effect } from '../requests.ts';

export interface LibraryOperation {
  readonly name: string;
  /** How often it is drawn, against the others. */
  readonly weight: number;
  /** @param value such as `v7`; used by no other operation. */
  run(client: KvClient, key: string, value: string): Promise<unknown>;
  /**
   * @param before the value that the operation found, '' for an absent key; undefined if its outcome is unknown.
   */
  effect(value: string, before: string | undefined): Effect;
}

const INT64_MAX = 2n ** 63n - 1n;

const append: LibraryOperation = {
  name: 'append',
  weight: 4,
  run: (client, key, value) => client.append(key, markOf(value)),
  effect: (value, before) => ({
    kind: 'append',
    value: markOf(value),
    ...(before === undefined ? {} : { before }),
  }),
};

/** When it stores its value, that is an append to an absent key. */
const setIfAbsent: LibraryOperation = {
  name: 'setIfAbsent',
  weight: 2,
  run: (client, key, value) => client.setIfAbsent(key, markOf(value)),
  effect: (value, before) => (before ? { kind: 'read', value: before } : append.effect(value, before)),
};

const getAndDelete: LibraryOperation = {
  name: 'getAndDelete',
  weight: 2,
  run: (client, key) => client.getAndDelete(key),
  effect(_value, before) {
    if (before === '') return { kind: 'read', value: '' };
    return { kind: 'write', value: '', ...(before === undefined ? {} : { before }) };
  },
};

/** Succeeds on an absent key only: other values are not integers, or would overflow. So it covers operations that end in an error. */
const increment: LibraryOperation = {
  name: 'increment',
  weight: 1,
  run: (client, key, value) => client.increment(key, hugeNumberOf(value)),
  effect: (value, before) => ({
    kind: 'write',
    value: String(hugeNumberOf(value)),
    ...(before === undefined ? {} : { before }),
  }),
};

function hugeNumberOf(value: string): bigint {
  return INT64_MAX - BigInt(value.slice(1));
}

export const LIBRARY_OPERATIONS: readonly LibraryOperation[] = [append, setIfAbsent, getAndDelete, increment];
