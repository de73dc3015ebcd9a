/** While the files are cold, no request reads them on the main thread. */
import t from 'tap';
import { connected } from '../client/on-cluster.ts';
import { show } from '../clients/resp-reply.ts';
import { ColdCluster, VALUE } from '../support/cold-cluster.ts';
import { Follower } from '../support/follower.ts';
import { RespClient } from '../support/resp-client.ts';
import { disksOf } from './meter.ts';

// After a setup in groups, the write to the large hash would read no file even while they are warm.
const cold = await ColdCluster.start({ pageBytes: 256, redisPipeline: 'fenced' });
const { cluster } = cold;
const redis = await RespClient.connect(cluster, 'a');
const KEYS = Array.from({ length: 44 }, (_, i) => `key${i}`);
const FIELDS = Array.from({ length: 200 }, (_, i) => [`field${i}`, VALUE]).flat();

async function run(commands: string[][]): Promise<string> {
  return show((await cluster.until(redis.pipeline(commands))).at(-1)!);
}

await run([
  ['HSET', 'small', 'f', 'v'],
  ['HSET', 'other', 'f', 'v'],
  ['HSET', 'paged', ...FIELDS],
]);
await cold.store(KEYS);
await run([['QUORAL', 'PIPELINE', 'strict']]);

async function costOf(commands: string[][], isCold: boolean, afterMs = 50) {
  await cold.evict();
  for (const disk of disksOf(cluster)) disk.setCold(() => isCold);
  const blocking = () => disksOf(cluster).reduce((sum, disk) => sum + disk.blockingReads, 0);
  const before = blocking();
  const reply = await run(commands);
  await cluster.run(afterMs);
  const reads = blocking() - before;
  for (const disk of disksOf(cluster)) disk.setCold(() => false);
  return { reply, reads };
}

/** Each case runs on warm files first, to show that it would read. */
const CASES: Record<string, (key: string, other: string) => [commands: string[][], reply: RegExp]> = {
  'an atomic operation': (key) => [[['APPEND', key, 'x']], /^:101$/],
  'a delete': (key) => [[['DEL', key]], /^:1$/],
  'a failed condition': (key) => [[['SET', key, 'v', 'NX']], /^\$-1$/],
  'a transaction': (key, other) => [
    [['MULTI'], ['APPEND', key, 'x'], ['APPEND', other, 'y'], ['EXEC']],
    /101.*101/,
  ],
  'a group': (key, other) => [
    [
      ['APPEND', key, 'x'],
      ['GET', other],
      ['DEL', other],
    ],
    /^:1$/,
  ],
  'a script with an undeclared key': (key) => [
    [['EVAL', "return redis.call('STRLEN', ARGV[1])", '0', key]],
    /^:100$/,
  ],
  'a set of a key without a logged version': (key) => [
    [['SET', key.endsWith('0') ? 'small' : 'other', 'v']],
    /OK/,
  ],
  'a write to a large hash': (key) => [[['HSET', 'paged', `field${key.slice(3)}`, 'v']], /^:0$/],
  'a listing': () => [[['KEYS', 'key39*']], /key39/],
};

let next = 0;
for (const [name, make] of Object.entries(CASES))
  await t.test(name, async (t) => {
    for (const isCold of [false, true]) {
      const [commands, expected] = make(KEYS[next++]!, KEYS[next++]!);
      const { reply, reads } = await costOf(commands, isCold);
      t.matchStrict(reply, expected);
      t.equal(reads === 0, isCold, `${reads} blocking reads, ${isCold ? 'cold' : 'warm'}`);
    }
  });

await t.test('the sweep of a large hash', async (t) => {
  const freed = () => cluster.names.map((name) => cluster.machine(name).node!.status().storage!.pages.freed);
  for (const isCold of [false, true]) {
    await run([
      ['HSET', 'paged', ...FIELDS.slice(0, 80).map((text) => (text === VALUE ? `${isCold}` : text))],
    ]);
    const before = freed();
    const { reads } = await costOf([['PING']], isCold, 8000);
    t.ok(freed().every((pages, i) => pages > before[i]!));
    t.equal(reads === 0, isCold, `${reads} blocking reads, ${isCold ? 'cold' : 'warm'}`);
  }
});

await t.test('a plain write whose record an increment must copy', async (t) => {
  const kv = await connected(cluster);
  const follower = new Follower(kv);
  await cluster.until(follower.takeFull());
  await run([['SET', 'changed', 'v']]);
  await cluster.until(kv.beginIncrement({ follower: 'follower', since: follower.moment, isDue: true }));
  for (const count of [1, 3])
    for (const isCold of [false, true]) {
      const sets = Array.from({ length: count }, () => ['SET', KEYS[next++]!, 'v']);
      const { reads } = await costOf(sets, isCold);
      t.equal(reads === 0, isCold, `${reads} blocking reads for ${count} keys, ${isCold ? 'cold' : 'warm'}`);
    }
});
