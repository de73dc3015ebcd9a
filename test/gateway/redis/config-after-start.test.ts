/** The readers of the settings on a node that has just started, and has yet to read them. */
import t from 'tap';
import { SETTINGS_COPY_KEY } from '../../../src/storage/keyspace.ts';
import { encodeBody } from '../../../src/wire/body.ts';
import { FIVE, takeEvents } from '../../features/notify/events/rig.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { RespClient, succeeded } from '../../support/resp-client.ts';
import { subscriber } from './pubsub-rig.ts';

const GETS = ['CONFIG GET cache-keys', 'CONFIG GET notify-keyspace-events', 'CONFIG GET maxmemory-policy'];

t.test('CONFIG GET returns the stored settings or an error, and never their defaults', async (t) => {
  const cluster = await Cluster.formed();
  const first = await RespClient.connect(cluster, 'a');
  await first.lines('CONFIG SET cache-keys 0:* notify-keyspace-events Ex');
  const stored = await first.lines(...GETS);
  for (const name of cluster.names) cluster.crash(name);

  await cluster.until(cluster.start('a'));
  const client = await RespClient.connect(cluster, 'a');
  for (const reply of await client.lines(...GETS)) t.matchStrict(reply, /^-[A-Z]/, 'without a majority');
  t.matchStrict((await client.lines('MULTI', GETS[0]!, 'EXEC'))[2], /QUORUM|TRYAGAIN|CLUSTERDOWN/);
  t.matchStrict(
    await client.run('CONFIG', 'GET', 'databases'),
    /16/,
    "the node's own parameters need no majority",
  );

  for (const name of ['b', 'c']) await cluster.until(cluster.start(name));
  await cluster.eventually(async () => !(await client.lines(GETS[0]!))[0]!.startsWith('-'));
  t.strictSame(await client.lines(...GETS), stored);
  cluster.isolate('a');
  t.strictSame(await client.lines(...GETS), stored, 'once it has read them, it needs no peer');
});

/** Returns with the settings acknowledged, and all nodes without power. */
async function outageAfter(command: string, options: ClusterOptions): Promise<Cluster> {
  const cluster = await Cluster.formed(options);
  await (await RespClient.connect(cluster, 'a')).lines(command);
  for (const name of cluster.names) cluster.losePower(name, true);
  return cluster;
}

function start(cluster: Cluster, names: readonly string[]): Promise<unknown> {
  return cluster.until(Promise.all(names.map((name) => cluster.start(name))));
}

t.test('INFO shows the stored policy or none, also on a node without a copy of the settings', async (t) => {
  const cluster = await outageAfter('CONFIG SET cache-keys 0:*', { options: { holdFeatureLevel: true } });
  t.notOk(cluster.disk('a').has(SETTINGS_COPY_KEY), 'which the previous release does not know');
  await start(cluster, ['a']);
  const client = await RespClient.connect(cluster, 'a');
  t.notMatch(succeeded(await client.run('INFO', 'memory')), /maxmemory_policy|cache_keys/);
  await start(cluster, ['b']);
  t.matchStrict(await client.run('INFO', 'memory'), /maxmemory_policy:allkeys-lru.*cache_keys:0:\*/s);
});

t.test('the first writes after a start of the whole cluster have their events', async (t) => {
  const cluster = await outageAfter('CONFIG SET notify-keyspace-events E$', { nodes: FIVE });
  await start(cluster, ['a']);
  const listener = await subscriber(cluster, 'a', 'PSUBSCRIBE __keyevent@*');
  await start(cluster, FIVE.slice(1));
  for (const name of FIVE)
    await (await RespClient.connect(cluster, name)).lines(`INCR ${name}`, `SET ${name} v`);
  await cluster.run(200);
  t.strictSame(
    takeEvents(listener),
    FIVE.flatMap((name) => [`incrby ${name}`, `set ${name}`]),
  );
});

t.test("a node's copy of the settings gives way to a read that finds none", async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  await cluster.stop('a');
  cluster.disk('a').edit(SETTINGS_COPY_KEY, encodeBody({ settings: [['cache-keys', '0:*']] }));
  await cluster.restart('a');
  t.hasStrict(await cluster.status('a'), { eviction: { patterns: ['0:*'] } });
  await cluster.run(1500);
  t.hasStrict(await cluster.status('a'), { eviction: { state: 'off' } });
  t.notOk(cluster.disk('a').has(SETTINGS_COPY_KEY));
});
