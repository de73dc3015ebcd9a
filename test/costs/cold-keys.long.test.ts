/** The file reads of requests for keys that no cache holds. Node a coordinates them. */
import t from 'tap';
import { ColdCluster, VALUE } from '../support/cold-cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { costsOf, disksOf } from './meter.ts';

const KEYS = Array.from({ length: 16 }, (_, i) => `key${i}`);
const NO_READS = [0, 0, 0];
const ONE_PER_KEY = [KEYS.length, 0, 0];

const cold = await ColdCluster.start();
const { cluster } = cold;

/** One key at a time, because a node reads neighbouring records together. */
function readsOf(expected: string, command: string, ...args: string[]): Promise<number[]> {
  return cold.readsOf(async () => {
    for (const key of KEYS)
      t.matchStrict(await cold.send('a', [key], command, ...args), [new RegExp(expected)]);
  });
}

function setPageCacheShare(share: number): void {
  for (const disk of disksOf(cluster)) disk.setPageCacheShare(share);
}

for (const [kind, ttl] of Object.entries({ 'without a TTL': [], 'with a TTL': ['EX', '31536000'] }))
  for (const [where, share] of Object.entries({ 'in the page cache': 1, 'on the disk': 0 }))
    t.test(`a set reads no file and a get reads one: ${kind}, ${where}`, async (t) => {
      setPageCacheShare(share);
      await cold.store(KEYS, ...ttl);
      t.strictSame(await readsOf('OK', 'SET', VALUE, ...ttl), NO_READS, 'set');
      await cold.evict();
      t.strictSame(await readsOf(VALUE, 'GET'), ONE_PER_KEY, 'get');
    });

t.test('gets from the page cache share one message and one reply in each pass', async (t) => {
  setPageCacheShare(1);
  const redis = await RespClient.connect(cluster, 'a');
  for (const [mode, passes] of [
    ['fenced', 1],
    ['strict', 2],
  ] as const) {
    await cold.store(KEYS);
    await redis.run('QUORAL', 'PIPELINE', mode);
    const { peerMessages } = await costsOf(cluster, () => redis.pipeline(KEYS.map((key) => ['GET', key])));
    t.equal(peerMessages, 2 * passes, mode);
  }
});

t.test('a set after a plain delete reads no file', async (t) => {
  const client = cluster.client('a');
  await cluster.until(Promise.all(KEYS.map((key) => client.delete(key, { quorum: 2 }))));
  await cold.evict();
  t.strictSame(await readsOf('OK', 'SET', VALUE), NO_READS);
});

t.test('a two-phase set reads no file', async (t) => {
  await cold.store(KEYS);
  await cluster.stop('c');
  await cluster.run(1000);
  const before = (await cluster.requests('a')).carefulWrites!;
  t.strictSame(await readsOf('OK', 'SET', VALUE), NO_READS);
  t.equal((await cluster.requests('a')).carefulWrites, before + KEYS.length);
  await cluster.until(cluster.start('c'));
  await cluster.run(3000);
});

for (const end of ['stop', 'crash'] as const)
  t.test(`the same counts hold two seconds after a ${end} and a start`, async (t) => {
    await cold.store(KEYS);
    for (const name of cluster.names) await cluster[end](name);
    await cluster.until(Promise.all(cluster.names.map((name) => cluster.start(name))));
    await cluster.run(2000);
    t.strictSame(await readsOf(VALUE, 'GET'), ONE_PER_KEY, 'get');
    t.strictSame(await readsOf('OK', 'SET', VALUE), NO_READS, 'set');
  });
