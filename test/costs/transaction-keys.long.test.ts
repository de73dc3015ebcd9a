/** The work that one MULTI does for each of its keys. */
import t from 'tap';
import { REPLICA_APPLY, REPLICA_PROMISE, REPLICA_READ } from '../../src/wire/message-type.ts';
import { show } from '../clients/resp-reply.ts';
import type { Cluster } from '../support/cluster.ts';
import { checkAtMost } from '../support/cost-bounds.ts';
import { RespClient } from '../support/resp-client.ts';
import { disksOf, FSYNC_MS, startMeter, steadyCluster } from './meter.ts';

const KEYS = 1024;
const PEERS = 2;
/** Long enough for the releases, and for the third replica. */
const AFTERMATH_MS = 1500;

/** The frames are those that each peer gets for a key. The fsyncs are those that the client waits for. */
async function costsOfMulti(cluster: Cluster, redis: RespClient, keys = KEYS) {
  const increments = Array.from({ length: keys }, (_, i) => ['INCR', `k${i}`]);
  const read = startMeter(cluster);
  const startMs = cluster.clock.monotonicMs();
  const replies = await cluster.until(redis.pipeline([['MULTI'], ...increments, ['EXEC']]));
  const fsyncs = Math.round((cluster.clock.monotonicMs() - startMs) / FSYNC_MS);
  await cluster.run(AFTERMATH_MS);
  const { frames } = read();
  const perKey = (type: number) =>
    Math.round(frames.filter((frame) => frame.type === type).length / PEERS / keys);
  return {
    results: [...new Set(show(replies.at(-1)!).match(/:\d+/g))],
    frames: { promises: perKey(REPLICA_PROMISE), writes: perKey(REPLICA_APPLY), reads: perKey(REPLICA_READ) },
    fsyncs,
  };
}

t.test('a key takes two writes, and a promise if it is new, and many keys share an fsync', async (t) => {
  const cluster = await steadyCluster();
  const redis = await RespClient.connect(cluster, 'a');
  for (const disk of disksOf(cluster)) disk.syncMs = FSYNC_MS;
  const first = await costsOfMulti(cluster, redis);
  t.strictSame([first.results, first.frames], [[':1'], { promises: 1, writes: 2, reads: 0 }]);
  checkAtMost(t, first.fsyncs, 18, 'fsyncs for new keys');
  const second = await costsOfMulti(cluster, redis);
  t.strictSame([second.results, second.frames], [[':2'], { promises: 0, writes: 2, reads: 0 }]);
  checkAtMost(t, second.fsyncs, 11, 'fsyncs on the fast path');
});

t.test('while a replica lags, a lock takes a promise, and a release does not', async (t) => {
  const cluster = await steadyCluster();
  const redis = await RespClient.connect(cluster, 'a');
  await costsOfMulti(cluster, redis, 50);
  cluster.disk('c').syncMs = 100;
  for (let ms = 0; ms < 4000; ms += 100) {
    await redis.run('SET', 'probe', '1');
    await cluster.run(100);
  }
  const { results, frames } = await costsOfMulti(cluster, redis, 50);
  t.strictSame([results, frames], [[':2'], { promises: 1, writes: 2, reads: 0 }]);
});
