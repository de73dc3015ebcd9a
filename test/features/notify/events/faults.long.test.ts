/** Keyspace notifications and their setting under contention, at volume, and under failures. */
import t from 'tap';
import { Tallies } from '../../../../src/features/notify/events/tallies.ts';
import { pipeline } from '../../../gateway/redis/pubsub-rig.ts';
import type { Cluster } from '../../../support/cluster.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { FIVE, keysOf, notifyingCluster, onKeys } from './rig.ts';

const KEYS = keysOf(60);
const ALL_EXPIRED = KEYS.map((key) => `expired ${key}`);
const connectAll = async (cluster: Cluster) => {
  const clients = [];
  for (const name of cluster.names) clients.push(await RespClient.connect(cluster, name));
  return clients;
};

t.test('contended and forwarded writes notify once each', async (t) => {
  const { cluster, eventsAfter } = await notifyingCluster('EA', { nodes: FIVE });
  const clients = await connectAll(cluster);
  const script = "redis.call('incr',KEYS[1])redis.call('incr',KEYS[2])";
  for (let round = 1; round <= 40; round++) {
    for (const client of clients) client.send(Buffer.from(`INCR n\r\nEVAL "${script}" 2 x y\r\n`));
    await cluster.eventually(() => clients.every(({ replies }) => replies.length === 2 * round));
  }
  const events = await eventsAfter();
  for (const key of 'nxy') t.equal(events.filter((event) => event === `incrby ${key}`).length, 200, key);
});

t.test('a script on the worker notifies, and so do all its keys when they expire together', async (t) => {
  const { cluster, writer, eventsAfter } = await notifyingCluster('E$x');
  const keys = keysOf(9000);
  await writer.run('EVAL', "for i = 0, 8999 do redis.call('set', 'k' .. i, 1, 'ex', 30) end", '0');
  t.ok(cluster.machine('a').node!.host!.service.transactionLimits.small.keysMax < keys.length);
  t.equal((await eventsAfter(2000)).sort().join(), onKeys('set @', keys).join());
  t.equal((await eventsAfter(40_000)).sort().join(), onKeys('expired @', keys).join());
});

for (const access of ['PING @', 'GET @', 'INCR @'])
  t.test(`an expiry has one event if every node sends ${access}, and none later`, async (t) => {
    const { cluster, writer, eventsAfter } = await notifyingCluster('Ex', { nodes: FIVE });
    const clients = await connectAll(cluster);
    await pipeline(cluster, writer, onKeys('SET @ 1 PX 1000', KEYS));
    t.strictSame(await eventsAfter(1000), []);
    for (const client of clients) client.send(Buffer.from(onKeys(`${access}\r\n`, KEYS).join('')));
    t.strictSame((await eventsAfter(3000)).sort(), ALL_EXPIRED);
    t.strictSame(await eventsAfter(10_000), []);
  });

for (const fault of ['crash', 'isolate'] as const)
  t.test(`keys expire with one event each just after a node's ${fault}`, async (t) => {
    const { cluster, writer, eventsAfter } = await notifyingCluster('Ex');
    await pipeline(cluster, writer, onKeys('SET @ 1 PX 1000', KEYS));
    await cluster.run(1000);
    cluster[fault]('b');
    await pipeline(cluster, writer, onKeys('GET @', KEYS.slice(30)));
    t.strictSame((await eventsAfter(10_000)).sort(), ALL_EXPIRED);
    cluster.heal();
    if (fault === 'crash') await cluster.restart('b');
    t.strictSame(await eventsAfter(30_000), []);
  });

/** `b` misses the renewals, and returns when its own copies have expired. */
async function eventsAfterMissedRenewals(): Promise<string[]> {
  const { cluster, writer, eventsAfter } = await notifyingCluster('Ex', { options: { hintsMax: 0 } });
  await pipeline(cluster, writer, onKeys('SET @ 1 EX 12', KEYS));
  await cluster.run(100);
  cluster.isolate('b');
  await cluster.run(8000);
  await pipeline(cluster, writer, onKeys('EXPIRE @ 900', KEYS));
  await cluster.run(8000);
  cluster.heal();
  return eventsAfter(15_000);
}

t.test('a replica that has missed a renewal causes no event', async (t) => {
  t.strictSame(await eventsAfterMissedRenewals(), []);
  t.capture(Tallies.prototype, 'quorumOf', () => 1);
  t.not((await eventsAfterMissedRenewals()).length, 0, 'unless one report counts');
});

t.test('the setting reaches a node that was away, a new node, and a restarted cluster', async (t) => {
  const { cluster, writer } = await notifyingCluster('Ex', { nodes: FIVE });
  const settings = () =>
    cluster.names.map((name) =>
      cluster.machine(name).node!.host!.service.settings.get('notify-keyspace-events'),
    );
  cluster.isolate('e');
  await cluster.run(8000);
  t.equal(await writer.run('CONFIG', 'SET', 'notify-keyspace-events', 'Kg'), '+OK');
  t.strictSame(settings(), ['gK', 'gK', 'gK', 'gK', 'xE']);
  cluster.heal();
  await cluster.linked();
  await cluster.run(1500);
  t.strictSame(settings(), Array(5).fill('gK'));
  await writer.run('FLUSHALL');
  for (const name of FIVE) cluster.crash(name);
  await cluster.until(Promise.all(FIVE.map((name) => cluster.start(name))));
  await cluster.linked();
  await cluster.run(3000);
  t.strictSame(settings(), Array(5).fill('gK'));
  cluster.add('f');
  await cluster.until(cluster.start('f'));
  await cluster.run(1500);
  t.strictSame(settings(), Array(6).fill('gK'));
});
