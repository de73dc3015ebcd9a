import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.js';
import { KeyIndex } from '../../../src/storage/log/key-index.js';

t.test('tables agree with maps under random changes, and release their memory', async (t) => {
  const seed = Number(process.env.SEED ?? 20260104);
  const random = new SeededRandom(seed);
  const index = new KeyIndex();
  const model = new Map<string, readonly [number, number, number, number]>();
  let bytesMost = 0;
  for (let step = 0; step < 400_000; step++) {
    const isGrowing = step < 200_000;
    const group = random.below(40);
    // Few different hashes, so that runs are long and wrap round.
    const a = random.below(3000) * 1_431_655 - 2 ** 31;
    const b = random.below(2);
    const id = `${group} ${a} ${b}`;
    const table = index.tableToFill(group);
    if (random.below(10) < (isGrowing ? 8 : 2)) {
      table.put(a, b, step, 7);
      model.set(id, [group, a, b, step]);
    } else {
      if (table.remove(a, b) !== model.delete(id)) t.fail(`step ${step}, SEED=${seed}`);
    }
    if (step % 100 === 0) index.compact();
    bytesMost = Math.max(bytesMost, index.bytes);
  }
  let wrong = 0;
  for (const [group, a, b, place] of model.values()) {
    const table = index.table(group)!;
    const at = table.find(a, b);
    if (at < 0 || table.words[at + 2] !== place) wrong++;
  }
  t.equal(wrong, 0);
  t.equal(index.count, model.size);
  t.ok(index.bytes < 8 * 1024 * 1024, `${index.bytes} bytes, once ${bytesMost}`);
});
