import t from 'tap';
import { IndexSnapshot } from '../../../src/storage/log/index-snapshot.ts';
import { KeyIndex } from '../../../src/storage/log/key-index.ts';
import { KeyTable } from '../../../src/storage/log/key-table.ts';
import { fc } from '../../support/fast-check.ts';

function entriesOf(words: Int32Array): string {
  const entries: string[] = [];
  for (let at = 0; at < words.length; at += 4)
    if (words[at + 3] !== 0) entries.push(words.subarray(at, at + 4).join());
  return entries.sort().join(' ');
}

/** A key, and its new extent; 0 removes it. Keys share the first half of their hash in pairs. */
const changes = fc.array(fc.tuple(fc.nat(40), fc.nat(3)), { maxLength: 120, size: 'max' });

t.test('a snapshot keeps its entries under any changes', async (t) => {
  const property = fc.property(changes, changes, (earlier, later) => {
    const index = new KeyIndex();
    const table = index.tableToFill(0);
    const apply = (list: [number, number][], snapshot?: IndexSnapshot) => {
      for (const [key, extent] of list) {
        const a = Math.imul(key >>> 1, 0x9e3779b1);
        snapshot?.beforeChange(0, a, key);
        if (extent === 0) table.remove(a, key);
        else table.put(a, key, key, extent);
      }
    };
    apply(earlier);
    const [expected, snapshot] = [entriesOf(table.copy()), new IndexSnapshot(index)];
    apply(later, snapshot);
    const found = Array.from({ length: 41 }, (_, key) =>
      snapshot.entryOf(0, Math.imul(key >>> 1, 0x9e3779b1), key),
    ).flatMap((entry) => (entry === undefined ? [] : [entry.a, entry.b, entry.location, entry.extent]));
    return (
      entriesOf(Int32Array.from(found)) === expected &&
      snapshot.countOf(0) >= found.length / 4 &&
      entriesOf(snapshot.table(0)) === expected
    );
  });
  await t.resolves(fc.assert(property));
});

t.test('a large group is copied only after as many changes as it has entries', async (t) => {
  const index = new KeyIndex();
  for (let key = 0; key < 1000; key++) index.tableToFill(0).put(Math.imul(key, 0x9e3779b1), key, 1, 1);
  const copies = t.capture(KeyTable.prototype, 'copy', KeyTable.prototype.copy);
  const snapshot = new IndexSnapshot(index);
  for (let i = 0; i < 1000; i++) snapshot.beforeChange(0, Math.imul(i, 0x9e3779b1), i);
  t.equal(copies().length, 0);
  for (let i = 0; i < 5000; i++) snapshot.beforeChange(0, Math.imul(i, 0x9e3779b1), i);
  t.equal(copies().length, 1);
});
