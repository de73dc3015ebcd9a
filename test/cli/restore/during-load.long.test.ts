/** What goes on while a load has closed the cluster, and what resumes after it. */
import t from 'tap';
import type { KvClient } from '../../../src/client/kv-client.ts';
import { collectionOf } from '../../../src/client/requests/given-collection.ts';
import { endOf, TTL_MS } from '../../client/lease-rig.ts';
import { Follower } from '../../client/watch-rig.ts';
import { show } from '../../clients/resp-reply.ts';
import { PASSWORD, SecuredRig } from '../../gateway/redis/secured-rig.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { clientOf, contentOf, interrupted, numbered, record, restore, textsOf } from './rig.ts';

const BLOCKS = numbered(2, 50);

/** Restores only the first block, and leaves the cluster closed. */
async function beginLoad(cluster: Cluster, client: KvClient, blocks = BLOCKS): Promise<void> {
  await t.rejects(restore(cluster, client, interrupted(cluster, blocks.slice(0, 1))), /the machine died/);
  t.equal((await cluster.status('a')).isLoading, true);
}

t.test('keys expire, and tombstones are collected', async (t) => {
  const cluster = await Cluster.formed({ options: { tombstoneGraceMs: 5000 } });
  const client = await clientOf(cluster);
  await cluster.until(client.set('k0', 'old').then(() => client.delete('k0')));
  await cluster.until(client.set('gone', 'old').then(() => client.delete('gone')));
  const brief = record('brief', 'v', Math.floor(cluster.clock.wallMs()) + 3000);
  const blocks = [[...BLOCKS[0]!, brief], BLOCKS[1]!];
  await beginLoad(cluster, client, blocks);
  const stored = () =>
    cluster.names.flatMap((name) => ['gone', 'brief'].flatMap((key) => cluster.stored(name, key) ?? []));
  t.equal(stored().length, 6);
  await cluster.eventually(() => stored().length === 0);
  await restore(cluster, client, blocks);
  t.strictSame(await contentOf(cluster, client), textsOf(BLOCKS));
});

t.test('a node joins, and takes over its slots', async (t) => {
  const cluster = await Cluster.formed();
  const client = await clientOf(cluster);
  await beginLoad(cluster, client);
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.settled();
  t.matchStrict(await cluster.until(cluster.client('d').get('k0')), { code: 'LOADING' });
  await restore(cluster, client, BLOCKS);
  t.strictSame(await contentOf(cluster, client), textsOf(BLOCKS));
});

t.test('users log in, and can be changed', async (t) => {
  const rig = await SecuredRig.formed(['a', 'b', 'c']);
  const { cluster } = rig;
  await rig.user('before', '+@all ~*');
  const client = await clientOf(cluster, { password: PASSWORD });
  await t.rejects(restore(cluster, client, interrupted(cluster, BLOCKS.slice(0, 1))), /the machine died/);
  await cluster.restart('c');
  await cluster.run(3000);
  const restarted = await rig.connect('c');
  t.matchStrict(await restarted.run('AUTH', 'before', 'wrong'), /^-WRONGPASS/);
  t.equal(await restarted.run('AUTH', 'before', 'secret-of-before'), '+OK');
  const during = await rig.user('during', '+@all ~*', 'b');
  t.matchStrict(await during.run('GET', 'k0'), /^-LOADING /);
  t.equal(await rig.admin.run('ACL', 'DELUSER', 'before'), ':1');
  await cluster.eventually(() => restarted.isClosed);
  await restore(cluster, client, BLOCKS);
  t.equal(await during.run('GET', 'k0'), '"v0"');
});

t.test('a lease whose key was flushed ends, and does not take the restored key for its own', async (t) => {
  const cluster = await Cluster.formed();
  const [client, holder] = [await clientOf(cluster), await clientOf(cluster, {}, 'b')];
  const lease = await holder.lease({ ttlMs: 3 * TTL_MS });
  await cluster.until(lease.set('k0', 'v0'));
  await (await RespClient.connect(cluster, 'a')).run('FLUSHALL');
  await beginLoad(cluster, client);
  t.equal(endOf(lease), undefined);
  await cluster.run(3 * TTL_MS);
  t.equal(endOf(lease), 'TIMEOUT');
  await restore(cluster, client, BLOCKS);
  await cluster.until(lease.close());
  t.strictSame(await contentOf(cluster, client), textsOf(BLOCKS));
});

t.test('a campaign waits for the end, and then for the restored leader', async (t) => {
  const cluster = await Cluster.formed();
  const [client, rival] = [await clientOf(cluster), await clientOf(cluster, {}, 'b')];
  const expiryMs = Math.floor(cluster.clock.wallMs()) + 40_000;
  const blocks = [BLOCKS[0]!, [record('leader', 'old', expiryMs)]];
  await beginLoad(cluster, client, blocks);
  const won = rival.election('leader').campaign('new');
  await t.rejects(cluster.until(rival.lock('leader', { ttlMs: TTL_MS })), { code: 'LOADING' });
  await cluster.run(15_000);
  await restore(cluster, client, blocks);
  await cluster.until(won, 60_000);
  t.equal(Math.floor((cluster.clock.wallMs() - expiryMs) / 5000), 0, 'soon after its key has expired');
});

t.test('watches and blocked commands from before the load get the restored keys', async (t) => {
  const cluster = await Cluster.formed();
  const [client, watcher] = [await clientOf(cluster), await clientOf(cluster, {}, 'b')];
  const blocks = [
    [record('k', 'v'), { ...record('jobs', ''), value: collectionOf({ type: 'list', value: ['job'] }) }],
  ];
  const watches = [new Follower(watcher.watch('k')), new Follower(watcher.watch({ prefix: 'k' }))];
  const popped = (await RespClient.connect(cluster, 'c')).ask('BLPOP', 'jobs', '0');
  await cluster.run(1000);
  for (const watch of watches) watch.news();
  await beginLoad(cluster, client, blocks);
  await cluster.run(15_000);
  watches.push(new Follower(watcher.watch('k')));
  await cluster.run(15_000);
  await restore(cluster, client, blocks);
  await cluster.run(5000);
  for (const watch of watches) t.strictSame([watch.news(), watch.outcome], [['k=v'], undefined]);
  t.matchStrict(show((await cluster.until(popped))!), /^-LOADING /);
});
