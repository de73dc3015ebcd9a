/** MGET, EXISTS and pipelined reads: how many quorum reads they take, and that they finish beside busy writers. */

import t from 'tap';
import { CLAIMED_KEYS_MAX } from '../../../src/base/limits.ts';
import { ReadRequest } from '../../../src/replication/coordinator/read-request.ts';
import { ServiceSession } from '../../../src/service/session.ts';
import { SMALL_LIMITS } from '../../../src/transactions/limits.ts';
import { type Reply, show } from '../../clients/resp-reply.ts';
import { steadyCluster } from '../../costs/meter.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { itemsOf } from '../../simulation/redis-port.ts';
import { Cluster } from '../../support/cluster.ts';
import { longTest } from '../../support/long-test.ts';
import { RespClient, succeeded } from '../../support/resp-client.ts';

const keysOf = (count: number) => Array.from({ length: count }, (_, i) => `k${i}`);
const gets = (keys: readonly string[]) => keys.map((key) => ['GET', key]);
const { readTogether, transact } = ServiceSession.prototype;
const FIVE = ['a', 'b', 'c', 'd', 'e'];

for (const [nodes, passes] of [
  [['a'], 1],
  [['a', 'b', 'c'], 1],
  [FIVE, 2],
] as const)
  t.test(
    `on ${nodes.length} nodes, values, tombstones and missing keys are each read ${passes === 1 ? 'once' : 'twice'}, in batches`,
    async (t) => {
      const cluster = await steadyCluster([...nodes]);
      const client = await RespClient.connect(cluster, 'a');
      const keys = keysOf(60);
      await client.run('MSET', ...keys.slice(0, 40).flatMap((key) => [key, key]));
      await client.run('DEL', ...keys.slice(20, 40));
      await cluster.run(1500);
      const individual = t.capture(ReadRequest.prototype, 'start', ReadRequest.prototype.start);
      const readsOf = async (commands: string[][]): Promise<number> => {
        const before = (await cluster.requests('a')).reads!;
        await cluster.until(client.pipeline(commands));
        return (await cluster.requests('a')).reads! - before;
      };
      t.equal(await readsOf([['MGET', ...keys]]), passes * keys.length);
      t.equal(await readsOf([['EXISTS', ...keys]]), passes * keys.length);
      const reads = await readsOf(gets(keys));
      t.ok(reads >= keys.length && reads <= passes * keys.length, `${reads} reads`);
      if (nodes.length > 1) t.equal(individual().length, 0);
    },
  );

t.test('a key that the coordinator stores during a comparison is not returned as absent', async (t) => {
  const cluster = await Cluster.formed({ delayMs: [5, 5] });
  cluster.network.pieceBytesMax = 0;
  const [reader, writer] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'a')];
  await cluster.run(3000);
  const reading = reader.ask('MGET', 'x', 'y');
  await cluster.run(1);
  const [reply] = await cluster.until(Promise.all([reading, writer.ask('SET', 'x', 'v')]));
  t.equal(show(reply!), '["v", $-1]');
});

/**
 * Runs `work` beside writers that never pause. Each sets its own keys to 1, one after another, then to 2, and so on.
 * @param chains the keys of each writer.
 */
async function besideWriters<T>(
  cluster: Cluster,
  chains: readonly string[][],
  work: () => Promise<T>,
): Promise<T> {
  let isWriting = true;
  const clients: RespClient[] = [];
  for (const i of chains.keys())
    clients.push(await RespClient.connect(cluster, cluster.names[i % cluster.names.length]!));
  const writing = chains.map(async (keys, i) => {
    for (let n = 1; isWriting; n++) for (const key of keys) await clients[i]!.ask('SET', key, String(n));
  });
  await cluster.run(50);
  const result = await work();
  isWriting = false;
  await cluster.until(Promise.all(writing));
  return result;
}

const numberIn = (reply: Reply | undefined): number => Number(JSON.parse(show(reply!)));

for (const nodes of [['a', 'b', 'c'], FIVE])
  t.test(`on ${nodes.length} nodes, reads finish beside busy writers, and see their order`, async (t) => {
    const cluster = await Cluster.formed({ nodes, delayMs: [0.2, 2] });
    const client = await RespClient.connect(cluster, 'a');
    const chains = keysOf(6).map((key) => [`${key}:data`, `${key}:version`]);
    const keys = chains.flat();
    const leads = new Set<number>();
    let behind = 0;
    await besideWriters(cluster, chains, async () => {
      for (let round = 0; round < 4; round++) {
        const values = itemsOf((await cluster.until(client.ask('MGET', ...keys)))!).map(numberIn);
        for (const i of chains.keys()) leads.add(values[2 * i]! - values[2 * i + 1]!);
        const replies = await cluster.until(
          Promise.all(keys.toReversed().map((key) => client.ask('GET', key))),
        );
        behind += chains.filter((_, i) => numberIn(replies[2 * i + 1]) < numberIn(replies[2 * i])).length;
      }
    });
    t.strictSame([...leads].sort(), [0, 1], 'MGET: the data is at most one ahead of its version');
    t.equal(behind, 0, 'GETs: the data is never behind the version that was read before');
  });

t.test('the snapshot behind MGET and EXISTS has no limit on the values but that of the reply', async (t) => {
  t.teardown(patch(SMALL_LIMITS, { copiedBytesMax: 1000 }));
  const cluster = await Cluster.formed({ delayMs: [0.2, 2] });
  const client = await RespClient.connect(cluster, 'a');
  await client.lines(`SET large ${'x'.repeat(2000)}`, 'RPUSH list a');
  const keys = ['large', 'list', 'none', ...keysOf(6)];
  const chains = keysOf(6).map((key) => [key]);
  const snapshots = t.capture(ServiceSession.prototype, 'readTogether', readTogether);
  await besideWriters(cluster, chains, async () => {
    t.equal(await client.run('EXISTS', ...keys), ':8');
    t.matchStrict(await client.run('MGET', ...keys), /^\["x{2000}", \$-1, \$-1(, "\d+"){6}\]$/);
  });
  t.equal(snapshots().length, 2);
});

longTest('an MGET with more keys than a claim covers finishes beside busy writers', async (t) => {
  const cluster = await Cluster.formed({ delayMs: [2, 4] });
  cluster.network.pieceBytesMax = 0;
  const client = await RespClient.connect(cluster, 'a');
  const keys = ['data', ...keysOf(CLAIMED_KEYS_MAX), 'version'];
  const transactions = t.capture(ServiceSession.prototype, 'transact', transact);
  const reply = await besideWriters(cluster, [['data', 'version']], () =>
    cluster.until(client.ask('MGET', ...keys)),
  );
  const values = itemsOf(reply!);
  t.ok([0, 1].includes(numberIn(values[0]) - numberIn(values.at(-1))));
  t.equal(transactions().length, 1);
});

longTest('EXISTS finishes on a hash whose fields keep expiring', async (t) => {
  const cluster = await Cluster.formed({ nodes: FIVE, delayMs: [2, 4] });
  const client = await RespClient.connect(cluster, 'a');
  const fields = keysOf(300);
  await client.run('HSET', 'hash', 'kept', 'v', ...fields.flatMap((field) => [field, 'v']));
  const startMs = Math.floor(cluster.clock.wallMs()) + 5000;
  const expire = (field: string, i: number) => [
    'HPEXPIREAT',
    'hash',
    `${startMs + 10 * i}`,
    'FIELDS',
    '1',
    field,
  ];
  await cluster.until(client.pipeline(fields.map(expire)));
  await cluster.run(startMs + 50 - cluster.clock.wallMs());
  const transactions = t.capture(ServiceSession.prototype, 'transact', transact);
  t.strictSame([await client.run('EXISTS', 'hash', 'none'), transactions().length], [':1', 1]);
  t.not(succeeded(await client.run('HLEN', 'hash')), ':1', 'before the last field has expired');
});
