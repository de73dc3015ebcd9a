/** A default W above a majority binds plain writes, but not atomic operations. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { encodeCommand, RespClient } from '../support/resp-client.ts';

async function formed() {
  const cluster = await Cluster.formed({ options: { writeQuorum: 3 } });
  const client = await RespClient.connect(cluster, 'a');
  await cluster.eventually(async () => (await client.run('RPUSH', 'list', 'x')) === ':1');
  return { cluster, client };
}

for (const fault of ['crash', 'pause', 'isolate'] as const)
  t.test(`atomic operations and transactions succeed with a majority: ${fault}`, async (t) => {
    const { cluster, client } = await formed();
    cluster[fault]('c');
    t.strictSame(await client.lines('INCR k', 'INCR k', 'RENAME k j', 'INCR j'), [':1', ':2', '+OK', ':3']);
  });

t.test('an atomic operation waits for a replica that is only slow', async (t) => {
  const { cluster, client } = await formed();
  cluster.pause('c');
  cluster.clock.setTimer(100, () => cluster.resume('c'));
  await cluster.until(client.ask('INCR', 'k'));
  t.strictSame(cluster.storedValues('k'), ['1', '1', '1']);
});

t.test('a SET needs W, also among pipelined atomic operations and on a contended key', async (t) => {
  const { cluster, client } = await formed();
  const rival = await RespClient.connect(cluster, 'b');
  cluster.crash('c');
  await cluster.run(100);
  for (let i = 0; i < 20; i++)
    await cluster.until(Promise.all([client, rival].map((each) => each.ask('INCR', 'k'))));
  for (const each of [client, rival]) t.matchStrict(await each.run('SET', 'k', '1'), /^-QUORUM_UNAVAILABLE/);
  client.send(Buffer.concat([encodeCommand(['INCR', 'j']), encodeCommand(['SET', 'j', '5'])]));
  await cluster.run(1000);
  t.matchStrict(client.replies.slice(-2), [':1', /^-QUORUM_UNAVAILABLE/]);
});
