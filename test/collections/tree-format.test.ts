/** Roots, pages and parts, and the conversions between flat and paged collections. */
import assert from 'node:assert/strict';
import t from 'tap';
import { definite, requireKvError } from '../../src/base/errors.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { WorkMeter } from '../../src/base/work-meter.ts';
import { Collection, type CollectionType, WIDTHS } from '../../src/collections/collection.ts';
import { ListEditor } from '../../src/collections/editors.ts';
import { collectionFromJson, collectionToJson } from '../../src/collections/json.ts';
import { parseCollection } from '../../src/collections/parse.ts';
import { encodePart, PART_HEADER_BYTES, readPart } from '../../src/collections/parts.ts';
import { scoreKey } from '../../src/collections/score-key.ts';
import { checkPage, pageName, rootRefs } from '../../src/collections/tree/refs.ts';
import { TreeBuilder } from '../../src/collections/tree-builder.ts';
import { loading, PageShelf } from './page-shelf.ts';

const jsonOf = (collection: Collection) => loading(() => collectionToJson(collection));

function sampleOf(type: CollectionType, size: number): Collection {
  const names = Array.from({ length: size }, (_, i) => `${'n'.repeat(i % 50 === 49 ? 600 : 1)}${i}`);
  const pairs = Object.fromEntries(names.map((name, i) => [name, type === 'zset' ? i % 7 : `v${i}`]));
  return collectionFromJson(type, WIDTHS[type][0] === 1 ? names : pairs, false);
}

function* partsOf(collection: Collection, bytesMax: number): Generator<Uint8Array> {
  for (const section of WIDTHS[collection.type].keys())
    for (let rank = 0; rank < collection.size;) {
      const { part, count } = loading(() => readPart(collection, section, rank, bytesMax));
      assert.ok(count === 1 || (count > 1 && part.length <= PART_HEADER_BYTES + bytesMax));
      yield part;
      rank += count;
    }
}

function build(type: CollectionType, parts: Iterable<Uint8Array>, shelf = new PageShelf(64)): Collection {
  const builder = new TreeBuilder(type, shelf, 7);
  for (const part of parts) shelf.put(builder.add(part));
  const { pages, root } = builder.finish();
  shelf.put(pages);
  const collection = Collection.decode(root).bind(shelf);
  assert.deepEqual([collection.length, shelf.refsOf(collection).length], [builder.length, shelf.stored.size]);
  return collection;
}

t.test('the bytes of a root and of a leaf', async (t) => {
  const shelf = new PageShelf(8);
  shelf.nameOf = () => 'n'.repeat(12);
  const builder = new TreeBuilder('hash', shelf, 0);
  builder.add(encodePart('hash', 0, ['a', 'bc']));
  const { pages, root } = builder.finish();
  const expected = `01 ffffffff 0000000f 00000016 01 00 ${'6e'.repeat(12)} 00000001 00000005 00000027`;
  t.equal(Buffer.from(root).toString('hex'), expected.replaceAll(' ', ''));
  t.equal(Buffer.from(pages[0]!.bytes).toString('hex'), '000161026263');
});

t.test('a name checks the bytes and the key', async (t) => {
  const name = pageName(1, 2, Uint8Array.of(1), -5);
  t.strictSame(
    [
      checkPage(name, Uint8Array.of(1), -5),
      checkPage(name, Uint8Array.of(2), -5),
      checkPage(name, Uint8Array.of(1), 5),
    ],
    [true, false, false],
  );
});

t.test('a collection becomes a tree above four pages, and flat again at two', async (t) => {
  const shelf = new PageShelf(64);
  const switches: number[] = [];
  let value = collectionFromJson('list', [''], false);
  for (let i = 0; i < 500; i++) {
    const before = value;
    const edited = loading(() => {
      const list = new ListEditor(before);
      if (i < 260) list.insert(0, '');
      else list.removeRange(0, 1);
      return list.seal()!;
    });
    value = shelf.write(edited);
    if (value.isPaged !== before.isPaged) switches.push(edited.length);
  }
  t.strictSame(switches, [257, 128]);
});

t.test('storing needs no work allowance', async (t) => {
  const meter = new WorkMeter({
    kind: 'whole',
    stepsMax: 0,
    batchSteps: 0,
    error: definite('TOO_LARGE', 'work'),
  });
  const shelf = new PageShelf(64);
  const flat = Collection.decode(sampleOf('list', 200).encode());
  const list = new ListEditor(meter.measure(() => flat.store(shelf)));
  list.insert(5, 'x');
  const edited = list.seal()!;
  t.ok(meter.measure(() => edited.store(shelf)).freshPages.length > 0);
  t.notOk(meter.isExhausted);
});

t.test('keys share no pages, and a copy does not refer to its record', async (t) => {
  const [flat, shelf, other] = [sampleOf('zset', 100), new PageShelf(64), new PageShelf(32, 'other')];
  const tree = shelf.write(flat);
  t.equal(tree.adopt(new PageShelf(64)), tree);
  t.throws(() => tree.store(other), /adopted first/);
  t.strictSame(jsonOf(other.write(loading(() => tree.adopt(other)))), jsonOf(flat));
  for (const record of [tree.recordValue().slice(), flat.store(shelf).pack()]) {
    t.throws(() => parseCollection(record), { code: 'BAD_REQUEST' });
    const copy = Collection.decode(record).copy();
    record.fill(0);
    t.strictSame(jsonOf(copy.bind(shelf)), jsonOf(flat));
  }
});

t.test('parts rebuild a collection, whatever their size and that of the pages', async (t) => {
  const random = new SeededRandom(1);
  for (const type of ['hash', 'set', 'zset', 'list'] as const)
    for (const size of [1, 30, 300]) {
      const flat = sampleOf(type, size);
      let value = flat;
      for (const pageBytes of [16, 2048, 100])
        value = build(type, partsOf(value, random.below(900)), new PageShelf(pageBytes));
      t.equal(JSON.stringify(jsonOf(value)), JSON.stringify(jsonOf(flat)), `${type} of ${size}`);
      const keys =
        type === 'list'
          ? []
          : flat
              .open(0)
              .slice()
              .filter((_, i) => i % WIDTHS[type][0]! === 0);
      assert.ok(keys.every((key) => loading(() => value.open(0).get(key)) !== undefined));
    }
});

t.test('invalid parts are refused', async (t) => {
  const [one, two] = [scoreKey(1), scoreKey(2)];
  const first = (...strings: string[]) => encodePart('zset', 0, strings);
  const second = (...strings: string[]) => encodePart('zset', 1, strings);
  const cases: [parts: Uint8Array[], message: RegExp][] = [
    [[], /empty/],
    [[Uint8Array.of(3)], /incomplete/],
    [[Uint8Array.of(99, 0)], /unknown type/],
    [[Uint8Array.of(3, 2)], /no section 2/],
    [[Uint8Array.of(3, 0, 5, 1)], /invalid length/],
    [[encodePart('set', 0, ['a'])], /part of a set/],
    [[first('a')], /within an entry/],
    [[first('b', one, 'a', one)], /not sorted/],
    [[first('a', one), first('a', two)], /not sorted/],
    [[first('a', 'short')], /score is invalid/],
    [[first('a', scoreKey(Number.NaN))], /score is invalid/],
    [[second(`${one}a`), first('a', one)], /out of order/],
    [[first('a', one)], /sections differ/],
    [[first('a', one, 'b', two), second(`${one}b`, `${two}a`)], /sections differ/],
  ];
  for (const [parts, message] of cases)
    t.throws(() => build('zset', parts), { code: 'BAD_REQUEST', message });
});

t.test('malformed roots and pages cause only KvErrors', async (t) => {
  const packed = sampleOf('zset', 12).store(new PageShelf(16)).pack();
  const source = Object.assign(new PageShelf(16), { get: () => new Uint8Array(0) });
  let refused = 0;
  for (let at = 0; at < packed.length; at++) {
    const damaged = packed.slice();
    damaged[at]! ^= 1 << (at % 8);
    try {
      const collection = Collection.decode(damaged).bind(source);
      rootRefs(collection.recordValue());
      collection.open(0).get('n5');
      collection.encode();
    } catch (error) {
      requireKvError(error);
      refused++;
    }
  }
  t.ok(refused > packed.length / 2, `${refused} of ${packed.length}`);
});
