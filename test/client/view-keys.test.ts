/** The encoding of a view's keys. */
import t from 'tap';
import { compareBytes, toBytes } from '../../src/base/bytes.ts';
import { type Key, KeyCodec, type KeyPart } from '../../src/client/views/key-codec.ts';
import { fc } from '../support/fast-check.ts';
import { inLong } from '../support/long.ts';

const RUNS = { numRuns: inLong(20_000, 1500) };
const codec = new KeyCodec('v', undefined);
const bytesOf = (key: Key) => toBytes(codec.encode(key));

const tricky = fc.constantFrom(...'\0 !#$%&-01:aZ\uFEFF\uFFFF😀', '%23', '#a1');
const part = fc.oneof(
  fc.string({ unit: tricky, maxLength: 3 }),
  fc.string({ unit: 'binary', maxLength: 4 }),
  fc.integer({ min: -11, max: 11 }),
  fc.tuple(fc.maxSafeInteger(), fc.nat(15)).map(([n, digits]) => Math.trunc(n / 10 ** digits) + 0),
);
const key = fc.array(part, { minLength: 1, maxLength: 3 });
/** Two keys that often begin alike. */
const pair = fc
  .tuple(key, key, fc.nat(3), fc.string({ unit: tricky, maxLength: 1 }))
  .map(([a, b, shared, more]): [Key, Key] => {
    const next = a[shared];
    return [a, [...a.slice(0, shared), ...(typeof next === 'string' ? [next + more] : []), ...b]];
  });

function compareParts(a: KeyPart, b: KeyPart): number {
  if (typeof a === 'string') return typeof b === 'string' ? compareBytes(toBytes(a), toBytes(b)) : 1;
  return typeof b === 'string' ? -1 : a - b;
}

function compareKeys(a: Key, b: Key): number {
  const orders = a.slice(0, b.length).map((each, i) => compareParts(each, b[i]!));
  return orders.find((order) => order !== 0) ?? a.length - b.length;
}

t.test('the stored form is stable', async (t) => {
  const cases: [Key, string][] = [
    [['ada', 42], 'v:ada##b42'],
    [['ada', '42'], 'v:ada#42'],
    [[0, -0, -42], 'v:#a0##a0##Y57-42'],
    [[Number.MAX_SAFE_INTEGER], 'v:#p9007199254740991'],
    [[Number.MIN_SAFE_INTEGER], 'v:#K0992800745259008-9007199254740991'],
    [['', 'a b#c%\n', 'zoë@x.org/a:b'], 'v:%#a%20b%23c%25%0A#zoë@x.org/a:b'],
  ];
  for (const [parts, text] of cases) t.equal(codec.encode(parts), text);
});

t.test('keys round-trip, sort by their parts, and stay inside their prefixes', async (t) => {
  const holds = ([a, b]: [Key, Key]) =>
    compareKeys(codec.decode(bytesOf(b)), b) === 0 &&
    Math.sign(compareBytes(bytesOf(a), bytesOf(b))) === Math.sign(compareKeys(a, b)) &&
    codec.encode(b).startsWith(codec.prefix(a)) ===
      (b.length > a.length && compareKeys(a, b.slice(0, a.length)) === 0);
  t.doesNotThrow(() => fc.assert(fc.property(pair, holds), RUNS));
});

t.test("no view's key has the prefix of another view", async (t) => {
  const name = fc.string({ unit: fc.constantFrom(...'a#%.'), minLength: 1, maxLength: 3 });
  const holds = (a: string, b: string, parts: Key) =>
    new KeyCodec(a, undefined).encode(parts).startsWith(new KeyCodec(b, undefined).prefix()) === (a === b);
  t.doesNotThrow(() => fc.assert(fc.property(name, name, key, holds), RUNS));
  for (const invalid of ['', 'a:b', '\uD800', 7])
    t.throws(() => new KeyCodec(invalid as string, undefined), { code: 'BAD_REQUEST' });
});

t.test('a key that the view would not write is refused by name', async (t) => {
  const foreign = [
    '',
    'a#',
    '#',
    'a b',
    '%41',
    '%0a',
    '%2',
    '#b7',
    '#a07',
    '#Z0-1',
    '#Z9-0',
    '#p9007199254740993',
  ];
  for (const text of foreign)
    t.throws(() => codec.decode(toBytes(`v:${text}`)), { code: 'WRONG_TYPE', message: `"v:${text}" has` });
  t.throws(() => codec.decode(Uint8Array.of(0x76, 0x3a, 0xff)), { message: /^0x763aff has/ });
  t.throws(() => new KeyCodec('v', [Number]).decode(toBytes('v:42')), { code: 'WRONG_TYPE' });
});

t.test('an invalid key is refused with its cause', async (t) => {
  const typed = new KeyCodec('v', [String, Number]);
  const cases: [KeyCodec, unknown, RegExp][] = [
    [codec, 'ada', /a key is an array/],
    [codec, [], /too few/],
    [codec, ['\uD83D'], /part 1 has a lone surrogate/],
    [codec, ['a', 1.5], /part 2 .* not 1.5/],
    [codec, [2 ** 53], /safe integer/],
    [codec, [Number.NaN], /not NaN/],
    [codec, [5n], /not bigint/],
    [codec, new Array(1), /not undefined/],
    [typed, ['a'], /too few/],
    [typed, ['a', 1, 2], /too many/],
    [typed, ['a', '1'], /part 2 must be a safe integer, not string/],
    [typed, [1, 1], /part 1 must be a string/],
  ];
  for (const [each, parts, message] of cases)
    t.throws(() => each.encode(parts as Key), { code: 'BAD_REQUEST', message });
  t.throws(() => typed.prefix(['a', 1]), { message: /fewer parts than a key/ });
});
