/** Copies of a tree that is being rewritten meanwhile. */
import { mock } from 'node:test';
import t from 'tap';
import { pause } from '../../../src/ports/pause.ts';
import { CopyRate } from '../../../src/replication/moving/copy-rate.ts';
import { PageFetcher } from '../../../src/replication/pages/fetcher.ts';
import { PagedCluster } from './paged-cluster.ts';

t.test('a lagging replica of a hot key catches up, and then follows every write', async (t) => {
  const paged = await PagedCluster.withFields(100, {
    hasLargeFiles: true,
    options: { hintsMax: 0, cacheBytes: 1 << 22 },
  });
  const { cluster } = paged;
  await cluster.stop('c');
  await paged.fill('a', 1000, 'second');
  cluster.disk('c').syncMs = 10;
  await cluster.restart('c');
  const stop = await paged.keepWriting('a', 1000, 4);
  const lagging = paged.versionOn('c');
  await cluster.eventually(() => paged.versionOn('c') > lagging, 2000);
  for (let i = 0; i < 10; i++) {
    const newest = paged.versionOn('a');
    await cluster.run(30);
    t.ok(paged.versionOn('c') >= newest && paged.isComplete('c'));
  }
  t.strictSame(await stop(), []);
  await paged.swept();
});

t.test('the sources keep a replaced tree for as long as a slow replica copies it', async (t) => {
  const paged = await PagedCluster.withFields(100);
  const { cluster } = paged;
  await cluster.stop('c');
  await paged.fill('a', 1500, 'second');
  const [copied, before] = [paged.versionOn('a'), paged.storedPages('c')];
  await paged.swept(['a']);
  let fetchMs = 8000;
  const { fetchBatch } = PageFetcher.prototype;
  t.capture(
    PageFetcher.prototype,
    'fetchBatch',
    async function (this: PageFetcher, ...args: Parameters<typeof fetchBatch>) {
      await pause(cluster.clock, fetchMs);
      return fetchBatch.apply(this, args);
    },
  );
  await cluster.restart('c');
  await cluster.eventually(() => paged.storedPages('c') > before);
  await paged.fill('a', 500, 'third');
  await cluster.run(100);
  const stored = paged.storedPages('a');
  await cluster.run(25_000);
  t.ok(paged.versionOn('c') < copied, 'the copy outlasts one pin');
  t.ok(paged.storedPages('a') === stored, 'nothing is freed');
  fetchMs = 0;
  await paged.converged();
  await paged.swept();
});

t.test('a tree moves to a new node under writes', async (t) => {
  const paged = await PagedCluster.withFields(600, { options: { cacheBytes: 1 << 22 } });
  const { cluster } = paged;
  const stop = await paged.keepWriting('a', 600, 50);
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.linked();
  await cluster.settled();
  t.equal(await cluster.change('a', 'leave', { name: 'c' }), 'done');
  await cluster.eventually(() => cluster.isRemoved('c'));
  t.strictSame(await stop(), []);
  await paged.converged(['a', 'b', 'd']);
  const fields = await paged.run('a', 'HGETALL h');
  cluster.crash('a');
  t.equal(await paged.run('d', 'HGETALL h'), fields);
  await paged.swept(['b', 'c', 'd']);
});

t.test('the pages of a move count as its copied bytes', async (t) => {
  const paged = await PagedCluster.withFields(1500, { nodes: ['a', 'b'] });
  const { cluster } = paged;
  const treeBytes = paged.treeOn('a').refs.reduce((sum, { length }) => sum + length, 0);
  cluster.add('c');
  const pay = mock.method(CopyRate.prototype, 'pay');
  t.teardown(() => pay.mock.restore());
  await cluster.until(cluster.start('c'));
  await cluster.settled();
  t.ok(pay.mock.calls.some(({ arguments: [, bytes] }) => bytes >= treeBytes));
});
