/** CONFIG GET on a node that has just started, and has yet to read the cluster's settings. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const GETS = ['CONFIG GET cache-keys', 'CONFIG GET notify-keyspace-events', 'CONFIG GET maxmemory-policy'];

t.test('it returns the stored settings or an error, and never their defaults', async (t) => {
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
