/** The external sort behind the import of large collections. */

import { readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import t from 'tap';
import { CollectionSorter } from '../../../cli/transfer/large/collection-sorter.ts';
import { Spool } from '../../../cli/transfer/large/spool.ts';
import { closeValue, stringsOf } from '../../../cli/transfer/large/spooled-collection.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { WIDTHS } from '../../../src/collections/collection.ts';
import { timedValue } from '../../../src/collections/hash/layout.ts';
import { scoreKey } from '../../../src/collections/score-key.ts';
import { collectionOfEntries } from '../../../src/collections/slice.ts';

const random = new SeededRandom(1);
const word = () => Array.from({ length: random.u32() % 5 }, () => '\0a\x80\xff'[random.u32() % 4]).join('');
const ENTRIES = {
  hash: () => [word(), word().repeat(random.u32() % 40 === 0 ? 9000 : 1)],
  set: () => [word()],
  zset: () => [scoreKey((random.u32() % 9) - 4) + word()],
  list: () => [word()],
};

for (const type of ['hash', 'set', 'zset', 'list'] as const)
  t.test(`overlapping pieces of a ${type} give what the same writes give in memory`, async (t) => {
    const pieces = Array.from({ length: 40 }, () =>
      Array.from({ length: 1 + (random.u32() % 20) }, ENTRIES[type]).flat(),
    );
    const expected = collectionOfEntries(type, pieces.flat());
    for (const memoryBytes of [1, 3000, 200_000, 1e9]) {
      const sorter = new CollectionSorter(type, memoryBytes);
      for (const piece of pieces) sorter.add(collectionOfEntries(type, piece));
      const sorted = await sorter.finish(async () => {});
      const [found, wanted] = [sorted, expected].map((each) =>
        JSON.stringify([each.size, WIDTHS[type].map((_, section) => [...stringsOf(each, section)].flat())]),
      );
      t.ok(found === wanted, `with ${memoryBytes} bytes of memory`);
      closeValue(sorted);
    }
  });

t.test('the last piece with a field decides its TTL', async (t) => {
  const pieces = Array.from({ length: 400 }, () => [word(), timedValue(word(), random.u32() % 3)]);
  const hashOf = (strings: string[]) => collectionOfEntries('hash', strings, 0, true);
  const [sorter, expected] = [new CollectionSorter('hash', 3000), hashOf(pieces.flat())];
  for (const piece of pieces) sorter.add(hashOf(piece));
  const sorted = await sorter.finish(async () => {});
  const [found, wanted] = [sorted, expected].map((each) => [
    each.size,
    ...[0, 1].map((section) => [...stringsOf(each, section)].flat()),
  ]);
  t.strictSame(found, wanted);
  t.ok(Math.abs(sorted.length / expected.length - 1) < 0.05, 'its size is about what a node counts');
  closeValue(sorted);
});

t.test('a spool shows no file, and names the directory that it cannot write', async (t) => {
  const directory = t.testdir();
  const blocks = [1, 2, 3].map((byte) => new Uint8Array(700_000).fill(byte));
  const [spool, homeless] = [new Spool(), new Spool()];
  const original = tmpdir();
  t.teardown(() => {
    process.env.TMPDIR = original;
  });
  process.env.TMPDIR = directory;
  for (const block of blocks) spool.add(block);
  t.ok(Buffer.concat([...spool.blocks()]).equals(Buffer.concat(blocks)));
  t.strictSame(readdirSync(directory), []);
  spool.close();
  process.env.TMPDIR = `${directory}/none`;
  homeless.add(blocks[0]!);
  t.throws(() => homeless.add(blocks[1]!), /cannot write a temporary file in .*none \(\$TMPDIR\): no such/);
});
