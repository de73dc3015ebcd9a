/** The encoding of collections: its documented example, its rules, the cost of a lookup, and the JSON form. */
import assert from 'node:assert/strict';
import t from 'tap';
import { KvError } from '../../src/base/errors.ts';
import { Collection, type CollectionType } from '../../src/collections/collection.ts';
import {
  EDITORS,
  HashEditor,
  ListEditor,
  SetEditor,
  SortedSetEditor,
} from '../../src/collections/editors.ts';
import { collectionFromJson, collectionToJson } from '../../src/collections/json.ts';
import { StoredPage } from '../../src/collections/page.ts';
import { parseCollection } from '../../src/collections/parse.ts';
import { scoreIn, scoreKey } from '../../src/collections/score-key.ts';
import {
  TYPE_CODES,
  typeCodeOf,
  typeWithCode,
  VALUE_TYPES,
  VARIANT_CODES,
} from '../../src/collections/types.ts';
import { applyOperation, parseOperation } from '../../src/ops/table.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import { TYPE_SHIFT } from '../../src/wire/client-messages.ts';
import { codeBlocks, readPage } from '../docs/pages.ts';
import { COLLECTION_EXAMPLES } from '../support/collection-examples.ts';
import { fc } from '../support/fast-check.ts';
import { longTest } from '../support/long-test.ts';

const TYPES = ['hash', 'set', 'zset', 'list'] as const;
const fromHex = (hex: string): Uint8Array => Uint8Array.from(Buffer.from(hex.replace(/\s/g, ''), 'hex'));

/** @param strings in Latin-1. */
function collectionOf(
  type: CollectionType,
  strings: readonly string[],
  scores: readonly number[] = [],
): Collection {
  const editor = new EDITORS[type]();
  for (const [i, text] of strings.entries()) {
    if (editor instanceof HashEditor) editor.set(text, strings.at(-i)!);
    else if (editor instanceof SetEditor) editor.add(text);
    else if (editor instanceof ListEditor) editor.insert(i, text);
    else if (editor instanceof SortedSetEditor) editor.set(text, scores[i] ?? i);
  }
  return editor.seal()!;
}

const numbered = (type: CollectionType, size: number): Collection =>
  collectionOf(
    type,
    Array.from({ length: size }, (_, i) => `m${i}`),
  );

function apply(line: string, value: Collection) {
  const [command, , ...words] = line.split(' ');
  const isRead = COLLECTION_EXAMPLES.some(
    (each) => each.command.name === command && each.command.access === 'read',
  );
  const op = isRead ? 'readCollection' : 'changeCollection';
  const body = { op, command, args: words.map((word) => Buffer.from(word)), bytesMax: 2 ** 23, seed: 1 };
  return applyOperation(parseOperation(body, 0), { value, expiryMs: 0, version: NO_VERSION }, 0);
}

t.test('the example in FORMAT.md is what the editor writes', async (t) => {
  const [example] = codeBlocks(readPage('src/collections/FORMAT.md'), 'hex');
  const bytes = fromHex(example!.replace(/ {2}.*/g, ''));
  t.strictSame(collectionOf('zset', ['ann', 'bo'], [2, -1.5]).encode(), bytes);
  t.strictSame(new SortedSetEditor(parseCollection(bytes)).range(), [
    ['bo', -1.5],
    ['ann', 2],
  ]);
});

t.test('the released codes keep their types', async (t) => {
  const types = Array.from({ length: 9 }, (_, code) => typeWithCode(typeCodeOf(code)));
  t.strictSame(types, ['string', 'hash', 'set', 'zset', 'list', 'stream', 'hash', 'string', 'hash']);
  for (const type of VALUE_TYPES) t.equal(typeWithCode(TYPE_CODES[type]), type);
  for (const { code } of VARIANT_CODES)
    t.equal(typeWithCode(code), undefined, `${code} is no type on the wire`);
});

t.test('no two types or variants share a code, and each code fits the flags of a frame', async (t) => {
  const codes = [...Object.values(TYPE_CODES), ...VARIANT_CODES.map(({ code }) => code)];
  t.strictSame([...new Set(codes)], codes);
  t.ok(Math.max(...codes) << TYPE_SHIFT <= 0xff);
});

t.test('score keys sort as their numbers do, and give them back', async (t) => {
  const score = fc.double({ noNaN: true });
  await fc.assert(
    fc.property(score, score, (a, b) => {
      assert.equal(scoreKey(a) < scoreKey(b), a < b);
      assert.equal(scoreIn(scoreKey(a)), a + 0);
    }),
    { numRuns: 2000 },
  );
  t.equal(scoreKey(-0), scoreKey(0));
});

t.test('each rule of the format is checked', async (t) => {
  const sortedSet = (score: string, other = score) =>
    `03 00000001 01 0000000b 0161 08${score} 00000001 01 0000000a 09${other}61`;
  const cases: [hex: string, problem: string][] = [
    ['', 'unknown type 0'],
    ['07 00000000', 'unknown type 7'],
    ['02 00000000', 'it is empty'],
    ['02 0000', 'a directory is incomplete'],
    ['02 ffffffff 01 00000002 0161', 'a directory is incomplete'],
    ['02 00000001 00 00000002 0161', 'a directory entry is out of range'],
    [`04 00000001 81 00000081 ${'00'.repeat(129)}`, 'a directory entry is out of range'],
    ['02 00000001 01 00000003 0161', 'a directory entry is out of range'],
    ['02 00000001 01 00000002 0161 00', 'bytes follow the last page'],
    ['02 00000001 01 00000003 0161 00', 'a page is longer than its entries'],
    ['02 00000001 01 00000002 0261', 'an entry has an invalid length'],
    ['02 00000001 01 00000003 810061', 'an entry has an invalid length'],
    ['02 00000001 02 00000004 0162 0161', 'its entries are not sorted'],
    ['02 00000002 01 00000002 01 00000002 0161 0161', 'its entries are not sorted'],
    [`04 00000003 ${'01 00000001'.repeat(3)} 000000`, 'it has too many pages'],
    [`04 00000001 02 00002003 00 8040${'61'.repeat(8192)}`, 'a page is too large'],
    [sortedSet('fff8000000000000'), 'a score is invalid'],
    [sortedSet('7fffffffffffffff'), 'a score is invalid'],
    [sortedSet('c000000000000000', 'c000000000000001'), 'its two sections differ'],
    ['03 00000001 01 0000000b 0161 08c000000000000000 00000000', 'its two sections differ'],
  ];
  for (const [hex, problem] of cases)
    t.throws(() => parseCollection(fromHex(hex)), {
      code: 'BAD_REQUEST',
      message: `malformed collection: ${problem}`,
    });
  t.equal(parseCollection(fromHex(sortedSet('c000000000000000'))).size, 1);
});

t.test(
  'mutated bytes are refused with a KvError, or are a collection on which every command works',
  async (t) => {
    const originals = TYPES.flatMap((type) => [numbered(type, 2).encode(), numbered(type, 140).encode()]);
    const lines = COLLECTION_EXAMPLES.filter(({ command }) => command.keys === undefined);
    const change = fc.tuple(fc.oneof(fc.nat(20), fc.nat(5000)), fc.nat(255));
    const outcomes = { refused: 0, accepted: 0 };
    await fc.assert(
      fc.property(
        fc.constantFrom(...originals),
        change,
        fc.option(fc.nat(60), { freq: 2 }),
        (original, [at, byte], cut) => {
          const bytes = original.slice(0, cut !== null && cut < 10 ? cut : undefined);
          bytes[at % original.length] = byte;
          let collection: Collection;
          try {
            collection = parseCollection(bytes);
          } catch (error) {
            assert.ok(error instanceof KvError && error.code === 'BAD_REQUEST', String(error));
            outcomes.refused++;
            return;
          }
          outcomes.accepted++;
          collectionToJson(collection);
          for (const { command, line } of lines) {
            if (command.group.replace('geo', 'sorted-set') !== collection.type.replace('zset', 'sorted-set'))
              continue;
            // A search around a member is an error without that member.
            if (/frommember|bymember/.test(line)) continue;
            const value = apply(line, collection).next?.value;
            if (value instanceof Collection) parseCollection(value.encode());
          }
        },
      ),
      { numRuns: 1500 },
    );
    t.ok(outcomes.refused > 100 && outcomes.accepted > 100, JSON.stringify(outcomes));
  },
);

longTest('a command on one element of 20,000 decodes one page of each section that it needs', async (t) => {
  const stored = Object.fromEntries(TYPES.map((type) => [type, numbered(type, 20_000).encode()]));
  const decoded = new Set<StoredPage>();
  const { strings } = StoredPage.prototype;
  t.teardown(() => Object.assign(StoredPage.prototype, { strings }));
  StoredPage.prototype.strings = function () {
    decoded.add(this);
    return strings.call(this);
  };
  const cases: [CollectionType, line: string, pages: number][] = [
    ['hash', 'hlen k', 0],
    ['hash', 'hget k m777', 1],
    ['hash', 'hset k m777 new', 1],
    ['set', 'sismember k m777', 1],
    ['set', 'srandmember k', 1],
    ['zset', 'zscore k m777', 1],
    ['zset', 'zrank k m777', 2],
    ['zset', 'zcount k 100 19000', 2],
    ['list', 'lindex k 12345', 1],
    ['list', 'rpush k new', 1],
    ['list', 'lpos k m3', 1],
  ];
  for (const [type, line, pages] of cases) {
    decoded.clear();
    const value = apply(line, Collection.decode(stored[type]!)).next?.value;
    if (value instanceof Collection) value.encode();
    t.equal(decoded.size, pages, line);
  }
});

t.test('a collection survives its JSON form', async (t) => {
  const asLatin1 = (bytes: Uint8Array | string): string => Buffer.from(bytes).toString('latin1');
  const text = fc
    .oneof(fc.string({ unit: 'binary' }), fc.constantFrom('__proto__', 'constructor', '7', '\ufeffa'))
    .map(asLatin1);
  const strings = fc.oneof(
    fc.array(text, { minLength: 1 }),
    fc.array(fc.oneof(text, fc.uint8Array().map(asLatin1)), { minLength: 1 }),
  );
  const forms = new Set<boolean>();
  await fc.assert(
    fc.property(
      fc.constantFrom(...TYPES),
      strings,
      fc.array(fc.double({ noNaN: true })),
      (type, strings, scores) => {
        const collection = collectionOf(type, strings, scores);
        const json = JSON.parse(JSON.stringify(collectionToJson(collection)));
        forms.add('value' in json);
        const copy = collectionFromJson(json.type, json.value ?? json.valueBase64, 'valueBase64' in json);
        assert.deepEqual(copy.encode(), collection.encode());
      },
    ),
    { numRuns: 500 },
  );
  t.equal(forms.size, 2, 'as text and in base64');
  const json = JSON.stringify(collectionToJson(collectionOf('zset', ['__proto__', 'b'], [-1 / 0, 1 / 0])));
  t.equal(json, '{"type":"zset","value":{"__proto__":"-inf","b":"inf"}}');
});

t.test('a score may be written as text', async (t) => {
  const { value } = collectionToJson(collectionFromJson('zset', { a: '1.5', b: '-2e3' }, false)) as {
    value: object;
  };
  t.strictSame(value, { b: -2000, a: 1.5 });
});

t.test('JSON that is no collection is refused with its cause', async (t) => {
  const cases: [CollectionType, unknown, RegExp][] = [
    ['set', [], /at least one element/],
    ['list', { a: 'b' }, /must be an array/],
    ['hash', ['a'], /must be an object/],
    ['hash', null, /must be an object/],
    ['hash', { a: 1 }, /must be strings/],
    ['zset', { a: '1,5' }, /a score must be/],
    ['zset', { a: '' }, /a score must be/],
    ['zset', { a: '1e999' }, /a score must be/],
    ['set', ['\ud800'], /lone surrogate/],
  ];
  for (const [type, contents, message] of cases)
    t.throws(() => collectionFromJson(type, contents, false), { code: 'BAD_REQUEST', message });
  t.throws(() => collectionFromJson('set', ['*'], true), { message: /not valid base64/ });
});
