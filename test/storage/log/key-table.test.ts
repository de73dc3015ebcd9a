import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { KeyIndex } from '../../../src/storage/log/key-index.ts';
import { ENTRY_WORDS } from '../../../src/storage/log/key-table.ts';
import { extentOf, FILES_MAX } from '../../../src/storage/log/location.ts';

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

t.test('a table knows its sizes, and finds its lowest hashes without a full pass', async (t) => {
  const random = new SeededRandom(7);
  for (const size of [3, 30, 3000, 100_000]) {
    const table = new KeyIndex().tableToFill(0);
    const hashes = Array.from({ length: size }, () => (random.next() * 2 ** 32) | 0);
    const lengths = new Map<number, number>();
    for (let step = 0; step < 4 * size; step++) {
      const a = hashes[random.below(size)]!;
      if (random.below(4) === 0) {
        lengths.delete(a);
        table.remove(a, 0);
      } else {
        lengths.set(a, 1 + random.below(5000));
        table.put(a, 0, 0, extentOf(random.below(FILES_MAX), lengths.get(a)!));
      }
    }
    t.equal(
      table.totalLength,
      [...lengths.values()].reduce((sum, length) => sum + length, 0),
    );
    t.ok([...lengths.values()].every((length) => length <= table.lengthMax));
    const missed = [];
    let examinedMax = 0;
    for (let wanted = 1; wanted <= Math.min(size, 30); wanted++) {
      const seen = table.view(wanted / size).filter((_, at) => at % ENTRY_WORDS === 0);
      examinedMax = Math.max(examinedMax, seen.length);
      for (const a of lengths.keys())
        if ((a >>> 0) / 2 ** 32 < wanted / size && !seen.includes(a)) missed.push(a);
    }
    t.strictSame(missed, []);
    t.ok(examinedMax < 150, `examined ${examinedMax} of ${size}`);
  }
});
