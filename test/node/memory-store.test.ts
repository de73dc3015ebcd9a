/** A node with `--storage memory`: its files, with their garbage, count against its memory limit. */
import t from 'tap';
import type { DiskRoom, StorageEngine } from '../../src/ports/storage-engine.ts';
import { CacheCluster, MIB, named } from '../features/eviction/cache/cache-cluster.ts';

/** It leaves 10 MiB after the reserve. */
const LIMIT_BYTES = 28 * MIB;
const VALUE = 'v'.repeat(7000);

/** The process takes exactly as much memory as its files. */
async function start(limitBytes = LIMIT_BYTES) {
  const node = await CacheCluster.inMemory(limitBytes);
  const [{ memory }, disk] = [node.cluster.machine('a'), node.cluster.disk('a')];
  Object.defineProperty(memory, 'liveBytes', { get: () => disk.usedBytes });
  const peak = { bytes: 0 };
  const write = async (keys: readonly string[], pauseMs: number) => {
    for (let at = 0; at < keys.length; at += 50) {
      await node.set(keys.slice(at, at + 50), VALUE);
      peak.bytes = Math.max(peak.bytes, disk.usedBytes);
      await node.cluster.run(pauseMs);
    }
  };
  return { node, memory, disk, peak, write };
}

t.test('overwrites stay within the limit, and their garbage causes no refusal or eviction', async (t) => {
  const { node, peak, write } = await start();
  const keys = named('c:', 850);
  await write(keys, 500);
  // Each round leaves half of a file's values live, so only a merge frees the others.
  for (let round = 0; round < 8; round++)
    await write(
      keys.filter((_, i) => ((i >> round) & 1) === 0),
      300,
    );
  t.ok(peak.bytes < 10 * MIB, `the files took at most ${peak.bytes} bytes`);
  t.strictSame([node.errors, node.total('evicted'), await node.missing(keys)], [[], 0, []]);
});

t.test('a full node refuses new keys, serves overwrites, and has room again after deletes', async (t) => {
  const { node, peak, write } = await start();
  const keys = named('k:', 1700);
  await write(keys, 500);
  t.matchStrict(node.errors.splice(0)[0], /^-OOM node a is out of memory/);
  const missing = new Set(await node.missing(keys));
  const stored = keys.filter((key) => !missing.has(key));
  t.ok(stored.length > 1300, `it holds ${stored.length} keys`);
  await write(
    stored.filter((_, i) => i % 3 === 0),
    0,
  );
  t.strictSame(node.errors, []);
  t.ok(peak.bytes < LIMIT_BYTES * 0.6, `the files took at most ${peak.bytes} bytes`);
  await node.send(stored.filter((_, i) => i % 4 === 0).map((key) => ['DEL', key]));
  await node.cluster.run(4000);
  t.strictSame(await node.send([['SET', 'new', VALUE]]), ['+OK']);
});

t.test('a cache that receives three times the memory refuses no write', async (t) => {
  const { node, peak, write } = await start();
  await write(named('c:', 4000), 500);
  t.strictSame(node.errors, []);
  const kept = 4000 - node.total('evicted');
  t.ok(kept > 900 && kept < 1400, `it keeps ${kept} keys`);
  t.ok(peak.bytes < LIMIT_BYTES / 2, `the files took at most ${peak.bytes} bytes`);
});

t.test('without a limit, the data counts against the heap limit', async (t) => {
  const { node, memory, write } = await start(0);
  memory.heapLimitBytes = MIB;
  await write(named('k:', 150), 3000);
  t.matchStrict(await node.send([['SET', 'new', 'v']]), [/^-OOM/]);
});

t.test('without a limit, writes wait for merges once most of the store is garbage', async (t) => {
  const { node } = await start(0);
  const engine = node.cluster.machine('a').parts!.storage.engine as StorageEngine;
  let room: DiskRoom | undefined;
  engine.onRoom = (latest) => (room = latest);
  const hasRoom = async (liveBytes: number, diskBytes: number) => {
    Object.defineProperty(engine, 'use', {
      value: { ...engine.use, liveBytes, diskBytes },
      configurable: true,
    });
    await node.cluster.run(1000);
    return room === undefined || room.freeBytes > room.mergeBytes;
  };
  t.strictSame(
    [await hasRoom(MIB, 100 * MIB), await hasRoom(MIB, 300 * MIB), await hasRoom(500 * MIB, 1000 * MIB)],
    [true, false, true],
  );
});

t.test('the status names no disk and no capacity', async (t) => {
  const { storage, memory } = (await start()).node.status();
  t.strictSame([storage!.diskBytes, memory!.capacityKeys], [undefined, 0]);
});
