/** The deletion of chosen victims, on three nodes. */
import t from 'tap';
import { EXPIRED_BIT } from '../../../src/version/version.js';
import { formCluster, subscriber } from '../../gateway/redis/pubsub-rig.js';
import { count, keysOf } from '../../simulation/scenario.js';
import { Cluster } from '../../support/cluster.js';
import { chooseVictims } from '../../support/evictor.js';
import { RespClient } from '../../support/resp-client.js';
import { takeEvents } from '../events/rig.js';

const GRACE_MS = 15_000;
const KEYS = keysOf(12);
const cluster = await formCluster({ options: { tombstoneGraceMs: GRACE_MS } });
const redis = await RespClient.connect(cluster, 'a');

const forAll = (command: string, rest = '') => redis.lines(...KEYS.map((key) => `${command} ${key}${rest}`));
const stored = (nodes = cluster.names) => count(KEYS.flatMap((key) => cluster.storedValues(key, nodes)));
const evict = async (node: string, keys = KEYS) =>
  count(await cluster.until(chooseVictims(cluster, node, keys)()));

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

t.test('at feature level 8, an eviction is an atomic delete', async (t) => {
  const old = await Cluster.joined({ nodes: ['a', 'b'], options: { featureLevelMax: 8 } });
  await old.settled();
  await old.until(old.client('a').set('k', 'v'));
  t.strictSame(await old.until(chooseVictims(old, 'a', ['k'])()), ['evicted']);
  t.equal(old.stored('a', 'k')!.version.node & EXPIRED_BIT, 0);
});
