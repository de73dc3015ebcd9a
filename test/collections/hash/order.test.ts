/** An ordered hash: its encoding on seeded inputs, its limit, and what it costs. */
import assert from 'node:assert/strict';
import t from 'tap';
import { definite, KvError } from '../../../src/base/errors.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { WorkMeter } from '../../../src/base/work-meter.ts';
import { Collection } from '../../../src/collections/collection.ts';
import { HashEditor } from '../../../src/collections/editors.ts';
import { ORDERED_FIELDS_MAX, ORDERED_HASH_CODE } from '../../../src/collections/field-order.ts';
import { collectionFromJson, collectionToJson } from '../../../src/collections/json.ts';
import { parseCollection } from '../../../src/collections/parse.ts';
import { fc } from '../../support/fast-check.ts';
import { HashRunner } from './rig.ts';

const hexOf = (hash: Collection) => Buffer.from(hash.encode()).toString('hex');
const namesIn = (hash: HashEditor) => (hash.pairsAsAdded() ?? hash.pairs()).map(([field]) => field);
const descending = (length: number) => Array.from({ length }, (_, i) => `f${9999 - i}`);

function hashOf(fields: readonly string[], timed: readonly string[] = []): Collection {
  const hash = new HashEditor(undefined, true);
  for (const field of fields) hash.set(field, field);
  for (const field of timed) hash.setDeadline(field, 4e12);
  return hash.seal()!;
}

function orderedRunner(pageBytes = Number.POSITIVE_INFINITY): HashRunner {
  return Object.assign(new HashRunner(pageBytes), { keepsOrder: true });
}

/** Long names spread a hash over several pages. */
const field = fc.oneof(
  fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\xff'), maxLength: 5 }),
  fc.nat(300).map((n) => `${n}`.padEnd(n, '.')),
);
const fields = fc.uniqueArray(field, { minLength: 1, maxLength: ORDERED_FIELDS_MAX, size: 'max' });

t.test('the encoding is that of FORMAT.md', async (t) => {
  const hash = new HashEditor(undefined, true);
  hash.set('permits', '5');
  hash.set('at', '100');
  const hex = '08 02 01 00  01 00000001 02 00000011 02 6174 03 313030 07 7065726d697473 01 35';
  t.equal(hexOf(hash.seal()!), hex.replaceAll(' ', ''));
  const header = Collection.decode(Uint8Array.of(ORDERED_HASH_CODE));
  t.strictSame([header.type, header.length, header.hasOrder], ['hash', 1, false]);
});

t.test('any order survives the encoding, and changes nothing behind its prefix', async (t) => {
  fc.assert(
    fc.property(fields, fc.nat(3), (names, timedCount) => {
      const hash = hashOf(names, names.slice(0, timedCount));
      const target = new Uint8Array(hash.length + 3);
      hash.encodeTo(target, 3);
      const parsed = parseCollection(target.subarray(3));
      assert.deepEqual(namesIn(new HashEditor(parsed)), names);
      assert.equal(hexOf(parsed), hexOf(hash));
      assert.deepEqual(namesIn(new HashEditor(parsed.exported(false))), names);

      const sorted = parseCollection(parsed.sorted().encode());
      assert.deepEqual(namesIn(new HashEditor(sorted)), names.toSorted());
      assert.deepEqual(sorted.fieldState, parsed.fieldState);
      assert.equal(JSON.stringify(collectionToJson(parsed)), JSON.stringify(collectionToJson(sorted)));
      const isSorted = names.join('\u0100') === names.toSorted().join('\u0100');
      assert.equal(hash.length - sorted.length, isSorted ? 0 : 2 + names.length);
    }),
    { numRuns: 60 },
  );
  t.pass();
});

t.test('edits keep the order of a Map, whenever they are sealed, and change no earlier value', async (t) => {
  const edit = fc.record({ name: fc.nat(40).map(String), adds: fc.boolean(), seals: fc.nat(3) });
  fc.assert(
    fc.property(fc.array(edit, { maxLength: 120, size: 'max' }), (edits) => {
      let hash = new HashEditor(undefined, true);
      const names = new Set<string>();
      const earlier: [Collection, string[]][] = [];
      for (const { name, adds, seals } of edits) {
        assert.equal(adds ? !hash.set(name, '') : hash.delete(name), names.has(name));
        names[adds ? 'add' : 'delete'](name);
        assert.deepEqual(namesIn(hash), [...names]);
        const sealed = seals < 2 ? hash.seal() : undefined;
        if (sealed === undefined) continue;
        earlier.push([sealed, [...names]]);
        if (seals === 0) hash = new HashEditor(parseCollection(sealed.encode()), true);
      }
      for (const [sealed, expected] of earlier)
        assert.deepEqual(namesIn(new HashEditor(parseCollection(sealed.encode()))), expected);
    }),
    { numRuns: 60 },
  );
  t.pass();
});

t.test('a malformed prefix is refused', async (t) => {
  const three = hashOf(['a', 'b', 'c']).encode();
  const parse = (ranks: readonly number[], body = three) =>
    parseCollection(Uint8Array.of(ORDERED_HASH_CODE, ranks.length, ...ranks, ...body));
  t.strictSame(namesIn(new HashEditor(parse([2, 0, 1]))), ['c', 'a', 'b']);
  const invalid = { code: 'BAD_REQUEST', message: /order of its fields is invalid/ };
  for (const ranks of [[], [1, 0], [3, 2, 1, 0], [1, 1, 0], [3, 1, 0], [0, 1, 2]])
    t.throws(() => parse(ranks), invalid, `[${ranks}]`);
  const tooMany = descending(ORDERED_FIELDS_MAX + 1);
  t.throws(() => parse([...tooMany.keys()].reverse(), hashOf(tooMany).encode()), invalid);
  for (const body of [
    collectionFromJson('set', ['a', 'b', 'c'], false).encode(),
    hashOf(['c', 'b', 'a']).encode(),
    new Uint8Array(0),
  ])
    t.throws(() => parse([2, 1, 0], body), { code: 'BAD_REQUEST', message: /unknown type/ });
});

t.test('damaged bytes are refused, or are a hash that lists each field once', async (t) => {
  const random = new SeededRandom(1);
  const outcomes = new Set<string>();
  for (let i = 0; i < 2000; i++) {
    const whole = hashOf(['d', 'b', 'c', 'a'], i % 2 === 0 ? [] : ['c']).encode();
    const bytes = whole.slice(0, random.below(8) === 0 ? random.below(whole.length) : undefined);
    for (let left = random.below(3); left > 0; left--) bytes[random.below(12)] = random.below(10);
    try {
      const hash = new HashEditor(parseCollection(bytes));
      assert.deepEqual((hash.pairsAsAdded() ?? hash.pairs()).sort(), hash.pairs());
      outcomes.add('accepted');
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      outcomes.add(error.code);
    }
  }
  t.strictSame([...outcomes].sort(), ['BAD_REQUEST', 'accepted']);
});

t.test(
  'a hash is sorted once it has too many fields or pages, and then remembers new ones again',
  async (t) => {
    const add = (runner: HashRunner, names: readonly string[]) =>
      runner.run(['hset', 'k', ...names.flatMap((name) => [name, ''])]);
    const names = descending(ORDERED_FIELDS_MAX);
    const many = orderedRunner();
    add(many, names);
    t.strictSame(many.strings(['hkeys', 'k']), names);
    add(many, ['extra']);
    t.strictSame(many.strings(['hkeys', 'k']), ['extra', ...names.toSorted()]);
    many.run(['hdel', 'k', 'extra', names[0]!]);
    add(many, ['a']);
    t.strictSame(many.strings(['hkeys', 'k']), [...names.slice(1).sort(), 'a']);

    const large = orderedRunner(32);
    const after = (...words: string[]) => {
      large.run(words);
      large.flush();
      return `${large.hash!.isPaged ? 'paged' : 'flat'} ${large.strings(['hkeys', 'k']).join('')}`;
    };
    t.equal(after('hset', 'k', 'd', '', 'c', ''), 'flat dc');
    t.equal(after('hset', 'k', 'b', 'v'.repeat(200)), 'paged bcd');
    t.equal(after('hdel', 'k', 'b'), 'flat cd');
    t.equal(after('hset', 'k', 'a', ''), 'flat cda');
  },
);

t.test('a node that may not start an order still maintains one', async (t) => {
  const runner = new HashRunner(Number.POSITIVE_INFINITY);
  runner.run(['hset', 'k', 'c', '', 'b', '']);
  t.equal(hexOf(runner.hash!), hexOf(collectionFromJson('hash', { b: '', c: '' }, false)));
  runner.values.set('k', hashOf(['c', 'b']));
  runner.run(['hset', 'k', 'a', '']);
  t.strictSame(runner.strings(['hkeys', 'k']), ['c', 'b', 'a']);
});

t.test('the order adds no work to HGET or a new value, and a bounded amount to a large HSET', async (t) => {
  const extraSteps = (size: number, words: readonly string[]) => {
    const [ordered, sorted] = [true, false].map((keepsOrder) => {
      const runner = Object.assign(orderedRunner(), { keepsOrder });
      runner.run(['hset', 'k', ...descending(size).flatMap((name) => [name, ''])]);
      runner.flush();
      const meter = new WorkMeter({
        kind: 'whole',
        stepsMax: 1e9,
        batchSteps: 1e9,
        error: definite('TOO_LARGE', 'too much work'),
      });
      meter.measure(() => runner.run(words));
      return meter.steps;
    });
    return ordered! - sorted!;
  };
  const adding = (count: number) => [
    'hset',
    'k',
    ...descending(count)
      .reverse()
      .flatMap((name) => [`a${name}`, '']),
  ];
  t.equal(extraSteps(100, ['hget', 'k', 'f9950']), 0);
  t.equal(extraSteps(100, ['hset', 'k', 'f9950', 'v']), 0);
  t.equal(extraSteps(1, adding(3000)), extraSteps(1, adding(200)));
});

t.test('a lookup and the change of a value do not decode the order', async (t) => {
  const bytes = hashOf(['c', 'b', 'a']).encode().slice();
  bytes.fill(0xff, 2, 5);
  const hash = new HashEditor(Collection.decode(bytes), true);
  hash.set('a', hash.get('b')!);
  t.strictSame(hash.seal()!.encode().subarray(0, 5), bytes.subarray(0, 5));
  t.throws(() => hash.pairsAsAdded(), { code: 'BAD_REQUEST' });
});
