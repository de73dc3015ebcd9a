/** The commands that the benchmark sends for each type, with the replies that it expects. */
import type { CollectionType } from '../../../src/collections/collection.ts';
import type { CommandArgs } from '../../protocols/batch-connection.ts';

export interface Request {
  readonly args: CommandArgs;
  /** The reply, as `textOf` shows it. The items of an array are joined by commas. */
  readonly expected: string;
}

export interface Workload {
  readonly type: CollectionType;
  /** The command that fills a collection, and its arguments for element `i`. */
  readonly add: string;
  element(i: number): CommandArgs;
  /** Reads element `i` of a collection that has only been filled. */
  read(key: string, i: number): Request;
  /** Ranks and ranges, likewise. */
  readonly otherReads: readonly ((key: string, i: number, size: number) => Request)[];
  /** Write number `turn`, counted from 0, on element `i`. Each changes the collection, and every two leave its size as it was. */
  write(key: string, i: number, turn: number, size: number): Request;
}

const ELEMENT_BYTES = 16;
const RANGE_ELEMENTS = 10;

export const WORKLOADS: readonly Workload[] = [
  {
    type: 'hash',
    add: 'HSET',
    element: (i) => [padded('f', i), padded('v', i)],
    read: (key, i) => ({ args: ['HGET', key, padded('f', i)], expected: padded('v', i) }),
    otherReads: [],
    write: (key, i, turn) => ({ args: ['HSET', key, padded('f', i), padded('w', turn)], expected: '0' }),
  },
  {
    type: 'set',
    add: 'SADD',
    element: (i) => [padded('m', i)],
    read: (key, i) => ({ args: ['SISMEMBER', key, padded('m', i)], expected: '1' }),
    otherReads: [],
    write(key, _i, turn, size) {
      const member = padded('m', scattered(turn >> 1, size));
      return { args: [turn % 2 === 0 ? 'SREM' : 'SADD', key, member], expected: '1' };
    },
  },
  {
    type: 'zset',
    add: 'ZADD',
    element: (i) => [`${i}`, padded('m', i)],
    read: (key, i) => ({ args: ['ZSCORE', key, padded('m', i)], expected: `${i}` }),
    otherReads: [
      (key, i) => ({ args: ['ZRANK', key, padded('m', i)], expected: `${i}` }),
      rangeOf('ZRANGE', 'm'),
    ],
    write: (key, i, turn, size) => ({
      args: ['ZADD', key, 'CH', `${scattered(turn, size)}.${turn}1`, padded('m', i)],
      expected: '1',
    }),
  },
  {
    type: 'list',
    add: 'RPUSH',
    element: (i) => [padded('e', i)],
    read: (key, i) => ({ args: ['LINDEX', key, `${i}`], expected: padded('e', i) }),
    otherReads: [rangeOf('LRANGE', 'e')],
    write: (key, _i, turn, size) =>
      turn % 2 === 0
        ? { args: ['RPUSH', key, padded('e', size + (turn >> 1))], expected: `${size + 1}` }
        : { args: ['LPOP', key], expected: padded('e', turn >> 1) },
  },
];

/** A permutation of the numbers below `size`, which spreads consecutive ones. The factor is a prime. */
export function scattered(i: number, size: number): number {
  return (i * 179_424_673) % size;
}

function rangeOf(command: string, letter: string) {
  return (key: string, i: number, size: number): Request => {
    const length = Math.min(RANGE_ELEMENTS, size);
    const from = Math.min(i, size - length);
    const expected = Array.from({ length }, (_, at) => padded(letter, from + at)).join();
    return { args: [command, key, `${from}`, `${from + length - 1}`], expected };
  };
}

function padded(letter: string, number: number): string {
  return letter + `${number}`.padStart(ELEMENT_BYTES - 1, '0');
}
