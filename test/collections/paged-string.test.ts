/** The string operations on a tree: their results equal those on the plain bytes, and a small one reads and writes few pages. */
import { deepStrictEqual } from 'node:assert';
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { Collection, type Value } from '../../src/collections/collection.ts';
import { pageString, unpaged } from '../../src/collections/paged-string.ts';
import { parseCollection } from '../../src/collections/parse.ts';
import { evaluate } from '../../src/ops/evaluate.ts';
import { parseOperation } from '../../src/ops/table.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import type { Body } from '../../src/wire/body.ts';
import { inLong } from '../support/long.ts';
import { FUZZ_SEED } from '../support/seeds.ts';
import { loading, PageShelf } from './page-shelf.ts';

const run = (operation: Body, value: Value) =>
  loading(() =>
    evaluate(parseOperation(operation, 0), { value, expiryMs: 0, version: NO_VERSION }, 0, undefined, true),
  );

function randomOperation(random: SeededRandom, length: number): Body {
  const one = <T>(...all: T[]) => all[random.below(all.length)]!;
  const offset = () => random.below(random.below(8) === 0 ? length + 300 : length + 1);
  const position = (unit: number) => one(1, -1) * random.below((length + 20) * unit);
  const byte = one(
    () => 0,
    () => 0xff,
    () => random.below(256),
  );
  const value = Uint8Array.from({ length: random.below(one(3, 200)) }, byte);
  const [inBits, bit] = [one(true, false), random.below(2)];
  const range = { first: position(inBits ? 8 : 1), last: position(inBits ? 8 : 1), inBits };
  const fields = (...kinds: string[]) =>
    Array.from({ length: 1 + random.below(4) }, () => ({
      kind: one(...kinds),
      offset: offset() * 8 + random.below(8),
      bits: 1 + random.below(63),
      isSigned: one(true, false),
      operand: `${one(0, -1, random.u32())}`,
      overflow: one('WRAP', 'SAT', 'FAIL'),
    }));
  return one<() => Body>(
    () => ({ op: 'append', value }),
    () => ({ op: 'overwrite', offset: offset(), value }),
    () => ({ op: 'setBit', offset: offset() * 8 + random.below(8), bit }),
    () => ({ op: 'changeFields', fields: fields('get', 'set', 'add') }),
    () => ({ op: 'getFields', fields: fields('get') }),
    () => ({ op: 'getBit', offset: offset() * 8 + random.below(8) }),
    () => ({ op: 'getRange', first: position(1), last: position(1) }),
    () => ({ op: 'countBits', ...range }),
    () => ({ op: 'findBit', ...range, bit, isOpenEnded: one(true, false) }),
    () => ({ op: one('get', 'describe') }),
    () => ({
      op: 'sequence',
      operations: [randomOperation(random, length), randomOperation(random, length)],
    }),
  )();
}

t.test('random operations give the results and events of a plain string', async (t) => {
  for (let seed = FUZZ_SEED; seed < FUZZ_SEED + inLong(100, 10); seed++) {
    const random = new SeededRandom(seed);
    const shelf = new PageShelf([4, 16, 128][seed % 3]!);
    let plain: Uint8Array = Uint8Array.from({ length: random.below(2000) }, (_, i) =>
      i & 256 ? 0 : random.below(256),
    );
    let tree = shelf.write(pageString(plain, shelf));
    t.doesNotThrow(() => {
      for (let step = 0; step < 150; step++) {
        const operation = randomOperation(random, plain.length);
        const [expected, found] = [run(operation, plain), run(operation, tree)];
        deepStrictEqual(
          [found.result, found.events],
          [expected.result, expected.events],
          `seed ${seed}: ${operation.op}`,
        );
        [plain, tree] = [
          (expected.next?.value ?? plain) as Uint8Array,
          (found.next?.value ?? tree) as Collection,
        ];
        if (random.below(2) === 0) tree = shelf.write(tree);
        if (random.below(2) === 0) shelf.cool();
      }
      deepStrictEqual(
        loading(() => unpaged(tree)),
        plain,
      );
    });
  }
});

t.test('a field that undoes an earlier one has an event in both forms, as in Redis', async (t) => {
  const [shelf, plain] = [new PageShelf(16), Uint8Array.of(7)];
  const setTo = (operand: string) => ({ kind: 'set', offset: 0, bits: 8, operand, overflow: 'WRAP' });
  for (const value of [plain, shelf.write(pageString(plain, shelf))]) {
    t.strictSame(run({ op: 'changeFields', fields: ['1', '7'].map(setTo) }, value).events, ['setbit']);
    t.strictSame(run({ op: 'changeFields', fields: ['7', '7'].map(setTo) }, value).events, []);
  }
});

t.test('a small operation on 16 MB reads and writes one path', async (t) => {
  const shelf = new PageShelf(2048);
  const tree = shelf.write(pageString(new Uint8Array(16_000_000).fill(0x55), shelf));
  const field = { kind: 'add', offset: 70_000_003, bits: 20, operand: '1', overflow: 'WRAP' };
  for (const operation of [
    { op: 'setBit', offset: 99_000_000, bit: 1 },
    { op: 'append', value: Uint8Array.of(1) },
    { op: 'overwrite', offset: 5_000_000, value: new Uint8Array(100) },
    { op: 'changeFields', fields: [field] },
    { op: 'getBit', offset: 99_000_000 },
    { op: 'getRange', first: -100, last: -1 },
    { op: 'countBits', first: 1000, last: 2000 },
    { op: 'findBit', first: 1000, last: -1, bit: 1 },
    { op: 'describe' },
  ]) {
    shelf.cool();
    const written = (run(operation, tree).next?.value as Collection | undefined)?.store(shelf);
    t.ok(shelf.loaded.size <= 2 && (written?.freshBytes ?? 0) < 12_000, operation.op);
  }
});

t.test('chunks of zeros are not stored', async (t) => {
  const shelf = new PageShelf(2048);
  const sparse = shelf.write(pageString(new Uint8Array(16_000_000).fill(1, -1), shelf));
  t.strictSame([sparse.length, shelf.refsOf(sparse).length], [16_000_000, 1]);
  const cleared = run({ op: 'setBit', offset: 127_999_999, bit: 0 }, sparse).next!.value as Collection;
  t.strictSame([cleared.length, shelf.refsOf(shelf.write(cleared)).length], [16_000_000, 0]);
  t.throws(() => run({ op: 'append', value: new Uint8Array(800_000) }, sparse), { code: 'TOO_LARGE' });
});

t.test('a client cannot supply the encoding of a paged string', async (t) => {
  const root = pageString(Uint8Array.of(1), new PageShelf(2048)).recordValue();
  t.ok(Collection.decode(root).isString);
  for (const bytes of [root, Uint8Array.of(root[0]!, 0, 0, 0, 0, 0, 0, 0, 0)])
    t.throws(() => parseCollection(bytes), { code: 'BAD_REQUEST' });
});
