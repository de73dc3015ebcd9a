/** Backups of nodes that are short of disk or memory. */
import t, { type Test } from 'tap';
import { RETAINED_BYTES_MAX } from '../../../src/features/backup/views/limits.ts';
import { type Resource, Space, type SpaceLevel } from '../../../src/storage/space/space.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { BackupClient } from '../../support/backup-client.ts';
import type { Cluster } from '../../support/cluster.ts';
import { backupsOf, clusterWith, LARGE, SMALL, viewsOf, writeAll } from './backup-rig.ts';

/** Stands in for the monitors of disk and memory. */
function spaceSetter(t: Test, cluster: Cluster) {
  const { report } = Space.prototype;
  t.teardown(patch(Space.prototype, { report() {} }));
  return (resource: Resource, level: SpaceLevel, names = cluster.names) => {
    for (const name of names) report.call(cluster.machine(name).node!.space!, resource, level);
    return cluster.run(1000);
  };
}

for (const resource of ['disk', 'memory'] as const)
  t.test(`a cluster that is out of ${resource} is backed up, and deletes meanwhile`, async (t) => {
    const cluster = await clusterWith(SMALL);
    const earlier = await new BackupClient(cluster, 'a').begin();
    await spaceSetter(t, cluster)(resource, 'exhausted');
    const later = await new BackupClient(cluster, 'a').begin();
    await writeAll(cluster, new Map([['k', undefined]]));
    await cluster.run(1000);
    t.strictSame([await earlier.read(), await later.read()], [SMALL, SMALL]);
    await later.call({ op: 'end', isComplete: true });
    t.equal((await backupsOf(cluster))[0]!.lastTakenAtMs, later.begun.takenAtMs);
  });

t.test('a node releases a view that retains the disk space that it needs', async (t) => {
  const cluster = await clusterWith(LARGE);
  const setSpace = spaceSetter(t, cluster);
  await setSpace('disk', 'short', ['c']);
  await new BackupClient(cluster, 'a').begin();
  await writeAll(cluster, LARGE);
  // An idle store merges its files.
  await cluster.run(15_000);
  await setSpace('memory', 'exhausted', ['a']);
  await setSpace('disk', 'short', ['b']);
  t.strictSame(await viewsOf(cluster), [1, 0, 1], 'only b has run short of disk since the cut');
  await setSpace('disk', 'exhausted', ['c']);
  t.strictSame(await viewsOf(cluster), [1, 0, 0]);
});

t.test('a node releases a view that retains the memory that it needs', async (t) => {
  const cluster = await clusterWith(SMALL);
  t.intercept(RETAINED_BYTES_MAX as Record<Resource, number>, 'memory', { value: 1000 });
  await spaceSetter(t, cluster)('memory', 'exhausted', ['c']);
  const backup = await new BackupClient(cluster, 'c').begin();
  await cluster.run(1000);
  t.strictSame(await viewsOf(cluster), [1, 1, 1]);
  // The full node refuses these keys, but stores their tombstones.
  await writeAll(cluster, LARGE);
  await writeAll(cluster, new Map([...LARGE.keys()].map((key) => [key, undefined])));
  await cluster.run(1000);
  t.strictSame(await viewsOf(cluster), [1, 1, 0]);
  t.strictSame(await backup.read(), SMALL);
});

t.test(
  'a node whose store is in memory releases a view whose files retain the memory that it needs',
  async (t) => {
    const cluster = await clusterWith(LARGE, {
      optionsOf: (name) => (name === 'a' ? { storage: 'memory' } : {}),
    });
    t.intercept(RETAINED_BYTES_MAX as Record<Resource, number>, 'memory', { value: RETAINED_BYTES_MAX.disk });
    const setSpace = spaceSetter(t, cluster);
    await new BackupClient(cluster, 'b').begin();
    await writeAll(cluster, LARGE);
    await cluster.run(15_000);
    await setSpace('memory', 'short');
    t.strictSame(await viewsOf(cluster), [0, 1, 1]);
  },
);
