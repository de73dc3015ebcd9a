/** The cells of `types`: a command on many keys of one type and size. No write changes a key's size for good, except APPEND. */
import type { CommandArgs } from '../../protocols/batch-connection.ts';

const ELEMENT_BYTES = 100;
const FILL_ELEMENTS = 500;
/** The most elements that stay below 8 KiB. A sorted set stores each twice. */
const FLAT_ELEMENTS = { hash: 68, set: 74, zset: 34, list: 74, stream: 60 };
const KB = 1000;

export interface Size {
  readonly title: string;
  readonly keys: number;
}

/** Keys that the rows share. */
export interface Data {
  readonly name: string;
  readonly size: Size;
  /** Elements, or the bytes of a string. */
  readonly count: number;
  fill(key: string): CommandArgs[];
}

export interface Row {
  readonly title: string;
  readonly isWrite: boolean;
  readonly data: readonly Data[];
  /** @param at a random number below the count. @param turn differs for each call. */
  commands(key: string, at: number, turn: number, count: number): CommandArgs[];
}

const element = (i: number) => `${i}:`.padEnd(ELEMENT_BYTES, 'e');

function collections(
  type: keyof typeof FLAT_ELEMENTS,
  add: (key: string, indexes: number[]) => CommandArgs[],
): Data[] {
  const sizes = [
    ['10', 10, 480],
    ['below 8 KiB', FLAT_ELEMENTS[type], 480],
    ['100', 100, 480],
    ['1,000', 1000, 96],
    ['20,000', 20_000, 12],
  ] as const;
  return sizes.map(([title, count, keys]) => ({
    name: `${type}:${count}`,
    size: { title, keys },
    count,
    fill: (key) =>
      Array.from({ length: Math.ceil(count / FILL_ELEMENTS) }, (_, part) => part * FILL_ELEMENTS).flatMap(
        (first) =>
          add(
            key,
            Array.from({ length: Math.min(FILL_ELEMENTS, count - first) }, (_, i) => first + i),
          ),
      ),
  }));
}

const HASHES = collections('hash', (key, all) => [
  ['HSET', key, ...all.flatMap((i) => [`f${i}`, element(i)])],
]);
const SETS = collections('set', (key, all) => [['SADD', key, ...all.map(element)]]);
const SORTED_SETS = collections('zset', (key, all) => [
  ['ZADD', key, ...all.flatMap((i) => [`${i}`, element(i)])],
]);
const LISTS = collections('list', (key, all) => [['RPUSH', key, ...all.map(element)]]);
const STREAMS = collections('stream', (key, all) => [
  ['MULTI'],
  ...all.map((i) => ['XADD', key, '*', 'f', element(i)]),
  ['EXEC'],
]);

const STRINGS = (
  [
    ['1 kB', KB, 480],
    ['10 kB', 10 * KB, 480],
    ['100 kB', 100 * KB, 96],
    ['2 MB', 2000 * KB, 12],
    ['16 MB', 16_000 * KB, 3],
  ] as const
).map(
  ([title, count, keys]): Data => ({
    name: `string:${count}`,
    size: { title, keys },
    count,
    fill: (key) => [
      ['SET', key, 'v'.repeat(count - 1)],
      ['APPEND', key, 'v'],
    ],
  }),
);

const read = (title: string, data: readonly Data[], commands: Row['commands']): Row => ({
  title,
  isWrite: false,
  data,
  commands,
});
const write = (title: string, data: readonly Data[], commands: Row['commands']): Row => ({
  title,
  isWrite: true,
  data,
  commands,
});

/** The reads come first, so that no sweep of earlier writes adds to them. */
export const ROWS = {
  hget: read('HGET', HASHES, (key, at) => [['HGET', key, `f${at}`]]),
  zscore: read('ZSCORE', SORTED_SETS, (key, at) => [['ZSCORE', key, element(at)]]),
  getbit: read('GETBIT', STRINGS, (key, at) => [['GETBIT', key, `${8 * at}`]]),
  get: read('GET after an APPEND', STRINGS.slice(0, -1), (key) => [['GET', key]]),
  sadd: write('SADD that changes nothing', SETS, (key, at) => [['SADD', key, element(at)]]),
  hset: write('HSET', HASHES, (key, at, turn) => [['HSET', key, `f${at}`, element(turn)]]),
  push: write('LPUSH and LTRIM', LISTS, (key, _at, turn, count) => [
    ['LPUSH', key, element(turn)],
    ['LTRIM', key, '0', `${count - 1}`],
  ]),
  xadd: write('XADD with MAXLEN', STREAMS, (key, _at, turn, count) => [
    ['XADD', key, 'MAXLEN', `${count}`, '*', 'f', element(turn)],
  ]),
  zadd: write('ZADD', SORTED_SETS, (key, at, turn, count) => [
    ['ZADD', key, `${((turn * 7919) % count) + 0.5}`, element(at)],
  ]),
  setbit: write('SETBIT', STRINGS, (key, at) => [['SETBIT', key, `${8 * at}`, '1']]),
  append: write('APPEND', STRINGS, (key) => [['APPEND', key, 'v']]),
} satisfies Record<string, Row>;

export function isStringRow({ data }: Row): boolean {
  return data[0] === STRINGS[0];
}
