/** A replica that has missed writes to a paged collection gets their pages before their record. */
import t from 'tap';
import { encodeRecord } from '../../../src/version/record.ts';
import { KEY, PagedCluster } from './paged-cluster.ts';

for (const [path, hintsMax] of [
  ['a hint', 100],
  ['anti-entropy', 0],
] as const) {
  t.test(`${path} brings only the missed pages, and the replaced ones are freed`, async (t) => {
    const paged = await PagedCluster.withFields(300, { options: { hintsMax } });
    const { cluster } = paged;
    const known = new Set(paged.treeOn('c').refs.map(({ name }) => name));
    await cluster.stop('c');
    await cluster.run(100);
    await paged.fill('a', 20, 'second');
    await cluster.restart('c');
    await paged.converged();
    const written = paged.treeOn('c').refs.filter(({ name }) => !known.has(name)).length;
    t.hasStrict(await cluster.status('c'), { storage: { pages: { written } } });
    t.hasStrict(await cluster.status('a'), { hints: { replayed: Math.sign(hintsMax) } });
    await paged.swept();
  });
}

for (const [command, reply] of [
  ['HLEN h', ':400'],
  ['HSET h f399 third', ':0'],
] as const) {
  t.test(`${command} waits for a lagging replica that its majority needs`, async (t) => {
    const paged = await PagedCluster.withFields(100, { options: { hintsMax: 0 } });
    const { cluster } = paged;
    await cluster.stop('c');
    await paged.fill('a', 400, 'second');
    await cluster.stop('a');
    await cluster.restart('c');
    await cluster.linked();
    t.not(paged.versionOn('c'), paged.versionOn('b'));
    t.equal(await paged.run('b', command), reply);
    await paged.converged(['b', 'c'], 0);
  });
}

t.test('a replica that has freed the tree for a dead DEL gets it back', async (t) => {
  const paged = await PagedCluster.withFields(200);
  const { cluster } = paged;
  await cluster.stop('c');
  const dead = {
    time: paged.versionOn('c') + 1,
    node: 2,
    tombstone: true,
    expiryMs: 0,
    value: new Uint8Array(0),
  };
  cluster.putStored('c', 'h', encodeRecord(dead, KEY.hashLo));
  cluster.isolate('c');
  await cluster.restart('c');
  await paged.swept(['c']);
  t.equal(paged.storedPages('c'), 0);
  t.equal(await paged.run('a', 'HSET h new 1'), ':1');
  cluster.heal();
  await paged.converged();
  t.equal(await paged.run('c', 'HLEN h'), ':201');
});

t.test('a full cluster refuses to grow a tree, but shrinks it', async (t) => {
  const paged = await PagedCluster.withFields(200);
  const { cluster } = paged;
  for (const resource of ['memory', 'disk'] as const) {
    for (const { memory, node } of cluster.names.map((name) => cluster.machine(name))) {
      if (resource === 'memory') memory.heapBytes = memory.heapLimitBytes;
      else node!.space!.report('disk', 'exhausted');
    }
    await cluster.eventually(() =>
      cluster.names.every((name) => cluster.machine(name).node!.space!.shortage === resource),
    );
    await cluster.run(1000);
    t.matchStrict(await paged.run('a', 'HSET h new 1'), new RegExp(`out of ${resource}`));
    t.equal(await paged.run('a', `HDEL h f${resource.length}`), ':1');
    await paged.converged(cluster.names, 100);
  }
});

t.test('a full replica stores no pages of a growing tree until it has room', async (t) => {
  const paged = await PagedCluster.withFields(100);
  const { cluster } = paged;
  const space = cluster.machine('c').node!.space!;
  const written = paged.storedPages('c');
  space.report('disk', 'short');
  await cluster.run(1000);
  t.equal(await paged.fill('a', 200, 'second'), ':100');
  await cluster.run(12_000);
  t.hasStrict(await cluster.status('c'), { storage: { pages: { written } } });
  space.report('disk', 'enough');
  await paged.converged();
});
