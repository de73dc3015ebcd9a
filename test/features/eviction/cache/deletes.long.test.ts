/** The deletion of chosen victims, on three nodes. */
import t from 'tap';
import { definite } from '../../../../src/base/errors.ts';
import { Notifier } from '../../../../src/features/notify/changes/notifier.ts';
import { pause } from '../../../../src/ports/pause.ts';
import { formCluster, subscriber } from '../../../gateway/redis/pubsub-rig.ts';
import { patch } from '../../../simulation/planted/planted-bug.ts';
import { count, keysOf } from '../../../simulation/scenario.ts';
import { BackupClient } from '../../../support/backup-client.ts';
import { chooseVictims } from '../../../support/evictor.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { sessionAt, WatchRecorder } from '../../../support/watch-recorder.ts';
import { takeEvents } from '../../notify/events/rig.ts';
import { exchange, invalidation, tracking } from '../../notify/tracking/rig.ts';

const GRACE_MS = 5000;
const KEYS = keysOf(12);
const cluster = await formCluster({
  options: { tombstoneGraceMs: GRACE_MS, excuseAfterMs: 5000, excuseAboveBytes: 0 },
});
const redis = await RespClient.connect(cluster, 'a');

const forAll = (command: string, rest = '') => redis.lines(...KEYS.map((key) => `${command} ${key}${rest}`));
const stored = (nodes = cluster.names) => count(KEYS.flatMap((key) => cluster.storedValues(key, nodes)));
const evict = async (node: string, keys = KEYS) =>
  count(await cluster.until(chooseVictims(cluster, node, keys)()));

const collected = (keys: string[], nodes = cluster.names) =>
  cluster.eventually(() => keys.every((key) => cluster.storedValues(key, nodes).join('') === ''));

/** Lets the key grow old and evicts it. Notifications arrive only after the collection of its tombstone. */
async function evictUnheard(key: string): Promise<void> {
  const { onPoll } = Notifier.prototype;
  const restore = patch(Notifier.prototype, {
    async onPoll(...args) {
      const reply = await onPoll.apply(this, args);
      while (cluster.storedValues(key).includes('-')) await pause(cluster.clock, 50);
      return reply;
    },
  });
  await cluster.run(1.5 * GRACE_MS);
  await evict('a', [key]);
  await collected([key]);
  await cluster.run(200);
  restore();
}

t.test('an old value’s tombstone does not wait for the grace period', async (t) => {
  await forAll('SET', ' v');
  await cluster.run(1.5 * GRACE_MS);
  t.strictSame(await evict('a'), { evicted: 12 });
  await cluster.run(3000);
  t.strictSame(stored(), { '': 36 });
});

for (const [command, rest] of [['PERSIST'], ['EXPIRE', ' 2000'], ['SET', ' v']])
  t.test(`a victim survives after ${command}`, async (t) => {
    await forAll('SET', ' v EX 1000');
    const run = chooseVictims(cluster, 'a', KEYS);
    await forAll(command!, rest);
    t.strictSame(count(await cluster.until(run())), { spared: 12 });
    t.strictSame(stored(), { v: 36 });
  });

for (const ttl of ['', ' EX 1000', ' PX 1500'])
  t.test(`three nodes evict the keys of SET${ttl} at once: each counts once, and none expires`, async (t) => {
    await redis.lines('CONFIG SET notify-keyspace-events Ex');
    const listener = await subscriber(cluster, 'a', 'PSUBSCRIBE __keyevent@*');
    await forAll('SET', ` v${ttl}`);
    const runs = cluster.names.map((node) => chooseVictims(cluster, node, KEYS));
    const outcomes = await cluster.until(Promise.all(runs.map((run) => run())));
    t.strictSame(count(outcomes.flat()), { evicted: 12, spared: 24 });
    await cluster.run(100);
    t.strictSame(takeEvents(listener), []);
  });

t.test(
  'a replica that missed evictions catches up on its victims, and does not count them again',
  async (t) => {
    await forAll('SET', ' v');
    await cluster.stop('c');
    await cluster.run(100);
    t.strictSame(await evict('a'), { evicted: 12 });
    await cluster.until(cluster.start('c'));
    await cluster.linked();
    t.strictSame(stored(['c']), { v: 12 });
    t.strictSame(await evict('c'), { spared: 12 });
    await evict('c', []);
    t.strictSame(stored(), { '-': 36 });
  },
);

t.test('clients notice an eviction whose tombstone they never see', async (t) => {
  await redis.lines('SET seen v', 'WATCH seen');
  const watches = ['seen', 'see*'].map((target) => new WatchRecorder(sessionAt(cluster, 'b'), target));
  const caches = [await tracking(cluster), await tracking(cluster, 'BCAST PREFIX seen')];
  for (const cache of caches) await exchange(cluster, cache, 'GET seen');
  for (const watch of watches) watch.take();
  const backup = await new BackupClient(cluster, 'a').begin();
  await evictUnheard('seen');
  for (const watch of watches) t.strictSame(watch.take(), ['seen absent']);
  for (const { replies } of caches) t.strictSame([...new Set(replies)], [invalidation('seen')]);
  t.equal((await redis.lines('MULTI', 'SET seen w', 'EXEC'))[2], '*-1');
  t.ok((await backup.read()).has('seen'), 'an earlier backup keeps the key');
  await backup.call({ op: 'end' });
  for (const { watch } of watches) watch.close();
  for (const cache of caches) cache.close();
});

t.test('a broadcast reports the second eviction of a key that was written during a gap', async (t) => {
  const cache = await tracking(cluster, 'BCAST PREFIX twice');
  await redis.lines('SET twice v');
  await evictUnheard('twice');
  const restore = patch(Notifier.prototype, { onPoll: () => Promise.reject(definite('BUSY', 'a gap')) });
  await cluster.run(1000);
  await redis.lines('SET twice w');
  await cluster.run(1000);
  restore();
  await cluster.run(2000);
  await exchange(cluster, cache, 'GET twice');
  await evictUnheard('twice');
  t.strictSame([...new Set(cache.replies)], [invalidation('twice')]);
  cache.close();
});

t.test('a transaction that releases a victim unchanged does not undo its eviction', async (t) => {
  const endings = new Set<string>();
  for (const near of ['b', 'c']) cluster.network.setDelay('a', near, [10, 10]);
  for (let lagMs = 0; lagMs < 120; lagMs += 8) {
    const key = `locked${lagMs}`;
    await redis.lines(`SET ${key} v`, 'MULTI', `STRLEN ${key}`, 'INCR other');
    const run = chooseVictims(cluster, 'b', [key]);
    const evicting = pause(cluster.clock, lagMs).then(run);
    await redis.lines('EXEC');
    const [outcome] = await cluster.until(evicting);
    endings.add(`${outcome === 'evicted' ? 'evicted' : 'not counted'} ${await redis.run('EXISTS', key)}`);
  }
  for (const near of ['b', 'c']) cluster.network.setDelay('a', near, undefined);
  t.strictSame([...endings].sort(), ['evicted :0', 'not counted :1']);
});

t.test('an excused member does not bring back the keys that were evicted without it', async (t) => {
  await forAll('SET', ' v');
  await cluster.run(1.5 * GRACE_MS);
  await cluster.stop('c');
  await cluster.run(100);
  t.strictSame(await evict('a'), { evicted: 12 });
  await collected(KEYS, ['a', 'b']);
  await cluster.until(cluster.start('c'));
  await cluster.eventually(() => cluster.log.some((line) => line.includes('this node has resynced')));
  t.strictSame(stored(), { '': 36 });
});
