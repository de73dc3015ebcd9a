/** Scans and watches of a prefix need no more replicas from the ordered keys than they do by slot. */

import t from 'tap';
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { ClusterReads } from '../../../src/features/listing/cluster-reads.ts';
import { FAILING_MS_MAX } from '../../../src/features/notify/watch/limits.ts';
import { Cluster } from '../../support/cluster.ts';
import { listingOf } from '../../support/sessions.ts';
import { sessionAt, WatchRecorder } from '../../support/watch-recorder.ts';
import { listerOn } from './ranges/rig.ts';

const KEYS = ['p:0', 'p:1', 'p:2'];

async function scan(cluster: Cluster, r: number) {
  const request = { cursor: undefined, prefix: latin1Bytes('p:'), limit: 10, values: true, r };
  const page = await cluster.until(
    listingOf(sessionAt(cluster, 'a')).scan({ ...request, takesUnreadable: true }),
  );
  return {
    keys: page.entries.map(({ key }) => latin1(key)).sort(),
    unreadable: page.unreadable.map((key) => latin1(key)),
  };
}

for (const [readQuorum, writeQuorum] of [
  [3, 1],
  [3, 2],
  [1, 3],
] as const)
  t.test(`watches need only a majority with R = ${readQuorum} and W = ${writeQuorum}`, async (t) => {
    const cluster = await Cluster.formed({ options: { readQuorum, writeQuorum } });
    const { write, keys } = listerOn(cluster);
    const watch = (pattern: string) => new WatchRecorder(sessionAt(cluster, 'a'), pattern);
    await write(KEYS);
    const early = watch('p:*');
    await cluster.eventually(() => early.isSynced);
    const scans = t.capture(ClusterReads.prototype, 'scanVersions', ClusterReads.prototype.scanVersions);
    cluster.crash('c');
    const late = watch('q:*');
    await cluster.run(FAILING_MS_MAX + 3000);
    t.strictSame(
      [early.error?.code, early.view.size, late.isSynced, scans().length],
      [undefined, 3, true, 0],
    );
    for (const r of [1, 2]) t.strictSame((await scan(cluster, r)).keys, KEYS);
    if (readQuorum === 3) {
      await t.rejects(scan(cluster, 0), { code: 'QUORUM_UNAVAILABLE' });
      await t.rejects(keys(), { code: 'QUORUM_UNAVAILABLE' });
    }
    cluster.crash('b');
    const alone = watch('r:*');
    await cluster.eventually(() => alone.isSynced || alone.error !== undefined);
    t.strictSame([alone.isSynced, alone.error?.code], [false, 'QUORUM_UNAVAILABLE']);
  });

t.test('a watch with R = 3 finds the writes that only one replica has', async (t) => {
  const cluster = await Cluster.formed({
    nodes: ['a', 'b', 'c', 'w'],
    options: { readQuorum: 3, writeQuorum: 1 },
    optionsOf: (name) => ({ weight: name === 'w' ? 0 : 1 }),
  });
  for (const [x, y] of ['ab', 'ac', 'bc']) cluster.cut(x!, y!);
  for (const name of 'abc') await cluster.until(cluster.client(name).set(`p:${name}`, 'v'));
  const recorder = new WatchRecorder(sessionAt(cluster, 'w'), 'p:*');
  await cluster.eventually(() => recorder.isSynced);
  t.equal(recorder.view.size, 3);
});

t.test('a scan with R = 1 returns the last intact copy of a key', async (t) => {
  const cluster = await Cluster.formed();
  await listerOn(cluster).write(KEYS);
  await cluster.run(3000);
  for (const name of cluster.names) await cluster.stop(name);
  for (const name of 'ab') cluster.disk(name).corrupt(cluster.engineKey('p:0'), 18);
  await cluster.until(Promise.all(cluster.names.map((name) => cluster.start(name))));
  await cluster.linked();
  t.strictSame(await scan(cluster, 1), { keys: KEYS, unreadable: [] });
  t.strictSame(await scan(cluster, 0), { keys: KEYS.slice(1), unreadable: ['p:0'] });
});
