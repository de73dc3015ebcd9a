import t from 'tap';
import { KeyEntry, RecentKeys } from '../../src/replication/recent-keys.ts';
import { fc } from '../support/fast-check.ts';

t.test('behaves like a map in the order of last use, also where hashes share their lower half', async (t) => {
  const action = fc.tuple(fc.boolean(), fc.nat(3), fc.constantFrom(0, 1, 64, 65, 0x80000000, 0xffffffff));
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 200, size: 'max' }), (actions) => {
      const table = new RecentKeys(() => new KeyEntry());
      const model = new Set<string>();
      return actions.every(([isDelete, hi, lo]) => {
        const known = table.get(hi, lo);
        if (model.delete(`${hi} ${lo}`) !== (known !== undefined)) return false;
        if (!isDelete) model.add(`${hi} ${lo}`);
        if (known !== undefined) table[isDelete ? 'delete' : 'touch'](known);
        else if (!isDelete) table.add(hi, lo);
        const order = [...table].map(({ hashHi, hashLo }) => `${hashHi} ${hashLo}`);
        return table.size === model.size && order.join() === [...model].join();
      });
    }),
  );
  t.pass();
});

t.test('a table that evicts one key for each new one creates no more entries', async (t) => {
  let created = 0;
  const table = new RecentKeys(() => {
    created++;
    return new KeyEntry();
  });
  for (let lo = 0; lo < 5000; lo++) {
    if (table.size === 100) table.delete(table.oldest!);
    table.add(0, lo);
  }
  t.equal(created, 100);
});

t.test('a large table can be emptied while iterating, and filled again', async (t) => {
  const table = new RecentKeys(() => new KeyEntry());
  for (const hi of [1, 2]) {
    for (let lo = 0; lo < 3000; lo++) table.add(hi, lo);
    t.strictSame([table.get(hi, 2999)?.hashLo, table.get(3 - hi, 2999)], [2999, undefined]);
    for (const entry of table) table.delete(entry);
    t.strictSame([table.size, table.oldest], [0, undefined]);
  }
});
