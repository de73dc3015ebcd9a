import t from 'tap';
import { connect } from '../../src/client/index.ts';
import { listen } from '../client/subscription-rig.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { startProgram, until } from './program.ts';

t.test('pub/sub and scripts work with Redis clients, and continue after kill −9', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  // It subscribes through the only node to which it is connected.
  const kv = await connect(cluster.addresses[0]!, PATIENT);
  t.teardown(() => kv.close());
  const { seen, subscription } = await listen(kv, { channels: ['news'], patterns: ['count:*'] });
  const redis = (...words: string[]) =>
    startProgram(t, 'kvcli', ['-h', cluster.addresses[1]!, '--timeout', '10s', 'redis', ...words]);
  t.matchStrict(await redis('PUBLISH', 'news', 'from Redis').ended(), { code: 0 });
  const subscriber = redis('SUBSCRIBE', 'news');
  await subscriber.says(/news/);
  t.equal(await kv.publish('news', 'from the library'), 2);
  await subscriber.says(/from the library/);
  const count = kv.script("local n = redis.call('INCR', KEYS[1]) redis.call('PUBLISH', KEYS[1], n) return n");
  const keys = ['count:a'];
  t.equal(await count.run({ keys }), 1);
  await until('the messages', () => seen.length >= 3);
  t.strictSame(seen.splice(0), ['news=from Redis', 'news=from the library', 'count:*>count:a=1']);

  await cluster.kill('n1');
  const read = "return redis.call('GET', KEYS[1])";
  t.equal(await kv.eval(read, { keys, readOnly: true }), '1');
  await until('the gap', () => seen.length > 0);
  t.equal(await count.runBuffer({ keys }), 2);
  t.strictSame(await kv.evalBuffer(read, { keys }), Uint8Array.of(0x32));
  t.equal(await kv.publish('news', 'after'), 2);
  await until('the later messages', () => seen.length >= 3);
  t.strictSame(seen, ['reconnected', 'count:*>count:a=2', 'news=after']);

  const second = await kv.subscribe('count:a');
  t.equal(await kv.publish('count:a', ''), 2);
  subscription.close();
  await second[Symbol.asyncDispose]();
  await until('both have unsubscribed', async () => (await kv.publish('count:a', '')) === 0);
  t.strictSame([seen.at(-1), (await second.next()).done], ['ended', true]);
});
