import t from 'tap';
import { childOf, Inner } from '../../src/collections/tree/inner.ts';
import { differingRefs } from '../../src/collections/tree/refs.ts';
import { fc } from '../support/fast-check.ts';

const nameOf = (id: number) => `${id}`.padStart(12, '0');

function pageOf(ids: readonly number[]): Uint8Array {
  const node = new Inner(1);
  node.splice(
    0,
    0,
    ids.map((id) => childOf('', nameOf(id), { length: 2, count: 1, bytes: 1, bytesBelow: 0 })),
  );
  return node.encode();
}

const differing = (a: readonly number[], b: readonly number[]) =>
  differingRefs(pageOf(a), pageOf(b)).map((refs) => refs.map(({ name }) => Number(name))) as [
    number[],
    number[],
  ];

t.test('it omits only children that both pages have', async (t) => {
  const ids = fc.uniqueArray(fc.nat(14), { minLength: 1 });
  const property = fc.property(ids, ids, (a, b) => {
    const [added, dropped] = differing(a, b);
    return `${a.filter((id) => !added.includes(id))}` === `${b.filter((id) => !dropped.includes(id))}`;
  });
  await t.resolves(fc.assert(property));
});

t.test('edits at both ends leave only the changed children', async (t) => {
  t.strictSame(differing([10, 11, 2, 3, 4, 5, 12], [1, 2, 3, 4, 5, 6, 7]), [
    [10, 11, 12],
    [1, 6, 7],
  ]);
});
