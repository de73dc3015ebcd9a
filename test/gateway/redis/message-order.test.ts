/** The messages of transactions on a common key follow the order of their commits, through whichever nodes they run. */
import t from 'tap';
import { CLAIMED_KEYS_MAX } from '../../../src/base/limits.ts';
import type { Cluster } from '../../support/cluster.ts';
import { longTest } from '../../support/long-test.ts';
import { RespClient } from '../../support/resp-client.ts';
import { formCluster, pipeline, sendAll, subscriber, takePayloads } from './pubsub-rig.ts';

const BODY = "redis.call('SET', KEYS[1], ARGV[1]); redis.call('PUBLISH', 'news', ARGV[1])";
const LIBRARY = `#!lua name=news\nredis.register_function('announce', function(KEYS, ARGV) ${BODY} end)`;
const COUNT = "redis.call('PUBLISH', 'news', redis.call('INCR', KEYS[1]))";

const FORMS: Record<string, (value: string) => string[][]> = {
  script: (value) => [['EVAL', BODY, '1', 'k', value]],
  'script with an undeclared key': (value) => [['EVAL', BODY.replace('KEYS[1]', "'k'"), '0', value]],
  function: (value) => [['FCALL', 'announce', '1', 'k', value]],
  MULTI: (value) => [['MULTI'], ['SET', 'k', value], ['PUBLISH', 'news', value], ['EXEC']],
};

const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i + 1));

/** Messages from b to the subscriber's node d are slow, so those of a later commit through c would overtake them. */
async function setUp(slowMs: number) {
  const cluster = await formCluster({ nodes: ['a', 'b', 'c', 'd'] });
  const listener = await subscriber(cluster, 'd', 'SUBSCRIBE news');
  const [b, c] = [await RespClient.connect(cluster, 'b'), await RespClient.connect(cluster, 'c')];
  cluster.network.setDelayOneWay('b', 'd', [slowMs, slowMs]);
  return { cluster, listener, b, c };
}

async function timed(cluster: Cluster, act: () => Promise<unknown>): Promise<number> {
  const startMs = cluster.clock.monotonicMs();
  await act();
  return cluster.clock.monotonicMs() - startMs;
}

t.test('a subscriber ends on the value that the key has', async (t) => {
  const { cluster, listener, b, c } = await setUp(200);
  await c.run('FUNCTION', 'LOAD', LIBRARY);
  for (const [name, form] of Object.entries(FORMS))
    for (const between of [[], [['SET', 'k', 'plain']]]) {
      await cluster.run(3000);
      sendAll(b, form('first'));
      await cluster.run(100);
      await pipeline(cluster, c, [...between, ...form('second')]);
      await cluster.run(1000);
      const payloads = takePayloads(listener);
      t.strictSame([...payloads].sort(), ['first', 'second']);
      t.equal(
        await c.run('GET', 'k'),
        `"${payloads.at(-1)}"`,
        `${name}, ${between.length} plain writes between`,
      );
    }
});

t.test('a contended counter is published in order, also by the arbiter', async (t) => {
  const { cluster, listener, b, c } = await setUp(20);
  const count = async (client: RespClient) => {
    for (let i = 0; i < 20; i++) await client.ask('EVAL', COUNT, '2', 'n', 'other');
  };
  await cluster.until(Promise.all([count(b), count(c)]));
  t.strictSame(takePayloads(listener), numbers(40));
});

t.test('pipelined scripts on many keys publish in order, and share round trips', async (t) => {
  const { cluster, listener, b } = await setUp(20);
  const scripts = numbers(200).map((n) => ['EVAL', BODY, '1', `k${n}`, n]);
  await pipeline(cluster, b, scripts);
  t.strictSame(takePayloads(listener), numbers(200));
  const tookMs = await timed(cluster, () => pipeline(cluster, b, scripts));
  t.strictSame(takePayloads(listener), numbers(200));
  t.ok(tookMs < (200 * 20) / 3, `${tookMs} ms`);
});

for (const mode of ['STRICT', 'FENCED'])
  t.test(`in ${mode} mode, scripts share attempts although earlier ones have not published`, async (t) => {
    const { cluster, listener, b } = await setUp(20);
    const { transactionCounters } = cluster.machine('b').node!.host!.service;
    const source = `${BODY.replace('; ', '; if ARGV[1] % 3 ~= 1 then ')} end`;
    await b.run('QUORAL', 'PIPELINE', mode);
    await pipeline(
      cluster,
      b,
      numbers(200).map((n) => ['EVAL', source, '1', `k${n}`, n]),
    );
    t.strictSame(
      takePayloads(listener),
      numbers(200).filter((n) => Number(n) % 3 !== 1),
    );
    t.equal(await b.run('DBSIZE'), ':200');
    t.ok(transactionCounters.attempts < 20, `${transactionCounters.attempts} attempts`);
  });

t.test('what may delay a key', async (t) => {
  const { cluster, listener, b, c } = await setUp(1);
  const publish = (client: RespClient) => timed(cluster, () => client.run('EVAL', COUNT, '1', 'n'));
  listener.stopReading();
  t.ok((await publish(b)) + (await publish(c)) < 200, 'not a subscriber that does not read');
  cluster.pause('d');
  await cluster.run(300);
  sendAll(b, [['EVAL', COUNT, '1', 'n']]);
  await cluster.run(400);
  t.ok((await timed(cluster, () => c.run('INCR', 'n'))) < 300, 'a stalled node delays no other write');
  t.ok((await publish(c)) < 3500, 'and one that publishes only for the stated time');
  t.notMatch([...b.replies, ...c.replies].join(), /-[A-Z]/);
});

longTest('a transaction with more keys than a turn covers keeps its place', async (t) => {
  const { cluster, listener, b, c } = await setUp(1);
  const keys = numbers(CLAIMED_KEYS_MAX + 10).map((n) => `k${n}`);
  for (const key of [keys[0]!, keys.at(-1)!]) {
    const sets = keys.flatMap((each) => [each, 'first']);
    const before = b.replies.length;
    // Only the message is slow, because d is also a replica.
    cluster.network.onWrite = (_socket, bytes) => {
      if (!Buffer.from(bytes).includes('messages')) return;
      cluster.network.onWrite = undefined;
      cluster.network.setDelayOneWay('b', 'd', [700, 700]);
      sendAll(c, [['EVAL', BODY, '1', key, 'second']]);
    };
    sendAll(b, [['MULTI'], ['MSET', ...sets], ['PUBLISH', 'news', 'first'], ['EXEC']]);
    await cluster.eventually(() => b.replies.length === before + 4 && listener.replies.length === 2);
    t.strictSame(takePayloads(listener), ['first', 'second'], key);
    cluster.network.setDelayOneWay('b', 'd', undefined);
    await cluster.run(5000);
  }
});

t.test('in RESP3, a connection gets its own message after the reply', async (t) => {
  const cluster = await formCluster();
  cluster.network.pieceBytesMax = 0;
  const other = await subscriber(cluster, 'b', 'SUBSCRIBE news');
  const client = await subscriber(cluster, 'a', 'HELLO 3');
  await client.lines('SUBSCRIBE news');
  for (const [commands, expected] of [
    [['PUBLISH news x', 'PUBLISH news y'], ':2 x :2 y'],
    [['MULTI', 'PUBLISH news x', 'EXEC'], '+OK +QUEUED [:2] x'],
    [['MULTI', 'INCR n', 'PUBLISH news x', 'EXEC'], '+OK +QUEUED +QUEUED [:1, :2] x'],
    [[['EVAL', `${BODY}; return 7`, '1', 'k', 'x']], ':7 x'],
  ] as const) {
    client.replies.length = 0;
    sendAll(client, commands);
    await cluster.run(200);
    t.equal(takePayloads(client).join(' '), expected);
  }
  t.equal(other.replies.length, 5);
});
