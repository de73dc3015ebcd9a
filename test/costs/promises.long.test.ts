/** What the replies to a prepare request carry. */
import t from 'tap';
import { RespClient } from '../support/resp-client.ts';
import { costsOf, steadyCluster } from './meter.ts';

const MEMBERS = Array.from({ length: 70 }, (_, i) => `${i}`.padEnd(100, 'm'));

t.test('a replica does not return the record that the proposer has', async (t) => {
  const cluster = await steadyCluster();
  const redis = await RespClient.connect(cluster, 'a');
  await redis.run('SADD', 'set', ...MEMBERS);
  await cluster.run(100);
  const { peerBytes } = await costsOf(cluster, () => redis.ask('SADD', 'set', MEMBERS[0]!));
  t.ok(peerBytes < 1000, `${peerBytes} bytes`);
});

t.test('a replica returns any other record, older or newer', async (t) => {
  const cluster = await steadyCluster();
  const [a, b] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
  await a.run('SADD', 'set', ...MEMBERS);
  cluster.cut('a', 'b');
  await cluster.run(100);
  t.equal(await a.run('SADD', 'set', 'first'), ':1');
  t.equal(await b.run('SADD', 'set', 'first', 'second'), ':1', 'c has a newer record than b');
  await cluster.stop('c');
  cluster.heal();
  await cluster.eventually(async () => (await b.run('SADD', 'set', 'first', 'second')) === ':0');
  t.equal(await a.run('SCARD', 'set'), ':72');
});
