/** Values of 1 MiB, many at a time, on real disks: each is written by three nodes, and none of them falls behind. */

import t from 'tap';
import type { KvBatchError } from '../../src/client/batch.ts';
import { encodeCommand, RespClient } from '../clients/resp-client.ts';
import { show } from '../clients/resp-reply.ts';
import { inFull } from '../support/long.ts';
import { RealCluster } from '../support/real-cluster.ts';

const MIB = 1024 * 1024;
const VALUES = inFull(400, 64);
const AT_ONCE = 16;

t.test(`${AT_ONCE} sets of 1 MiB at a time: none is late`, async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const client = await cluster.client({ inFlightMax: AT_ONCE });
  const value = Buffer.alloc(MIB, 'x');
  const entries = Array.from({ length: VALUES }, (_, i) => [`large:${i}`, value] as const);
  const startMs = performance.now();
  const problem = await client.setMany(entries).then(
    () => 'none',
    (error: KvBatchError) => error.message,
  );
  t.equal(problem, 'none');
  const seconds = (performance.now() - startMs) / 1000;
  t.comment(`${(VALUES / seconds).toFixed(1)} MiB/s`);
  t.equal((await client.getBuffer('large:0'))?.length, MIB);
});

t.test('128 pipelined EXPIREs of 1 MiB values per connection all succeed', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const client = await cluster.client({ inFlightMax: AT_ONCE });
  const keys = Array.from({ length: 128 * inFull(3, 1) }, (_, i) => `large:${i}`);
  const value = Buffer.alloc(MIB, 'x');
  await client.setMany(keys.map((key) => [key, value] as const));
  const expireAll = async (part: readonly string[]) => {
    const connection = await RespClient.open(t, cluster.addresses[0]!);
    connection.send(Buffer.concat(part.map((key) => encodeCommand(['EXPIRE', key, '1000']))));
    const replies: string[] = [];
    for (const _ of part) replies.push(show(await connection.reply(60_000)));
    return replies.filter((reply) => reply !== ':1');
  };
  const parts = Array.from({ length: keys.length / 128 }, (_, i) => keys.slice(128 * i, 128 * (i + 1)));
  t.strictSame((await Promise.all(parts.map(expireAll))).flat(), []);
});
