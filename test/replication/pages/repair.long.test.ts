/** Damaged and lost pages are repaired from the peers, and never give a wrong answer. */
import t from 'tap';
import { PAGE_SLOTS_KEY } from '../../../src/storage/keyspace.ts';
import { PagedCluster } from './paged-cluster.ts';

const LOST = 'error a page of a collection is lost';

for (const fault of ['damage', 'lose'] as const) {
  t.test(`a read repairs an inner page and a leaf after "${fault}"`, async (t) => {
    const paged = await PagedCluster.withFields(200);
    const fields = await paged.run('a', 'HGETALL h');
    const { refs } = paged.treeOn('c');
    for (const ref of [refs[0]!, refs.at(-1)!]) paged[fault]('c', ref);
    await paged.reopen('c');
    t.equal(await paged.run('c', 'HGETALL h'), fields);
    await paged.converged(['c'], 1000);
  });
}

t.test('the scrub repairs replicas that each lack other pages', async (t) => {
  const paged = await PagedCluster.withFields(200);
  const { refs } = paged.treeOn('a');
  for (const node of ['a', 'b']) paged.lose(node, refs.at(-1)!);
  for (const node of ['b', 'c']) paged.damage(node, refs.at(-2)!);
  await paged.cluster.run(295_000);
  t.notOk(paged.isComplete('a'));
  await paged.converged();
});

for (const loss of ['disk', 'one page', 'all pages'] as const) {
  t.test(`a replica that has lost its ${loss} votes only with a complete tree`, async (t) => {
    const paged = await PagedCluster.withFields(200, { options: { fsync: 'everysec' } });
    const { cluster } = paged;
    await paged.reopen('c');
    const { refs } = paged.treeOn('c');
    if (loss === 'disk') cluster.loseDisk('c');
    else cluster.losePower('c');
    for (const ref of loss === 'one page' ? refs.slice(-1) : refs) paged.lose('c', ref);
    if (loss === 'all pages') cluster.disk('c').edit(PAGE_SLOTS_KEY, undefined);
    await cluster.restart('c');
    await paged.logged('c info recovery complete');
    t.ok(paged.isComplete('c'));
  });
}

t.test('a key does not vote while the only copy of a page is down', async (t) => {
  const paged = await PagedCluster.withFields(200);
  const { cluster } = paged;
  const fields = await paged.run('a', 'HGETALL h');
  const leaf = paged.treeOn('a').refs.at(-1)!;
  await cluster.stop('a');
  for (const node of ['b', 'c']) {
    paged.damage(node, leaf);
    await paged.reopen(node);
  }
  t.matchStrict(await paged.run('c', 'HGETALL h'), /^-/);
  await paged.logged(`c ${LOST}`);
  t.matchStrict(await paged.run('c', 'HLEN h'), /^-/);
  t.matchStrict(await paged.run('c', 'HSET h f0 other'), /^-/);
  await cluster.run(20_000);
  await cluster.restart('a');
  await paged.converged();
  await cluster.run(100);
  await cluster.stop('a');
  t.equal(await paged.run('c', 'HGETALL h'), fields);
});

t.test('an uncommitted tree whose page exists nowhere gives way to the committed one', async (t) => {
  const paged = await PagedCluster.withFields(200);
  const { cluster } = paged;
  const fields = await paged.run('a', 'HGETALL h');
  cluster.isolate('a');
  const committed = new Set(paged.treeOn('a').refs.map(({ name }) => name));
  t.matchStrict(await paged.run('a', 'HSET h f7 dead'), /^-/);
  paged.lose('a', paged.treeOn('a').refs.findLast(({ name }) => !committed.has(name))!);
  cluster.crash('a');
  for (const peer of ['b', 'c']) cluster.network.reset('a', peer);
  cluster.heal();
  await cluster.restart('a');
  await paged.logged(`a ${LOST}`);
  await paged.converged();
  t.equal(await paged.run('a', 'HGETALL h'), fields);
  await paged.swept();
});

t.test('a corrupt record is restored with its pages from the only other replica', async (t) => {
  const paged = await PagedCluster.withFields(200, { nodes: ['a', 'b'] });
  const { cluster } = paged;
  cluster.crash('b');
  paged.lose('b', paged.treeOn('b').refs.at(-1)!);
  cluster.disk('b').corrupt(cluster.engineKey('h'), 1);
  await cluster.restart('b');
  await paged.converged();
  // The replica votes again shortly after its disk has the record.
  await cluster.run(1000);
  t.equal(await paged.run('b', 'HLEN h'), ':200');
});

t.test('a single node keeps serving the other pages', async (t) => {
  const paged = await PagedCluster.withFields(200, { nodes: ['a'] });
  paged.damage('a', paged.treeOn('a').refs.at(-1)!);
  await paged.reopen('a');
  t.matchStrict(await paged.run('a', 'HGETALL h'), /^-/);
  await paged.logged(`a ${LOST}`);
  await paged.cluster.run(20_000);
  t.matchStrict(await paged.run('a', 'HGET h f0'), /first/);
  t.equal(await paged.run('a', 'DEL h'), ':1');
  await paged.swept();
});
