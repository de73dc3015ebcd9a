/** The server side of backups, on a virtual cluster. The simulator checks the cut itself under faults. */
import t, { type Test } from 'tap';
import {
  CLIENT_LEASE_MS,
  HOLD_MS_MAX,
  RETAINED_BYTES_MAX,
  VIEW_LEASE_MS,
} from '../../src/replication/backup/limits.js';
import { BACKUP_HOLD } from '../../src/replication/backup/rpcs.js';
import { BackupViews } from '../../src/replication/backup/views.js';
import { Backups } from '../../src/service/cluster/backups.js';
import { type Resource, Space, type SpaceLevel } from '../../src/storage/space.js';
import { patch } from '../simulation/planted/planted-bug.js';
import { BackupClient } from '../support/backup-client.js';
import { Cluster, type ClusterOptions } from '../support/cluster.js';
import { brief } from '../support/frame-client.js';

/** About three pages. */
const LARGE = new Map(Array.from({ length: 120 }, (_, i) => [`key-${i}`, `${i}`.padEnd(20_000, '.')]));
const SMALL = new Map([['k', 'v']]);

async function writeAll(cluster: Cluster, content: ReadonlyMap<string, string | undefined>): Promise<void> {
  const client = cluster.client('a');
  const writes = [...content].map(([key, value]) =>
    value === undefined ? client.delete(key) : client.set(key, value),
  );
  const failed = (await cluster.until(Promise.all(writes))).find(({ kind }) => kind !== 'done');
  if (failed !== undefined) throw new Error(brief(failed));
  await cluster.run(50);
}

async function clusterWith(
  content: ReadonlyMap<string, string>,
  options: ClusterOptions = {},
): Promise<Cluster> {
  const cluster = await Cluster.formed(options);
  await writeAll(cluster, content);
  return cluster;
}

const isSame = (x: ReadonlyMap<string, string>, y: ReadonlyMap<string, string>) =>
  x.size === y.size && [...x].every(([key, value]) => y.get(key) === value);

async function backupsOf(cluster: Cluster, names = cluster.names) {
  const all: { running: number; lastTakenAtMs: number | null }[] = [];
  for (const name of names) all.push((await cluster.status(name)).backups as (typeof all)[number]);
  return all;
}
const viewsOf = async (cluster: Cluster, names = cluster.names) =>
  (await backupsOf(cluster, names)).map(({ running }) => running);

for (const storage of ['level', 'log'] as const)
  t.test(`${storage}: later writes, tombstone GC, a join and a crash do not change a backup`, async (t) => {
    const cluster = await clusterWith(LARGE, { storage, options: { tombstoneGraceMs: 1000 } });
    const backup = await new BackupClient(cluster, 'a').begin();
    await backup.read(1);
    t.ok(backup.content.size < LARGE.size);
    await writeAll(
      cluster,
      new Map([...LARGE.keys(), 'new'].map((key, i) => [key, i % 2 ? undefined : 'changed'])),
    );
    cluster.add('d');
    await cluster.until(cluster.start('d'));
    await cluster.settled();
    await cluster.run(6000);
    await backup.read(1);
    await cluster.restart('b');
    await cluster.linked();
    t.ok(isSame(await backup.read(), LARGE));
  });

t.test('a backup fails once a slot has lost its majority of views', async (t) => {
  const cluster = await clusterWith(SMALL);
  cluster.crash('c');
  const backup = await new BackupClient(cluster, 'a').begin();
  await cluster.restart('b');
  await cluster.restart('c');
  await cluster.linked();
  await t.rejects(backup.read(), /QUORUM_UNAVAILABLE.*b: this node has no view/);
});

t.test('a corrupt record is read from the spare view, and fails the backup if there is none', async (t) => {
  const cluster = await clusterWith(SMALL);
  const record = Uint8Array.from(cluster.storedBytes('a', 'k')!);
  record[record.length - 1]! ^= 1;
  cluster.putStored('a', 'k', record);
  const backups = [
    await new BackupClient(cluster, 'a').begin(),
    await new BackupClient(cluster, 'a').begin(),
  ];
  t.strictSame(await backups[0]!.read(), SMALL);
  cluster.crash('c');
  await t.rejects(backups[1]!.read(), /QUORUM_UNAVAILABLE.*corrupt/);
});

t.test('an initiator whose clock is ahead keeps a key that has not expired', async (t) => {
  const cluster = await Cluster.formed();
  await cluster.until(cluster.client('a').set('k', 'v', { ttlMs: 60_000 }));
  cluster.skew('b', 3_600_000);
  const backup = await new BackupClient(cluster, 'b').begin();
  t.strictSame(await backup.read(), SMALL);
  t.ok((backup.begun.versionTime as number) >= cluster.stored('a', 'k')!.version.time);
});

t.test('only the latest page can be repeated, and a malformed step is refused', async (t) => {
  const cluster = await clusterWith(LARGE);
  const backup = await new BackupClient(cluster, 'a').begin();
  await backup.read(1);
  const page = { op: 'page', cursor: backup.cursor };
  const [first, again] = [await backup.call(page), await backup.call(page)];
  t.equal(Buffer.compare(first.records as Uint8Array, again.records as Uint8Array), 0);
  for (const step of [
    { op: 'page' },
    { op: 'page', cursor: Uint8Array.of(255, 255) },
    { op: 'keep', backup: 7 },
    {},
  ])
    await t.rejects(backup.call(step), /BAD_REQUEST/);
  t.ok(isSame(await backup.read(), LARGE));
});

t.test('only a completed backup sets the time of the last one, which survives a restart', async (t) => {
  const cluster = await clusterWith(SMALL);
  await (await new BackupClient(cluster, 'a').begin()).call({ op: 'end' });
  t.strictSame(await backupsOf(cluster), Array(3).fill({ running: 0, lastTakenAtMs: null }));
  const backup = await new BackupClient(cluster, 'a').begin();
  await t.rejects(backup.call({ op: 'end', isComplete: true }), /not complete/);
  await backup.read();
  await backup.call({ op: 'end', isComplete: true });
  await cluster.restart('b');
  t.strictSame(
    await backupsOf(cluster),
    Array(3).fill({ running: 0, lastTakenAtMs: backup.begun.takenAtMs }),
  );
});

t.test('views last while the client keeps them, and end when it or the initiator disappears', async (t) => {
  const cluster = await clusterWith(SMALL);
  const [kept] = [await new BackupClient(cluster, 'a').begin(), await new BackupClient(cluster, 'a').begin()];
  await cluster.run(CLIENT_LEASE_MS - 5000);
  await kept.call({ op: 'keep' });
  await cluster.run(10_000);
  t.strictSame(await viewsOf(cluster), [1, 1, 1]);
  t.strictSame(await kept.read(), SMALL);
  cluster.crash('a');
  await cluster.run(VIEW_LEASE_MS + 1000);
  t.strictSame(await viewsOf(cluster, ['b', 'c']), [0, 0]);
});

/** Stands in for the monitors of disk and memory. */
function spaceSetter(t: Test, cluster: Cluster) {
  const { report } = Space.prototype;
  t.teardown(patch(Space.prototype, { report() {} }));
  return (resource: Resource, level: SpaceLevel, names = cluster.names) => {
    for (const name of names) report.call(cluster.machine(name).node!.space!, resource, level);
    return cluster.run(1000);
  };
}

for (const storage of ['level', 'log'] as const) {
  for (const resource of ['disk', 'memory'] as const)
    t.test(
      `${storage}: a cluster that is out of ${resource} is backed up, and deletes meanwhile`,
      async (t) => {
        const cluster = await clusterWith(SMALL, { storage });
        const earlier = await new BackupClient(cluster, 'a').begin();
        await spaceSetter(t, cluster)(resource, 'exhausted');
        const later = await new BackupClient(cluster, 'a').begin();
        await writeAll(cluster, new Map([['k', undefined]]));
        await cluster.run(1000);
        t.strictSame([await earlier.read(), await later.read()], [SMALL, SMALL]);
        await later.call({ op: 'end', isComplete: true });
        t.equal((await backupsOf(cluster))[0]!.lastTakenAtMs, later.begun.takenAtMs);
      },
    );

  t.test(`${storage}: a node releases a view that retains the disk space that it needs`, async (t) => {
    const cluster = await clusterWith(LARGE, { storage });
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
}

t.test('a node releases a view that retains the memory that it needs', async (t) => {
  const cluster = await clusterWith(SMALL, { storage: 'log' });
  t.intercept(RETAINED_BYTES_MAX as Record<Resource, number>, 'memory', { value: 1000 });
  await spaceSetter(t, cluster)('memory', 'exhausted', ['c']);
  const backup = await new BackupClient(cluster, 'c').begin();
  await cluster.run(1000);
  t.strictSame(await viewsOf(cluster), [1, 1, 1]);
  await writeAll(cluster, new Map([...LARGE.keys()].map((key) => [key, undefined])));
  await cluster.run(1000);
  t.strictSame(await viewsOf(cluster), [1, 1, 0]);
  t.strictSame(await backup.read(), SMALL);
});

t.test('a fifth concurrent backup is refused', async (t) => {
  const cluster = await clusterWith(SMALL);
  for (let i = 0; i < 4; i++) await new BackupClient(cluster, 'a').begin();
  await t.rejects(new BackupClient(cluster, 'b').begin(), /4 backups are already running/);
});

t.test('a hold ends by itself if the resume is late, and its view then does not count', async (t) => {
  const cluster = await clusterWith(SMALL);
  const { call } = Backups.prototype;
  const sleep = (ms: number) => new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve));
  t.teardown(
    patch(Backups.prototype, {
      async call(name, rpc, request, timeoutMs) {
        if (rpc.type !== BACKUP_HOLD.type) await sleep(HOLD_MS_MAX + 500);
        return call.bind(this)(name, rpc, request, timeoutMs);
      },
    }),
  );
  const write = sleep(100).then(() => cluster.client('b').set('k', 'w'));
  await t.rejects(new BackupClient(cluster, 'a').begin(), /its hold ended/);
  t.equal((await write).kind, 'done');
  t.strictSame(await viewsOf(cluster), [0, 0, 0]);
});

t.test('an attempt without a majority of live replicas pauses no writes', async (t) => {
  const cluster = await clusterWith(SMALL);
  const holds = t.capture(BackupViews.prototype, 'onHold', BackupViews.prototype.onHold);
  cluster.crash('b');
  cluster.crash('c');
  await cluster.run(100);
  await t.rejects(new BackupClient(cluster, 'a').begin(), /has 1 of 3 .*is down/);
  t.equal(holds().length, 0);
});
