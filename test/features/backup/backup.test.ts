/** The server side of backups, on a virtual cluster. The simulator checks the cut itself under faults. */
import t from 'tap';
import { Backups } from '../../../src/features/backup/take/backups.ts';
import { CLIENT_LEASE_MS, HOLD_MS_MAX, VIEW_LEASE_MS } from '../../../src/features/backup/views/limits.ts';
import { BACKUP_HOLD } from '../../../src/features/backup/views/rpcs.ts';
import { BackupViews } from '../../../src/features/backup/views/views.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { BackupClient } from '../../support/backup-client.ts';
import { Cluster } from '../../support/cluster.ts';
import { writeOnly } from '../../support/unfinished-writes.ts';
import { backupsOf, clusterWith, isSame, LARGE, SMALL, viewsOf, writeAll } from './backup-rig.ts';

t.test('later writes, tombstone GC, a join and a crash do not change a backup', async (t) => {
  const cluster = await clusterWith(LARGE, { options: { tombstoneGraceMs: 1000 } });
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

t.test('a backup passes a delete that has reached only one replica', async (t) => {
  const cluster = await clusterWith(new Map([...SMALL, ['deleted', 'v']]));
  await writeOnly(cluster, 'a', 'deleted', null);
  t.ok(isSame(await (await new BackupClient(cluster, 'a').begin()).read(), SMALL));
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
  t.strictSame(
    await backupsOf(cluster),
    Array(3).fill({ running: 0, lastTakenAtMs: null, lastMomentAtMs: null }),
  );
  const backup = await new BackupClient(cluster, 'a').begin();
  await t.rejects(backup.call({ op: 'end', isComplete: true }), /not complete/);
  await backup.read();
  await backup.call({ op: 'end', isComplete: true });
  await cluster.restart('b');
  t.strictSame(
    await backupsOf(cluster),
    Array(3).fill({ running: 0, lastTakenAtMs: backup.begun.takenAtMs, lastMomentAtMs: null }),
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
