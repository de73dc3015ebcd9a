/** kvcli's mset, mget and exists are transactions, against real nodes on a virtual network. */

import t from 'tap';
import { FRAME_BYTES_MAX } from '../../src/base/limits.ts';
import { connected } from '../client/on-cluster.ts';
import { Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { countersOn } from '../transactions/rig.ts';
import { kvcli, kvcliWith } from './virtual-kvcli.ts';

const commitsOf = (cluster: Cluster) =>
  cluster.names.reduce((sum, name) => sum + countersOn(cluster, name).commits, 0);

t.test('mset is one transaction, unless it has a W of its own or too many keys', async (t) => {
  const transactionLimits = { small: { keysMax: 3 }, large: { keysMax: 3 } };
  const cluster = await Cluster.formed({ options: { transactionLimits } });
  const run = (line: string) => kvcli(cluster, 'a', ...line.split(' '));
  for (const [line, commits] of [
    ['mset a 1 b 1 --ttl 60', 1],
    ['mset b 2 c 2 -w 3', 0],
    ['mset c 3 d 3 e 3 f 3', 0],
  ] as const) {
    const before = commitsOf(cluster);
    t.strictSame([(await run(line)).exitCode, commitsOf(cluster) - before], [0, commits], line);
  }
  t.equal((await run('mget a b c f none a')).text, 'a\t1\nb\t2\nc\t3\nf\t3\nnone\na\t1\n');
  t.equal((await run('exists a none')).text, 'exists  a\nabsent  none\n');
  t.ok(((await run('ttl a --json')).json()[0]!.ttlMs as number) > 50_000);
});

t.test('with an R and W of 1, the commands work without a majority', async (t) => {
  const cluster = await Cluster.formed({ options: { readQuorum: 1, writeQuorum: 1 } });
  for (const name of ['b', 'c']) cluster.crash(name);
  await cluster.run(100);
  t.equal((await kvcli(cluster, 'a', 'mset', 'a', '1', 'b', '2')).exitCode, 0);
  t.equal((await kvcli(cluster, 'a', 'mget', 'a', 'b')).text, 'a\t1\nb\t2\n');
});

t.test('mget and exists see one instant beside a writer', async (t) => {
  const cluster = await Cluster.formed({ delayMs: [0.1, 5] });
  const kv = await connected(cluster);
  let isWriting = true;
  const write = async (): Promise<void> => {
    while (isWriting) {
      await kv.transaction((tx) => tx.setMany({ x: '1', y: '1' }));
      await kv.transaction((tx) => [tx.delete('x'), tx.delete('y')]);
    }
  };
  const writing = write();
  const seen = new Set<string>();
  for (let round = 0; round < 12; round++)
    for (const command of ['mget', 'exists']) seen.add((await kvcli(cluster, 'a', command, 'x', 'y')).text);
  isWriting = false;
  await cluster.until(writing);
  t.strictSame([...seen].sort(), [
    'absent  x\nabsent  y\n',
    'exists  x\nexists  y\n',
    'x\t1\ny\t1\n',
    'x\ny\n',
  ]);
});

longTest('mget sees one instant although its values exceed a reply', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  cluster.network.pieceBytesMax = 0;
  cluster.disk('a').limitTo(2 ** 34);
  const kv = await connected(cluster);
  const write = (mark: string) =>
    Promise.all([
      kv.set('small', mark),
      ...['x', 'y'].map((key) => kv.set(key, mark.repeat(0.55 * FRAME_BYTES_MAX))),
    ]);
  await cluster.until(write('1'));
  const { text } = await kvcliWith(cluster, ['-h', 'a:7400', 'mget', 'small', 'x', 'y'], {
    onClient(client) {
      const { getTogether } = client;
      let calls = 0;
      client.getTogether = async (...args) => {
        if (++calls === 2) await write('2');
        return getTogether.apply(client, args);
      };
    },
  });
  t.strictSame(text.match(/^\w+\t./gm), ['small\t2', 'x\t2', 'y\t2']);
});
