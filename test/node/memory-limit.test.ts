/** The backstop: a node whose measured memory is near its limit, with readings that the test sets. */
import t from 'tap';
import type { ReportedStatus } from '../../src/base/node-status.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { conditionTexts } from '../monitoring/condition-texts.ts';
import { BackupClient } from '../support/backup-client.ts';
import { Cluster } from '../support/cluster.ts';
import { numberedKeys, writeKeys } from '../support/many-keys.ts';
import { RespClient } from '../support/resp-client.ts';

const MIB = 1024 * 1024;
const OUT_OF_MEMORY = /OOM node a is out of memory/;

/** The default leaves 100 MiB after the reserve. */
async function limitedNode(limitMib = 104) {
  const options = { replicas: 1, cacheBytes: 4 * MIB, memoryLimitBytes: limitMib * MIB };
  const cluster = await Cluster.formed({ nodes: ['a'], options });
  const redis = await RespClient.connect(cluster, 'a');
  const { memory } = cluster.machine('a');
  const status = async () => (await cluster.status('a')).memory as { state: string; cacheLimitBytes: number };
  const use = async (mib: number, forMs = 3500) => {
    memory.liveBytes = mib * MIB;
    await cluster.run(forMs);
    const { state, cacheLimitBytes } = await status();
    return `${state}, cache ${Math.round(cacheLimitBytes / MIB)}`;
  };
  const warnings = async () =>
    conditionTexts([{ name: 'a', address: '', status: (await cluster.status('a')) as ReportedStatus }]).join(
      '\n',
    );
  return { cluster, redis, memory, use, warnings };
}

t.test('the cache shrinks first, then new keys are refused, and both recover with hysteresis', async (t) => {
  const { redis, use, warnings } = await limitedNode();
  await redis.lines('SET one 1', 'SET two 2');
  t.equal(await use(91), 'ok, cache 4');
  t.equal(await use(95), 'low, cache 2');
  t.matchStrict(
    await warnings(),
    /low on memory \(2 of [\d,]+ keys, 95.0 MiB of 104.0 MiB\): .* raise --max-memory/,
  );
  t.equal(await redis.run('SET', 'three', '3'), '+OK');

  t.equal(await use(99), 'full, cache 2');
  t.matchStrict(await warnings(), /out of memory .* new keys are refused/);
  t.matchStrict(await redis.lines('SET new v', 'GET one', 'SET one 9', 'DEL two'), [
    OUT_OF_MEMORY,
    /1/,
    '+OK',
    /1/,
  ]);
  t.equal(await use(97.5), 'full, cache 2');
  t.equal(await use(95, 1000), 'low, cache 2', 'the end of a brief shortage needs no deletes');
  t.equal(await redis.run('SET', 'new', 'v'), '+OK');
  t.equal(await use(50), 'ok, cache 2', 'the cache does not grow at once');
  t.equal(await use(50, 60_000), 'ok, cache 4');
});

t.test('a full node collects garbage before it serves a page of a scan or backup', async (t) => {
  const { cluster, redis, memory, use } = await limitedNode();
  await redis.run('SET', 'k', 'v');
  const backup = await new BackupClient(cluster, 'a').begin();
  for (const read of [() => redis.run('SCAN', '0'), () => backup.read(1)]) {
    await use(99, 1000);
    // The first check after a collection only sets the baseline.
    await redis.run('SCAN', '0');
    memory.garbageBytes = 10 * MIB;
    await read();
    t.equal(memory.garbageBytes, 0);
  }
});

t.test('garbage is collected instead of refusing keys, and collections are paced', async (t) => {
  const { cluster, memory, use } = await limitedNode();
  await use(40);
  t.equal(memory.collections, 0);
  const levels = new Set<string>();
  memory.garbageBytes = 59 * MIB;
  for (let i = 0; i < 30; i++) {
    await cluster.run(100);
    levels.add(cluster.machine('a').node!.space!.levelOf('memory'));
  }
  t.strictSame([[...levels], memory.collections], [['enough'], 1]);
  await use(99, 20_000);
  t.ok(memory.collections > 2 && memory.collections <= 12, `${memory.collections} collections`);
});

t.test('fast-growing garbage is collected before it reaches the limit', async (t) => {
  const { cluster, memory, use } = await limitedNode();
  await use(93);
  let peakBytes = 0;
  for (let i = 0; i < 100; i++) {
    memory.garbageBytes += 0.75 * MIB;
    peakBytes = Math.max(peakBytes, memory.liveBytes + memory.garbageBytes);
    await cluster.run(100);
  }
  t.ok(peakBytes < 104 * MIB, `${peakBytes} bytes`);
});

t.test('a shortage ends within a second of its cause, although garbage is left', async (t) => {
  const { memory, use } = await limitedNode();
  t.equal(await use(110, 1100), 'full, cache 2');
  memory.garbageBytes = 9 * MIB;
  t.equal(await use(90, 1000), 'ok, cache 2');
});

t.test('a store that exceeds the limit at startup serves reads and refuses new keys', async (t) => {
  const { cluster, redis, memory } = await limitedNode();
  await redis.run('SET', 'one', '1');
  await cluster.stop('a');
  memory.liveBytes = 150 * MIB;
  await cluster.until(cluster.start('a'));
  const again = await RespClient.connect(cluster, 'a');
  t.matchStrict(await again.lines('SET new v', 'GET one', 'DEL one'), [OUT_OF_MEMORY, /1/, /1/]);
});

t.test('without a limit, only the heap limit refuses keys', async (t) => {
  const { redis, memory, use, warnings } = await limitedNode(0);
  t.equal(await use(100_000), 'ok, cache 4');
  memory.heapBytes = memory.heapLimitBytes * 0.8;
  t.equal(await use(100), 'full, cache 4');
  t.matchStrict(await redis.run('SET', 'new', 'v'), OUT_OF_MEMORY);
  t.matchStrict(await warnings(), /JavaScript heap: .* --max-old-space-size/);
  memory.heapBytes = 0;
  t.equal(await use(100), 'ok, cache 4');
});

t.test('Redis clients see the use and the limit', async (t) => {
  const { redis, memory, use } = await limitedNode();
  await use(10);
  t.matchStrict(await redis.run('CONFIG', 'GET', 'maxmemory'), /109051904/);
  t.matchStrict(await redis.run('INFO', 'memory'), /used_memory:10485760\D.*maxmemory:109051904\D/s);
  memory.limitBytes = 200 * MIB;
  await use(10);
  t.matchStrict(await redis.run('CONFIG', 'GET', 'maxmemory'), /209715200/);
});

async function grownCache(options: Partial<NodeOptions> = {}) {
  const growth = { cacheBytes: 2 * MIB, cacheGrowthBytes: 256 * MIB, ...options };
  const cluster = new Cluster({ nodes: ['a'], options: { replicas: 1, ...growth } });
  cluster.disk('a').limitTo(2 ** 34);
  await cluster.until(cluster.start('a'));
  const keys = numberedKeys(400);
  const writeAll = async () => {
    for (let at = 0; at < keys.length; at += 100) {
      await writeKeys(cluster, 'a', keys.slice(at, at + 100), 'v'.repeat(30_000));
      await cluster.run(1000);
    }
  };
  const cacheMib = async () => {
    await cluster.run(3000);
    return Math.round(cluster.machine('a').node!.status().memory!.cacheLimitBytes / MIB);
  };
  await writeAll();
  return { cluster, keys, writeAll, cacheMib, memory: cluster.machine('a').memory };
}

t.test(
  'a grown cache gives memory back to a machine that runs out, and does not take it again',
  async (t) => {
    const { cluster, keys, cacheMib, memory, writeAll } = await grownCache();
    t.ok((await cacheMib()) > 12);
    memory.availableBytes = 40 * MIB;
    t.equal(await cacheMib(), 2);
    await cluster.restart('a');
    await writeAll();
    t.equal(await cacheMib(), 2, 'after a restart');
    memory.availableBytes = 8192 * MIB;
    t.ok((await cacheMib()) > 12);
    await writeKeys(cluster, 'a', keys);
    t.equal(await cacheMib(), 2, 'it also shrinks with the data');
  },
);

t.test('the cache follows a raised container limit', async (t) => {
  const { cacheMib, memory } = await grownCache({ memoryLimitBytes: 256 * MIB, cacheGrowthShare: 1 / 32 });
  const before = await cacheMib();
  memory.limitBytes = 512 * MIB;
  t.equal(await cacheMib(), 2 * before);
});

t.test('a store of large collections caches all their pages', async (t) => {
  const options = { replicas: 1, cacheBytes: MIB, cacheGrowthBytes: 256 * MIB };
  const cluster = new Cluster({ nodes: ['a'], options });
  const disk = cluster.disk('a');
  disk.limitTo(2 ** 34);
  await cluster.until(cluster.start('a'));
  const redis = await RespClient.connect(cluster, 'a');
  const keys = numberedKeys(8);
  for (const key of keys) await redis.run('RPUSH', key, ...Array(500).fill('v'.repeat(1500)));
  const readsOfAll = async () => {
    const before = disk.fileReads;
    for (const key of keys) await redis.run('LPOS', key, 'absent');
    await cluster.run(1000);
    return disk.fileReads - before;
  };
  await readsOfAll();
  await readsOfAll();
  t.ok((await readsOfAll()) < 100, 'of 4,000 pages');
});
