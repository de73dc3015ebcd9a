import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { recycleWords, takeWords } from '../../../src/base/spare-memory.ts';
import { encodeIndex } from '../../../src/storage/log/index-file.ts';
import { KeyIndex } from '../../../src/storage/log/key-index.ts';
import { Operations } from '../../../src/storage/log/operations.ts';

const COUNT = 20_000;

t.test('an index does not depend on the previous contents of its buffer', async (t) => {
  const random = new SeededRandom(7);
  const index = new KeyIndex();
  const named = ['\xff\xff', '\xff\xfe\x02n2\x00\x07'].map((name) => index.numberOf(name));
  const operations = new Operations();
  const word = () => random.below(2 ** 31) | 0;
  for (let i = 0; i < COUNT; i++) {
    const group = random.below(10) === 0 ? named[i % named.length]! : random.below(4096);
    operations.add(group, word(), word(), i, 1 + random.below(9));
  }
  const encode = () => encodeIndex(operations, index, { number: 3, size: 99 }, async () => {});
  const first = await encode();
  const expected = first.slice();
  recycleWords(first.fill(-1));
  const second = await encode();
  t.equal(second.buffer, first.buffer, 'it is the same memory');
  t.ok(Buffer.from(second.buffer, 0, second.byteLength).equals(Buffer.from(expected.buffer)));
});

t.test('operations are preserved when their buffer grows', async (t) => {
  const operations = new Operations(1);
  const other = new Operations();
  for (let i = 0; i < 7000; i++) other.add(i, i + 1, i + 2, i, i + 3);
  recycleWords(takeWords(200_000).fill(-1));
  for (let i = 0; i < 3; i++) operations.append(other, i * 7000);
  t.equal(operations.count, 21_000);
  const wrong = Array.from({ length: 21_000 }, (_, i) => i).filter((i) => {
    const [group, a, b, offset, length] = operations.words.subarray(i * 5, i * 5 + 5);
    const n = i % 7000;
    return group !== n || a !== n + 1 || b !== n + 2 || offset !== i || length !== n + 3;
  });
  t.strictSame(wrong, []);
});
