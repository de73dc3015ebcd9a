/** Sentinel mode on virtual clusters: whom each node names, when that changes, and who hears of it. */
import t from 'tap';
import type { Cluster, ClusterOptions } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { formCluster, subscriber, takePayloads } from './pubsub-rig.ts';
import { SecuredRig } from './secured-rig.ts';

const FIVE = ['a', 'b', 'c', 'd', 'e'];
const LISTEN = 'SUBSCRIBE +switch-master';
const NODE_REDIS = 'PSUBSCRIBE switch-master [-+]sdown +slave +sentinel [-+]odown +slave-reconf-done';
/** Long enough to notice a silent peer, and for every grace period. */
const NOTICE_MS = 6000;

async function started(options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = await formCluster(options);
  await cluster.run(1500);
  return cluster;
}

async function ask(cluster: Cluster, node: string, line: string): Promise<string> {
  const client = await RespClient.connect(cluster, node);
  const [reply] = await client.lines(line);
  client.close();
  return reply!;
}

/** The master of each node, or `-` for none. */
async function masters(cluster: Cluster, nodes: Iterable<string> = cluster.names): Promise<string> {
  let names = '';
  for (const node of nodes)
    names +=
      /^\["(\w)", "7400"\]$/.exec(
        await ask(cluster, node, 'SENTINEL get-master-addr-by-name mymaster'),
      )?.[1] ?? '-';
  return names;
}

const flagsIn = (reply: string) =>
  [...reply.matchAll(/"ip", "(\w)".*?"flags", "(.*?)"/g)].map(([, host, flags]) => `${host} ${flags}`);

t.test('each node names itself, and lists the others', async (t) => {
  const cluster = await started();
  t.equal(await masters(cluster), 'abc');
  const listener = await subscriber(cluster, 'a', LISTEN);
  cluster.crash('c');
  await cluster.run(NOTICE_MS);
  for (const [query, expected] of [
    ['master mymaster', ['a master']],
    ['masters', ['a master']],
    ['sentinels mymaster', ['b sentinel', 'c s_down,sentinel,disconnected']],
    ['replicas mymaster', ['b slave', 'c s_down,slave,disconnected']],
    ['slaves mymaster', ['b slave', 'c s_down,slave,disconnected']],
  ] as const)
    t.strictSame(flagsIn(await ask(cluster, 'a', `SENTINEL ${query}`)), expected, query);
  t.equal(await ask(cluster, 'a', 'ROLE'), '["master", :0, []]');
  await cluster.until(cluster.start('c'));
  await cluster.run(NOTICE_MS);
  t.equal(await masters(cluster), 'abc');
  t.strictSame(
    [...new Set(takePayloads(listener))],
    ['mymaster c 7400 a 7400'],
    "another node's failure moves only its clients",
  );
});

t.test('the service name is an option', async (t) => {
  const cluster = await started({ nodes: ['a'], options: { sentinelName: 'cache' } });
  t.equal(await masters(cluster), '-');
  t.matchStrict(await ask(cluster, 'a', 'SENTINEL master mymaster'), /^-ERR No such master .* is cache$/);
  t.matchStrict(await ask(cluster, 'a', 'SENTINEL masters'), /^\[\["name", "cache", "ip", "a"/);
});

for (const disconnectWhenCutOff of [false, true])
  t.test(`a cut-off node names no master; disconnectWhenCutOff is ${disconnectWhenCutOff}`, async (t) => {
    const cluster = await started({ options: { disconnectWhenCutOff } });
    const listener = await subscriber(cluster, 'a', LISTEN);
    const application = await subscriber(cluster, 'a', 'PSUBSCRIBE *');
    const elsewhere = await subscriber(cluster, 'b', LISTEN);
    cluster.isolate('a');
    await cluster.run(NOTICE_MS);
    t.equal(await masters(cluster), '-bc');
    t.matchStrict(await ask(cluster, 'a', 'SENTINEL master mymaster'), /^-MASTERDOWN /);
    const late = await subscriber(cluster, 'a', 'PING');
    await cluster.run(2000);
    t.strictSame(
      [application.isClosed, late.isClosed, elsewhere.isClosed],
      [disconnectWhenCutOff, disconnectWhenCutOff, false],
    );
    cluster.heal();
    await cluster.run(NOTICE_MS);
    t.equal(await masters(cluster), 'abc');
    t.strictSame([listener, application, elsewhere].map(takePayloads), [
      ['mymaster a 7400 b 7400'],
      [],
      ['mymaster a 7400 b 7400'],
    ]);
  });

t.test('a leaving node names a peer again after an outage', async (t) => {
  const cluster = await started({ nodes: FIVE.slice(0, 4) });
  await cluster.change('a', 'pause');
  await cluster.change('a', 'leave', { name: 'd' });
  await cluster.run(1000);
  await cluster.restart('d');
  await cluster.run(NOTICE_MS);
  t.matchStrict(await masters(cluster, 'd'), /^[abc]$/);
});

t.test('links that reconnect at once move nobody', async (t) => {
  const cluster = await started({ options: { disconnectWhenCutOff: true } });
  const listener = await subscriber(cluster, 'a', LISTEN);
  for (const peer of 'bc') cluster.network.reset('a', peer);
  await cluster.run(5);
  t.equal(await masters(cluster, 'a'), 'a');
  await cluster.run(NOTICE_MS);
  t.strictSame([listener.replies, listener.isClosed], [[], false]);
});

t.test('five nodes', async (t) => {
  const optionsOf = (name: string) => ({ zone: 'ae'.includes(name) ? 'east' : name });
  const cluster = await started({ nodes: FIVE, optionsOf });
  const listener = await subscriber(cluster, 'a', LISTEN);
  for (const name of 'bc') cluster.isolate(name);
  await cluster.run(2 * NOTICE_MS);
  t.equal(await masters(cluster), 'a--de', 'nodes that lack the same quorums keep their clients');
  cluster.heal();
  await cluster.run(2 * NOTICE_MS);
  t.equal(await masters(cluster), 'abcde');

  for (const peer of 'bc') cluster.cut('a', peer);
  await cluster.run(NOTICE_MS);
  t.equal(await masters(cluster), 'ebcde', 'a node with less reach than its peers names the one in its zone');
  cluster.heal();
  await cluster.run(2 * NOTICE_MS);
  t.equal(await masters(cluster), 'ebcde', 'its clients do not move back');
  cluster.crash('e');
  await cluster.run(NOTICE_MS);
  const ownSwitches = takePayloads(listener).filter((text) => !/^mymaster [bc] 7400 a /.test(text));
  t.strictSame(ownSwitches, ['mymaster a 7400 e 7400', 'mymaster e 7400 a 7400']);
});

t.test('a stopping node moves its listeners while it still serves', async (t) => {
  const cluster = await started();
  const listener = await subscriber(cluster, 'b', NODE_REDIS);
  const client = await RespClient.connect(cluster, 'b');
  await client.lines('PING');
  listener.replies.length = 0;
  const stopped = cluster.terminate('b');
  await cluster.run(100);
  t.strictSame(listener.replies, ['["pmessage", "[-+]sdown", "+sdown", "master mymaster b 7400"]']);
  t.strictSame(await client.lines('SET k v', 'SENTINEL get-master-addr-by-name mymaster'), [
    '+OK',
    '["c", "7400"]',
  ]);
  t.matchStrict(flagsIn(await ask(cluster, 'a', 'SENTINEL replicas mymaster')), [/^b s_down/]);
  await cluster.until(stopped);
});

t.test(
  'a decommissioned node moves its listeners first, and disconnects the rest before it is removed',
  async (t) => {
    const cluster = await started({ nodes: FIVE.slice(0, 4), options: { disconnectWhenCutOff: true } });
    const listener = await subscriber(cluster, 'd', LISTEN);
    await cluster.change('a', 'pause');
    await cluster.change('a', 'leave', { name: 'd' });
    await cluster.run(NOTICE_MS);
    t.strictSame(
      [await masters(cluster), takePayloads(listener), listener.isClosed],
      ['abca', ['mymaster d 7400 a 7400'], false],
    );
    await cluster.change('a', 'resume');
    await cluster.eventually(() => cluster.isRemoved('d'));
    t.ok(listener.isClosed);
  },
);

t.test('a user without any rule can find a node and listen, and nobody can forge an event', async (t) => {
  const rig = await SecuredRig.formed(['a', 'b']);
  const client = await rig.user('nobody', '-@all');
  t.matchStrict(
    await client.lines('ROLE', 'SENTINEL masters', `${LISTEN} news`, 'PUBLISH +switch-master x', LISTEN),
    [/^\["master"/, /^\[\["name"/, /^-NOPERM/, /^-NOPERM/, /^\["subscribe"/],
  );
  client.replies.length = 0;
  t.strictSame(await rig.admin.lines('PUBLISH +switch-master forged', 'ACL SETUSER nobody +get'), [
    ':0',
    '+OK',
  ]);
  await rig.cluster.run(2000);
  await rig.cluster.stop('a');
  t.strictSame(takePayloads(client), ['mymaster a 7400 b 7400']);
});
