/** Values: writing and reading them one by one and several at once, their lengths and parts, and what SET takes beside them. */
import t, { type Test } from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { randomBytes } from '../differential/random-words.ts';
import { type Reply, show } from '../resp-reply.ts';
import { type Case, onEachServer, openEmptied, runCases, type Server, type Step } from './tables.ts';

const SEED = 20;
const RANGES = 300;
const ROUND_TRIPS = 200;

const SYNTAX = '-ERR syntax error';
const NO_INTEGER = '-ERR value is not an integer or out of range';
const NO_TIME = "-ERR invalid expire time in 'set' command";

/** GETRANGE of `Hello World`. */
const PARTS: readonly (readonly [first: string, last: string, part: string])[] = [
  ['0', '4', 'Hello'],
  ['6', '10', 'World'],
  ['0', '-1', 'Hello World'],
  ['0', '0', 'H'],
  ['-1', '-1', 'd'],
  ['-5', '-1', 'World'],
  ['-5', '-3', 'Wor'],
  ['-100', '4', 'Hello'],
  ['-100', '-8', 'Hell'],
  ['6', '100', 'World'],
  ['0', '9223372036854775807', 'Hello World'],
  ['-9223372036854775808', '9223372036854775807', 'Hello World'],
  ['4294967296', '-1', ''],
  ['11', '12', ''],
  ['5', '4', ''],
  ['-1', '-5', ''],
  ['-100', '-99', 'H'],
  ['3', '-100', ''],
];

const ENCODINGS: readonly (readonly [value: string, encoding: string])[] = [
  ['0', 'int'],
  ['-1', 'int'],
  ['10000', 'int'],
  ['9223372036854775807', 'int'],
  ['-9223372036854775808', 'int'],
  ['9223372036854775808', 'embstr'],
  ['01', 'embstr'],
  ['+1', 'embstr'],
  [' 1', 'embstr'],
  ['-0', 'embstr'],
  ['1.5', 'embstr'],
  ['', 'embstr'],
  ['x'.repeat(44), 'embstr'],
  ['x'.repeat(45), 'raw'],
  ['1'.repeat(45), 'raw'],
];

/** Words after `SET key value`, and what is wrong with them. */
const WRONG_OPTIONS: readonly (readonly [options: string, reply: string])[] = [
  ['FOO', SYNTAX],
  ['EX', SYNTAX],
  ['EX 10 PX', SYNTAX],
  ['EX 10 PX 10', SYNTAX],
  ['PX 10 EXAT 4000000000', SYNTAX],
  ['EXAT 4000000000 PXAT 4000000000000', SYNTAX],
  ['10 EX', SYNTAX],
  ['EX 10 10', SYNTAX],
  ['EX abc', NO_INTEGER],
  ['PX 1.5', NO_INTEGER],
  ['EX 9223372036854775808', NO_INTEGER],
  ['EX 0', NO_TIME],
  ['EX -1', NO_TIME],
  ['PX 0', NO_TIME],
  ['PX -9223372036854775808', NO_TIME],
  ['EXAT 0', NO_TIME],
  ['PXAT -1', NO_TIME],
  ['EX 9223372036854775807', NO_TIME],
  ['EX 9223372036854775', NO_TIME],
];

const CASES: readonly Case[] = [
  {
    name: 'a value is read as it was written, and replaced',
    steps: [
      ['GET k', '$-1', '_'],
      ['SET k one', '+OK'],
      ['GET k', '"one"'],
      ['set k two', '+OK'],
      ['gEt k', '"two"'],
      [['SET', 'k', ''], '+OK'],
      ['GET k', '""'],
      ['EXISTS k', ':1'],
    ],
  },
  {
    name: 'the number of words has to be right',
    steps: ['GET', 'SET', 'STRLEN', 'MGET', 'MSET', 'GETRANGE', 'SUBSTR'].flatMap((name): Step[] => [
      [name, `-ERR wrong number of arguments for '${name.toLowerCase()}' command`],
    ]),
  },
  {
    name: 'and not too large either',
    steps: [
      ['GET a b', "-ERR wrong number of arguments for 'get' command"],
      ['SET a', "-ERR wrong number of arguments for 'set' command"],
      ['STRLEN a b', "-ERR wrong number of arguments for 'strlen' command"],
      ['GETRANGE a 0 1 2', "-ERR wrong number of arguments for 'getrange' command"],
      ['MSET a', "-ERR wrong number of arguments for 'mset' command"],
      ['MSET a 1 b', "-ERR wrong number of arguments for 'mset' command"],
      ['DBSIZE', ':0'],
    ],
  },
  {
    name: 'MGET answers for each key in its place',
    steps: [
      ['MGET a', '[$-1]', '[_]'],
      ['SET a 1', '+OK'],
      ['SET b 2', '+OK'],
      ['MGET a nothing b a', '["1", $-1, "2", "1"]', '["1", _, "2", "1"]'],
    ],
  },
  {
    name: 'MSET sets every key; named twice, the last value counts',
    steps: [
      [['MSET', 'a', '1', 'b', '', 'c d', 'x\r\ny'], '+OK'],
      [['MGET', 'a', 'b', 'c d'], '["1", "", "x\\r\\ny"]'],
      ['MSET a 2 a 3', '+OK'],
      ['GET a', '"3"'],
      ['SET a 4 EX 100', '+OK'],
      ['MSET a 5', '+OK'],
      ['TTL a', ':-1'],
    ],
  },
  {
    name: 'STRLEN counts bytes',
    steps: [
      ['STRLEN k', ':0'],
      ['SET k 12345', '+OK'],
      ['STRLEN k', ':5'],
      ['SET k ключ', '+OK'],
      ['STRLEN k', ':8'],
      [['SET', 'k', Buffer.alloc(100_000)], '+OK'],
      ['STRLEN k', ':100000'],
    ],
  },
  {
    name: 'GETRANGE and SUBSTR give parts',
    steps: [
      [['SET', 'k', 'Hello World'], '+OK'],
      ...PARTS.flatMap(([first, last, part]): Step[] => [
        [['GETRANGE', 'k', first, last], `"${part}"`],
        [['SUBSTR', 'k', first, last], `"${part}"`],
      ]),
      ['GETRANGE nothing 0 -1', '""'],
      ['GETRANGE k a 1', NO_INTEGER],
      ['GETRANGE k 0 1.0', NO_INTEGER],
      ['GETRANGE k 0 9223372036854775808', NO_INTEGER],
      [['SET', 'k', ''], '+OK'],
      ['GETRANGE k 0 -1', '""'],
    ],
  },
  {
    name: 'values have the encoding that Redis gives them',
    steps: ENCODINGS.flatMap(([value, encoding]): Step[] => [
      [['SET', 'k', value], '+OK'],
      ['OBJECT ENCODING k', `"${encoding}"`],
    ]),
  },
  {
    name: 'SET with an expiry, in each unit',
    steps: [
      ['SET k v EX 1000', '+OK'],
      ['TTL k', /^:(1000|99\d)$/],
      ['SET k v px 1000000', '+OK'],
      ['PTTL k', /^:(1000000|9\d{5})$/],
      ['SET k v EXAT 4000000000', '+OK'],
      ['EXPIRETIME k', ':4000000000'],
      ['SET k v PXAT 4000000000123', '+OK'],
      ['PEXPIRETIME k', ':4000000000123'],
      ['SET k v EX 10 EX 4000', '+OK'],
      ['TTL k', /^:(4000|39\d\d)$/],
      ['SET k v', '+OK'],
      ['TTL k', ':-1'],
      ['SET k v EXAT 1', '+OK'],
      ['EXISTS k', ':0'],
      ['SET ex px', '+OK'],
      ['GET ex', '"px"'],
    ],
  },
  {
    name: 'a SET that is refused changes nothing',
    steps: [
      ['SET k old', '+OK'],
      ...WRONG_OPTIONS.map(([options, reply]): Step => [`SET k new ${options}`, reply]),
      ['GET k', '"old"'],
      ['TTL k', ':-1'],
    ],
  },
  {
    name: 'SET on a condition, with the value before, and with the expiry as it was',
    steps: [
      ['SET k a XX', '$-1', '_'],
      ['SET k a NX', '+OK'],
      ['SET k b NX', '$-1', '_'],
      ['SET k b XX GET', '"a"'],
      ['SET k c NX GET', '"b"'],
      ['SET other d NX GET', '$-1', '_'],
      ['MGET k other', '["b", "d"]'],
      ['SET k e EX 100', '+OK'],
      ['SET k f XX KEEPTTL', '+OK'],
      ['TTL k', /^:(100|9\d)$/],
      ['SET k g NX XX', '-ERR syntax error'],
      ['SET k g KEEPTTL EX 10', '-ERR syntax error'],
      ['GET k', '"f"'],
      ['SETNX k h', ':0'],
      ['SETNX new h', ':1'],
      ['GETSET new i', '"h"'],
      ['GETDEL new', '"i"'],
      ['GETDEL new', '$-1', '_'],
    ],
  },
  {
    name: 'an expiry after the year 2109 is capped',
    onlyHere: 'times have 42 bits of milliseconds',
    steps: [
      ['SET k v PXAT 4398046511104', '+OK'],
      ['PEXPIRETIME k', ':4398046511104'],
      ['SET k v EX 3153600000', '+OK'],
      ['PEXPIRETIME k', ':4398046511104'],
      ['EXPIRE k 100', ':1'],
      ['EXPIREAT k 253402300799', ':1'],
      ['PEXPIRETIME k', ':4398046511104'],
    ],
  },
  {
    name: 'counting',
    steps: [
      ['INCR n', ':1'],
      ['INCRBY n 41', ':42'],
      ['DECR n', ':41'],
      ['DECRBY n 50', ':-9'],
      ['SET n 9223372036854775806', '+OK'],
      ['INCR n', ':9223372036854775807'],
      ['INCR n', '-ERR increment or decrement would overflow'],
      ['DECRBY n -9223372036854775808', '-ERR decrement would overflow'],
      ['INCRBY n 1.5', '-ERR value is not an integer or out of range'],
      [['SET', 'text', ' 12'], '+OK'],
      ['INCR text', '-ERR value is not an integer or out of range'],
      ['INCRBYFLOAT f 10.5', '"10.5"'],
      ['INCRBYFLOAT f -0.5', '"10"'],
      ['INCRBYFLOAT f 5.0e3', '"5010"'],
      ['INCRBYFLOAT f x', '-ERR value is not a valid float'],
      ['INCRBYFLOAT text 1', '-ERR value is not a valid float'],
      ['SET e 1 EX 100', '+OK'],
      ['INCR e', ':2'],
      ['TTL e', /^:(100|9\d)$/],
    ],
  },
  {
    name: 'parts that are written, and bits',
    steps: [
      ['APPEND k Hello', ':5'],
      [['APPEND', 'k', ' World'], ':11'],
      ['SETRANGE k 6 Redis', ':11'],
      ['GET k', '"Hello Redis"'],
      ['SETRANGE gone 2 x', ':3'],
      ['GETRANGE gone 2 2', '"x"'],
      [['SETRANGE', 'never', '5', ''], ':0'],
      ['EXISTS never', ':0'],
      ['SETRANGE k -1 x', '-ERR offset is out of range'],
      [
        'SETRANGE k 536870912 x',
        /^-ERR (string exceeds maximum allowed size|a value of \d+ bytes is over the limit)/,
      ],
      ['SETBIT b 7 1', ':0'],
      ['SETBIT b 7 0', ':1'],
      ['GETBIT b 7', ':0'],
      ['GETBIT b 100', ':0'],
      ['SETBIT b 1 2', '-ERR bit is not an integer or out of range'],
      ['SETBIT b -1 1', '-ERR bit offset is not an integer or out of range'],
      ['SET f foobar', '+OK'],
      ['BITCOUNT f', ':26'],
      ['BITCOUNT f 0 0', ':4'],
      ['BITCOUNT f 5 30 BIT', ':17'],
      ['BITCOUNT f 0', '-ERR syntax error'],
    ],
  },
];

t.test('strings', (t) =>
  onEachServer(t, async (t, server) => {
    await runCases(t, server, CASES);
    await t.test('values of any bytes come back through every connection', (t) => roundTrips(t, server));
    await t.test('substrings agree with a model', (t) => ranges(t, server));
    await t.test('thousands of keys in one MSET and one MGET', (t) => many(t, server));
  }),
);

async function roundTrips(t: Test, server: Server): Promise<void> {
  const random = new SeededRandom(SEED);
  const clients = await openEmptied(t, server);
  for (let i = 0; i < ROUND_TRIPS; i++) {
    const length = i % 20 === 0 ? random.below(200_000) : random.below(300);
    const value = randomBytes(random, length);
    const key = Buffer.concat([Buffer.from([i]), randomBytes(random, random.below(40))]);
    await clients[i % clients.length]!.command('SET', key, value);
    const reply = await clients[(i + 1) % clients.length]!.command('GET', key);
    if (!isBulk(reply, value)) t.fail(`${length} bytes came back otherwise`, { key: key.toString('hex') });
  }
  t.pass(`${ROUND_TRIPS} values`);
}

async function ranges(t: Test, server: Server): Promise<void> {
  const random = new SeededRandom(SEED);
  const clients = await openEmptied(t, server);
  const value = randomBytes(random, 1000);
  await clients[0]!.command('SET', 'range', value);
  for (let i = 0; i < RANGES; i++) {
    const [first, last] = [random.below(2400) - 1200, random.below(2400) - 1200];
    const reply = await clients[i % clients.length]!.command('GETRANGE', 'range', first, last);
    if (!isBulk(reply, partOf(value, first, last))) t.fail(`${first} to ${last}: ${show(reply)}`);
  }
  t.pass(`${RANGES} ranges`);
}

/** Each byte by itself: is it in the range? Where both ends are before the value, Redis gives its first byte. */
function partOf(value: Buffer, first: number, last: number): Buffer {
  if (first < 0 && last < 0 && first > last) return Buffer.alloc(0);
  const from = first < 0 ? value.length + first : first;
  const to = last < 0 ? Math.max(0, value.length + last) : last;
  return Buffer.from([...value].filter((_, i) => i >= from && i <= to));
}

async function many(t: Test, server: Server): Promise<void> {
  const clients = await openEmptied(t, server);
  const numbers = Array.from({ length: 4000 }, (_, i) => i);
  const pairs = numbers.flatMap((i) => [`many:${i}`, `${i}`]);
  t.equal(show(await clients[0]!.command('MSET', ...pairs)), '+OK');
  const reply = await clients.at(-1)!.command('MGET', ...numbers.map((i) => `many:${i}`));
  t.equal(show(reply), `[${numbers.map((i) => `"${i}"`).join(', ')}]`);
  t.equal(show(await clients[0]!.command('EXISTS', ...numbers.map((i) => `many:${i}`))), ':4000');
}

function isBulk(reply: Reply, value: Buffer): boolean {
  return reply.kind === 'bulk' && reply.bytes.equals(value);
}
