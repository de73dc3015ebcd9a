/** JSON that is written in pieces equals JSON that is written at once. */
import t from 'tap';
import type { Value } from '../../../src/collections/collection.ts';
import { collectionFromJson, valueJson } from '../../../src/collections/json.ts';
import { listPieces, stringPieces, valueFields } from '../../../src/gateway/http/json-pieces.ts';
import { parseCommands } from '../../../src/gateway/http/redis-json.ts';
import { RedisResults } from '../../../src/gateway/http/redis-result.ts';
import { fc } from '../../support/fast-check.ts';
import { longTest } from '../../support/long-test.ts';

const parsed = (pieces: Iterable<string>) => JSON.parse([...pieces].join(''));

function isSame(value: Value): boolean {
  const streamed = parsed(
    listPieces('entries', [{ key: 'k', ...valueFields(value), none: undefined }], { end: true }),
  );
  return (
    JSON.stringify(streamed) === JSON.stringify({ entries: [{ key: 'k', ...valueJson(value) }], end: true })
  );
}

const unit = fc.oneof(
  fc.string({ unit: 'binary', minLength: 1 }).map((text) => Buffer.from(`${text}\ufeff"\n`)),
  fc.uint8Array({ minLength: 1 }).map((bytes) => Buffer.from(bytes)),
);

longTest('long strings, wherever their characters are split', async (t) => {
  const property = fc.property(unit, (bytes) => {
    const value = Buffer.alloc(bytes.length * Math.ceil(80_000 / bytes.length), bytes);
    return isSame(value) && parsed(stringPieces(value, false)) === value.toString();
  });
  await t.resolves(fc.assert(property, { numRuns: 60 }));
});

t.test('large collections, also if only the last element is binary', async (t) => {
  for (const last of [Buffer.from('__proto__'), Buffer.of(0xff)]) {
    const names = [...Array.from({ length: 5000 }, (_, i) => Buffer.from(`é"${i}`)), last].map((name) =>
      name.toString('base64'),
    );
    const hash = Object.fromEntries(names.map((name) => [name, name]));
    const zset = Object.fromEntries(names.map((name, i) => [name, i === 0 ? '-inf' : i / 2]));
    for (const [type, contents] of [
      ['hash', hash],
      ['zset', zset],
      ['set', names],
      ['list', names],
    ] as const)
      t.ok(isSame(collectionFromJson(type, contents, true)), type);
  }
});

t.test('each type of reply becomes its result', async (t) => {
  const cases: [chunks: string, result: unknown][] = [
    ['*3 *0 *2 *1 :-1 $-1 *-1 ', [[], [[-1], null], null]],
    ['%2 +a ~1 #t -ERR _ ', ['a', [true], 'ERR', null]],
    ['*4 ,1.5 (12 :9007199254740993 =5 txt:a ', ['1.5', '12', '9007199254740993', 'a']],
    ['*2 |$3 |a | $0  ', ['a\r\n', '']],
  ];
  for (const [chunks, result] of cases) {
    const results = new RedisResults(false);
    for (const chunk of chunks.split('|')) results.add(Buffer.from(chunk.replaceAll(' ', '\r\n')));
    t.strictSame([parsed([...results.takeResult()].map(String)), results.bytes], [{ result }, 0], chunks);
  }
});

t.test('a pipeline that is parsed one command at a time must still be valid JSON', async (t) => {
  for (const body of [
    '[["a"]',
    '[["a"],]',
    '[["a"]}',
    '[["a"]] x',
    '[["a"] ["b"]]',
    '[["a"],"]',
    '[["a\\',
    '[,["a"]]',
    '[',
  ])
    t.throws(() => [...parseCommands(Buffer.from(body))], /not valid JSON/, body);
  t.equal([...parseCommands(Buffer.from('\r\n[ ["a"] ,\t["]"] ]\r\n'))].length, 2);
});
