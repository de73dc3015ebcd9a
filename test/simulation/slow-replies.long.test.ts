/** The final reads of a run tell a slow reply from a stalled one. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { Cluster } from '../support/cluster.ts';
import { itemsOf, RedisPort } from './redis-port.ts';

const FIELDS = Array.from({ length: 39 }, (_, i) => [`field${i}`, 'value']).flat();

t.test('a hash in tiny pieces, through a node that is no replica and has no cache', async (t) => {
  const cluster = await Cluster.joined({
    seed: 1,
    nodes: [...'abcd'],
    delayMs: [30, 60],
    options: { pageBytes: 16, pieceBytes: 1, cacheBytes: 0 },
  });
  const open = (node: string) => new RedisPort(cluster, new SeededRandom(1), 'reader', node);
  await cluster.until(open('a').command(['HSET', 'hash', ...FIELDS]));
  await cluster.run(1000);
  const node = cluster.names.find((name) => cluster.storedBytes(name, 'hash') === undefined)!;
  const read = async (waitsForSlowReplies: boolean) => {
    const port = open(node);
    if (waitsForSlowReplies) port.waitForSlowReplies(0);
    const reply = await port.command(['HGETALL', 'hash']);
    return 'code' in reply ? reply.code : itemsOf(reply).length;
  };

  t.equal(await cluster.until(read(false), 60_000), 'TIMEOUT', 'outlasts an ordinary client');
  t.equal(await cluster.until(read(true), 60_000), FIELDS.length, 'arrives whole for one that waits');
  const stalled = read(true);
  await cluster.run(2000);
  cluster.pause(node);
  t.equal(await cluster.until(stalled, 60_000), 'TIMEOUT', 'which still gives up if the reply stalls');
});
