/** Slots as full as those of a large node, on disks so slow that reading one takes longer than any timeout. */
import t from 'tap';
import type { NodeOptions } from '../../src/node/options.ts';
import { EntryReader } from '../../src/storage/log/entry-reader.ts';
import { type Reply, show } from '../clients/resp-reply.ts';
import { disksOf } from '../costs/meter.ts';
import { BackupClient } from '../support/backup-client.ts';
import type { Cluster } from '../support/cluster.ts';
import { ColdCluster } from '../support/cold-cluster.ts';
import { denseKeys } from '../support/dense-keys.ts';
import { RespClient } from '../support/resp-client.ts';

type Bulk = Reply & { bytes: Buffer };

const MINUTES_MS = 600_000;
const bytesOf = (key: string) => Buffer.from(key, 'latin1');

async function filled(
  keys: readonly string[],
  value: string,
  options: Partial<NodeOptions> = {},
): Promise<Cluster> {
  const { cluster } = await ColdCluster.start({ firstScrubMs: Infinity, ...options });
  const redis = await RespClient.connect(cluster, 'a');
  for (let at = 0; at < keys.length; at += 100)
    await cluster.until(
      Promise.all(keys.slice(at, at + 100).map((key) => redis.ask('SET', bytesOf(key), value))),
    );
  await cluster.run(1000);
  return cluster;
}

/** Each key takes a read of its own, and the engine makes 16 at a time. */
async function slowSlot(readMs: number) {
  const keys = denseKeys(7, 1000);
  const cluster = await filled(keys, 'v'.repeat(22_000));
  for (const disk of disksOf(cluster)) disk.readMs = readMs;
  return { cluster, keys };
}

/** @returns the keys, and the most that one call has returned. */
async function scanAll(
  cluster: Cluster,
  beforeCall: (redis: RespClient) => Promise<unknown>,
  command = ['SCAN'],
) {
  const redis = await RespClient.connect(cluster, 'b');
  const keys: string[] = [];
  let [cursor, most] = ['0', 0];
  do {
    await beforeCall(redis);
    const reply = (await cluster.until(redis.ask(...command, cursor), MINUTES_MS))!;
    if (reply.kind !== 'array') throw new Error(show(reply));
    const [next, { items }] = reply.items as [Bulk, Reply & { items: Bulk[] }];
    keys.push(...items.map(({ bytes }) => bytes.toString('latin1')));
    [cursor, most] = [next.bytes.toString(), Math.max(most, items.length)];
  } while (cursor !== '0');
  return { keys: keys.sort(), most };
}

t.test('SCAN returns a large slot in parts, and reads each record about twice beside writes', async (t) => {
  const keys = [...denseKeys(0, 6000), ...denseKeys(1, 3000)];
  const cluster = await filled(keys, 'v');
  const reads = t.capture(EntryReader.prototype, 'read', EntryReader.prototype.read);
  let calls = 0;
  const scanned = await scanAll(cluster, (redis) => redis.run('SET', bytesOf(keys[calls++]!), 'w'));
  t.ok(scanned.keys.join() === keys.toSorted().join(), 'every key once');
  t.ok(scanned.most < 1500, `${scanned.most} keys in one reply`);
  const perReplica = reads().reduce((sum, { args }) => sum + args[0].length, 0) / keys.length / 2;
  t.ok(perReplica < 3, `${perReplica} reads of each record`);

  const script = ['EVAL', "return redis.call('SCAN', ARGV[1], 'COUNT', 900)", '0'];
  const inScripts = await scanAll(cluster, async () => {}, script);
  t.ok(inScripts.keys.join() === scanned.keys.join(), 'also in a script');
  const inScript = reads().reduce((sum, { args }) => sum + args[0].length, 0) / keys.length / 2;
  t.ok(inScript < 3, `${inScript} reads of each record`);
});

t.test('a replaced disk is refilled, and its source reads the slot once', async (t) => {
  const { cluster, keys } = await slowSlot(300);
  const reads = () =>
    disksOf(cluster)
      .slice(0, 2)
      .reduce((sum, disk) => sum + disk.fileReads, 0);
  cluster.crash('c');
  cluster.loseDisk('c');
  disksOf(cluster)[2]!.readMs = 0;
  const before = reads();
  await cluster.until(cluster.start('c'));
  await cluster.eventually(async () => (await cluster.status('c')).state === 'serving', MINUTES_MS);
  t.equal(cluster.machine('c').node!.status().memory!.keys, cluster.machine('a').node!.status().memory!.keys);
  t.ok(reads() - before < 2.5 * keys.length, `${reads() - before} reads: each key, and then its value`);
});

t.test('a scan and a backup finish, although a sort takes seven seconds, and a seek over one', async (t) => {
  const { cluster, keys } = await slowSlot(110);
  t.ok((await scanAll(cluster, async () => {})).keys.join() === keys.toSorted().join());
  const backup = await new BackupClient(cluster, 'a').begin();
  t.equal((await backup.read()).size, keys.length);
});

t.test('anti-entropy repairs slot 255 beside a large slot 256', async (t) => {
  const cluster = await filled([...denseKeys(255, 200), ...denseKeys(256, 2100)], 'v', { hintsMax: 0 });
  const count = (name: string) => cluster.machine(name).node!.status().memory!.keys;
  await cluster.stop('c');
  const redis = await RespClient.connect(cluster, 'a');
  t.equal(await redis.run('SET', bytesOf(denseKeys(255, 201).at(-1)!), 'v'), '+OK');
  await cluster.run(2000);
  await cluster.until(cluster.start('c'));
  await cluster.eventually(() => count('c') === count('a'), 120_000);
});
