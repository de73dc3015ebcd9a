/** The common master under faults, and the guards of the sentinel port. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { RespClient } from '../../support/resp-client.ts';
import { formCluster, subscriber } from './pubsub-rig.ts';
import { SecuredRig } from './secured-rig.ts';
import { follow, Jedis, Lettuce, SENTINEL_PORT, withSentinelPorts } from './sentinel-followers.ts';

const FAULTS = ['crash', 'stop', 'pause', 'isolate'] as const;

for (const [port, names] of [
  [SENTINEL_PORT, 'abc'],
  [SENTINEL_PORT, 'abcde'],
  [7400, 'abc'],
] as const)
  t.test(
    `clients of port ${port} on ${names} move when their node fails, and at no other time`,
    async (t) => {
      const random = new SeededRandom(names.length);
      const cluster = await (port === 7400 ? formCluster : withSentinelPorts)({ nodes: [...names] });
      await cluster.run(1500);
      const jedis = new Jedis(cluster, port);
      const followers = port === 7400 ? [jedis] : [jedis, new Lettuce(cluster, port)];
      await follow(cluster, followers, 2000);
      for (const fault of FAULTS)
        for (const isMaster of [true, false]) {
          const before = jedis.master;
          const others = cluster.names.filter((name) => name !== before);
          const victim = isMaster ? before : others[random.below(others.length)]!;
          for (const { masters, frozen } of followers) {
            masters.splice(0, masters.length - 1);
            if (fault === 'pause') frozen.add(victim);
          }
          await cluster.run(random.below(500));
          await cluster[fault](victim);
          await follow(cluster, followers, 10_000);
          const expected = isMaster ? [before, jedis.master] : [before];
          for (const { master } of followers) t.not(master, victim);
          if (fault === 'pause') cluster.resume(victim);
          else if (fault === 'isolate') cluster.heal();
          else await cluster.until(cluster.start(victim));
          for (const { frozen } of followers) frozen.clear();
          await follow(cluster, followers, 8000);
          for (const { masters } of followers) t.strictSame(masters, expected, `${fault} of ${victim}`);
        }
    },
  );

t.test('a Lettuce that subscribes by name leaves a dead node on the main port too', async (t) => {
  const cluster = await formCluster();
  await cluster.run(1500);
  const lettuce = new Lettuce(cluster, 7400);
  lettuce.subscription = 'SUBSCRIBE +switch-master +sdown +elected-leader failover-end';
  await follow(cluster, [lettuce], 500);
  cluster.crash('a');
  await follow(cluster, [lettuce], 7000);
  t.strictSame(lettuce.masters, ['a', 'b']);
});

t.test('a broken link moves no client, and an outage strands none that reconnects late', async (t) => {
  const cluster = await withSentinelPorts();
  await cluster.run(1500);
  const followers = [new Jedis(cluster, SENTINEL_PORT), new Lettuce(cluster, SENTINEL_PORT)];
  await follow(cluster, followers, 500);
  const first = followers[0]!.master;
  const others = cluster.names.filter((name) => name !== first);
  for (const name of others) cluster.network.reset(first, name);
  const newcomer = new Jedis(cluster, SENTINEL_PORT);
  await follow(cluster, [newcomer, ...followers], 3000);
  for (const { masters } of [newcomer, ...followers]) t.strictSame(masters, [first]);
  for (const name of cluster.names) cluster.crash(name);
  await cluster.until(Promise.all(others.map((name) => cluster.start(name))));
  await cluster.run(20_000);
  await follow(cluster, followers, 7000);
  for (const { master } of followers) t.not(master, first);
});

t.test('only sentinel ports are listed as sentinels, and a cut-off one turns its clients away', async (t) => {
  const cluster = await formCluster({
    optionsOf: (name) => (name === 'c' ? {} : { sentinelListen: `${name}:26379` }),
  });
  const listener = await subscriber(cluster, 'b:26379', 'PSUBSCRIBE *');
  cluster.isolate('b');
  await cluster.run(8000);
  t.ok(listener.isClosed);
  t.matchStrict(await (await RespClient.connect(cluster, 'b:26379')).run('PING'), /ask another sentinel/);
  t.equal(
    await (await RespClient.connect(cluster, 'a:26379')).run('SENTINEL', 'sentinels', 'mymaster'),
    '[["name", "b:26379", "ip", "b", "port", "26379", "runid", "b", "flags", "s_down,sentinel,disconnected"]]',
  );
});

t.test(
  'the port needs a login but no rule, shows no published message, and shares the connection limit',
  async (t) => {
    const rig = await SecuredRig.formed(['a'], { sentinelListen: 'a:26379', clientsMax: 8 });
    const anonymous = await rig.connect('a:26379');
    for (const reply of await anonymous.lines('INFO', 'ROLE', 'SENTINEL masters', 'PSUBSCRIBE *'))
      t.matchStrict(reply, /^-NOAUTH/);
    const client = await rig.user('nobody', '-@all', 'a:26379');
    t.matchStrict(await client.lines('INFO', 'CLIENT SETNAME x', 'PSUBSCRIBE *'), [
      /redis_mode:sentinel/,
      /^\+OK/,
      /^\["psubscribe"/,
    ]);
    t.strictSame(
      await rig.admin.lines('PUBLISH news x', 'PUBLISH +switch-master x', 'ACL SETUSER nobody +get'),
      [':0', ':0', '+OK'],
    );
    t.notOk(client.isClosed);
    for (let open = 3; open < 8; open++) await rig.connect();
    t.equal(await (await rig.connect('a:26379')).run('PING'), '-ERR max number of clients reached');
    await rig.admin.lines('ACL DELUSER nobody');
    await rig.cluster.eventually(() => client.isClosed);
  },
);
