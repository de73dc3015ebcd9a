/** The server side of continuous backups, on a virtual cluster. The simulator checks their moments under random faults. */

import t from 'tap';
import { ChangeNotes } from '../../../src/features/backup/notes/change-notes.ts';
import { NotedView } from '../../../src/features/backup/notes/noted-view.ts';
import { BackupViews } from '../../../src/features/backup/views/views.ts';
import { CallerAccess } from '../../../src/service/access/caller-access.ts';
import { KeySnapshot } from '../../../src/storage/records/key-snapshot.ts';
import { CORRUPT } from '../../../src/storage/records/record-store.ts';
import { connected } from '../../client/on-cluster.ts';
import type { ClusterOptions } from '../../support/cluster.ts';
import { Follower } from '../../support/follower.ts';
import { backupsOf, clusterWith, writeAll } from './backup-rig.ts';

const CONTENT = new Map(Array.from({ length: 200 }, (_, i) => [`key-${i}`, `${i}`]));

async function followed(options?: ClusterOptions) {
  const cluster = await clusterWith(CONTENT, options);
  const kv = await connected(cluster);
  const follower = new Follower(kv);
  await cluster.until(follower.takeFull());
  const expected = new Map(CONTENT);
  /** Undefined deletes. */
  const write = async (changes: Record<string, string | undefined>) => {
    for (const [key, value] of Object.entries(changes)) {
      await cluster.until<unknown>(value === undefined ? kv.delete(key) : kv.set(key, value));
      if (value === undefined) expected.delete(key);
      else expected.set(key, value);
    }
    await cluster.run(50);
  };
  const next = (how?: Parameters<Follower['next']>[0]) => cluster.until(follower.next(how));
  return { cluster, kv, follower, expected, write, next };
}

t.test('an increment has only the changed keys, also a delete whose tombstone is gone', async (t) => {
  const { cluster, follower, expected, write, next } = await followed({
    options: { tombstoneGraceMs: 1000 },
  });
  await write({
    'key-1': 'changed',
    'key-2': undefined,
    new: 'x'.repeat(700_000),
    other: 'y'.repeat(700_000),
  });
  await cluster.eventually(() => cluster.names.every((name) => cluster.stored(name, 'key-2') === undefined));
  t.equal(await next({ isDue: false }), 'waiting');
  t.equal(await next(), 'begun');
  t.strictSame(follower.changed.sort(), ['key-1', 'key-2', 'new', 'other']);
  t.strictSame(follower.state, expected);

  const holds = t.capture(BackupViews.prototype, 'onHold', BackupViews.prototype.onHold);
  await cluster.run(5000);
  const beforeMs = cluster.clock.wallMs();
  t.equal(await next(), 'unchanged');
  t.equal(holds().length, 0, 'an idle cluster is not paused');
  await cluster.restart('b');
  const [a, b] = (await backupsOf(cluster)).map(({ lastMomentAtMs }) => lastMomentAtMs!);
  t.ok(a! >= Math.floor(beforeMs), 'its last moment advances');
  t.ok(b! > beforeMs - 60_000, 'and about that time survives a restart');
});

t.test('of views with equal hashes, one is read, and the others only for a corrupt record', async (t) => {
  const { follower, expected, write, next } = await followed();
  await write({ 'key-1': 'changed' });
  const reads = t.capture(NotedView.prototype, 'read', NotedView.prototype.read);
  await next();
  t.equal(reads().length, 2, 'its header, and then its value');

  await write({ 'key-1': 'again' });
  // The record is cached, so damage on the disk would go unnoticed.
  const { read } = KeySnapshot.prototype;
  let damaged: KeySnapshot | undefined;
  t.capture(KeySnapshot.prototype, 'read', function (this: KeySnapshot, ...args: Parameters<typeof read>) {
    damaged ??= this;
    return this === damaged ? CORRUPT : read.apply(this, args);
  });
  await next();
  t.strictSame(follower.state, expected);
  t.equal(reads().length, 4, 'three headers, and then its value');
});

t.test('writes after the cut belong to the next increment, and a dropped one is repeated', async (t) => {
  const { cluster, kv, follower, write, next } = await followed();
  await write({ 'key-1': 'before', 'key-2': 'before' });
  follower.afterCut = () =>
    Promise.all([kv.set('key-1', 'after'), kv.delete('key-2'), kv.set('late', 'after')]);
  await next();
  t.strictSame(
    ['key-1', 'key-2', 'late'].map((key) => follower.state.get(key)),
    ['before', 'before', undefined],
  );
  follower.afterCut = async () => {};
  await cluster.run(50);
  for (let i = 0; i < 6; i++) await next({ saves: false });
  await next();
  t.strictSame(
    ['key-1', 'key-2', 'late'].map((key) => follower.state.get(key)),
    ['after', undefined, 'after'],
  );
});

t.test(
  'a rolling restart and a rebalance need no full backup, but a restart of all nodes does',
  async (t) => {
    const { cluster, follower, expected, write, next } = await followed();
    const listings = t.capture(NotedView.prototype, 'keys', NotedView.prototype.keys);
    for (const name of cluster.names) {
      await cluster.stop(name);
      await write({ [`while ${name}`]: 'v', [`key-${expected.size % 100}`]: undefined });
      await cluster.until(cluster.start(name));
      await cluster.linked();
      t.equal(await next({ isDue: false }), 'begun', 'it does not wait for the interval');
      t.strictSame(follower.state, expected, name);
      await cluster.run(3000);
      await next({ isDue: false });
    }
    t.equal(listings().flatMap(({ args }) => args[0].whole).length, 0, 'no slot was compared');
    for (const name of ['d', 'e']) {
      cluster.add(name);
      await cluster.until(cluster.start(name));
      await write({ [`before ${name}`]: 'v' });
      await cluster.settled();
      await write({ [`key-${100 + (expected.size % 100)}`]: undefined, [`after ${name}`]: 'v' });
      t.equal(await next(), 'begun');
      t.strictSame(follower.state, expected, name);
    }
    for (const name of cluster.names) await cluster.restart(name);
    await cluster.linked();
    await cluster.run(3000);
    t.equal(await next(), 'gap');
  },
);

t.test('if only one view is in step, the keys of another are compared with it', async (t) => {
  const { cluster, follower, expected, write, next } = await followed();
  cluster.isolate('c');
  await cluster.run(5000);
  // Only a and b have these, and both forget their notes.
  await write({ 'key-1': 'changed', 'key-2': undefined, new: 'v' });
  await cluster.restart('a');
  await cluster.stop('b');
  const listings = t.capture(NotedView.prototype, 'keys', NotedView.prototype.keys);
  cluster.heal();
  await cluster.eventually(async () => (await next().catch(() => 'failed')) === 'begun');
  t.strictSame(follower.state, expected);
  t.ok(listings().flatMap(({ args }) => args[0].whole).length <= 6, 'only in the slots whose hashes differ');
});

t.test('a follower with an older moment, or whose notes have overflowed, has a gap', async (t) => {
  const { cluster, follower, write, next } = await followed();
  const older = follower.moment;
  await write({ a: '1' });
  await next();
  const latest = follower.moment;
  follower.moment = older;
  t.equal(await next(), 'gap');
  follower.moment = latest;
  t.equal(await next(), 'unchanged');
  t.intercept(ChangeNotes.prototype, 'bytes', { get: () => Infinity });
  await writeAll(cluster, new Map([['b', '2']]));
  t.equal(await next(), 'gap');
});

t.test('of a large collection, an increment needs only the changed pages', async (t) => {
  const { cluster, kv, follower, next } = await followed();
  const fields = Array.from({ length: 3000 }, (_, i) => [`field-${i}`, 'v'.repeat(100)]).flat();
  await cluster.until(kv.command('HSET', 'large', ...fields));
  await cluster.until(kv.command('HSET', 'small', 'b', '1', 'a', '2'));
  await cluster.run(50);
  await next();
  t.strictSame(follower.changed.sort(), ['large', 'small']);
  t.ok(follower.fetchedPages > 100);
  await cluster.until(kv.command('HSET', 'large', 'field-7', 'changed'));
  await cluster.run(50);
  follower.afterCut = () => kv.delete('large');
  await next();
  t.ok(follower.fetchedPages >= 1 && follower.fetchedPages <= 3, `${follower.fetchedPages} pages`);
});

t.test('the notes of a member that no longer owns keys do not keep an idle cluster pausing', async (t) => {
  const { cluster, write, next } = await followed({ nodes: ['a', 'b', 'c', 'd'] });
  await write(Object.fromEntries([...CONTENT.keys()].slice(0, 10).map((key) => [key, 'changed'])));
  await cluster.change('a', 'weight', { name: 'd', weight: 0 });
  await cluster.settled();
  t.equal(await next(), 'begun');
  t.equal(await next(), 'unchanged');
});

t.test('the audit log has the first increment of a connection', async (t) => {
  const { next } = await followed();
  const audits = t.capture(CallerAccess.prototype, 'audit');
  for (let i = 0; i < 20; i++) await next();
  const entries = audits().map(({ args }) => args);
  t.strictSame(entries[0], ['quoral|backup', { continuous: true }]);
  t.ok(entries.length <= 3, 'at most one for each node');
});
