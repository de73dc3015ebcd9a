/** A real node is loaded to the capacity of `--max-memory`: it refuses new keys, stays below the limit, and resumes after deletes. */
import { Redis } from 'ioredis';
import t from 'tap';
import { processBytes } from '../../bench/servers/process-memory.ts';
import type { KvError } from '../../src/base/errors.ts';
import { missingVariables } from '../../src/os/memory-settings.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { skip } from '../support/skip.ts';
import { until } from './program.ts';

const LIMIT_BYTES = 128 * 1024 * 1024;
const OPTIONS = ['--max-memory', '128MiB', '--replicas', '1', '--tombstone-grace', '15'];
const BATCH = 100;
/** Far more than fit. */
const BATCHES_MAX = 6000;
const TTL = { ttlMs: 3_600_000 };
const keysOf = (batch: number) => Array.from({ length: BATCH }, (_, i) => `${batch}:${i}:`.padEnd(100, 'k'));

const usedBytesOf = (cluster: RealCluster) => processBytes(cluster.node('n1').program.pid!, 'RssAnon')!;

t.test('a node that is loaded past its memory limit', { timeout: 600_000 }, async (t) => {
  if (process.platform !== 'linux') return skip(t, 'other systems also count the pages of files');
  const cluster = await RealCluster.start(t, 1, OPTIONS);
  const client = await cluster.client();
  let peakBytes = 0;
  // The status would miss a peak while the node is busy.
  const sampler = setInterval(() => {
    peakBytes = Math.max(peakBytes, usedBytesOf(cluster));
  }, 10);
  t.teardown(() => clearInterval(sampler));
  const memory = async () =>
    (await cluster.status('n1')).memory as { keys: number; capacityKeys: number; state: string };
  const load = async (batch: number): Promise<KvError[]> => {
    const results = await Promise.allSettled(keysOf(batch).map((key) => client.set(key, 'v', TTL)));
    return results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
  };

  let batches = 0;
  let refusal: KvError | undefined;
  while (refusal === undefined && batches < BATCHES_MAX)
    refusal = (await load(batches++)).find(({ code }) => code === 'NO_SPACE');
  t.matchStrict(refusal, { definite: true, message: /n1 is out of memory/ }, `after ${batches} batches`);
  const { keys, capacityKeys } = await memory();
  t.ok(Math.abs(keys / capacityKeys - 1) < 0.01, `${keys} of ${capacityKeys} keys`);
  for (let i = 0; i < 100; i++) await load(batches);
  t.ok(peakBytes < LIMIT_BYTES, `used at most ${peakBytes} bytes`);
  t.not(await client.get(keysOf(0)[0]!), undefined, 'reads work');

  for (let batch = 0; batch <= batches; batch++)
    await Promise.all(keysOf(batch).map((key) => client.delete(key)));
  const isEmpty = async () => ((await cluster.status('n1')).tombstones as { waiting: number }).waiting === 0;
  await until('the tombstones are collected', isEmpty, 120_000);
  await until('the shortage ends', async () => (await memory()).state !== 'full', 120_000);
  t.ok(peakBytes < LIMIT_BYTES, `used at most ${peakBytes} bytes while deleting and collecting`);
  t.strictSame(await load(0), [], 'new keys are stored again');
});

t.test('a full node with the lowest limit accepts keys after FLUSHALL', { timeout: 300_000 }, async (t) => {
  if (process.platform !== 'linux') return skip(t, 'other systems also count the pages of files');
  const cluster = await RealCluster.start(t, 1, OPTIONS);
  const redis = new Redis(`redis://${cluster.node('n1').address}`);
  t.teardown(() => redis.disconnect());
  const isRefused = async (batch: number): Promise<boolean> => {
    const results = await redis.pipeline(keysOf(batch).map((key) => ['set', key, 'v', 'EX', 3600])).exec();
    return results!.some(([error]) => error?.message.startsWith('OOM'));
  };
  let batches = 0;
  while (batches < BATCHES_MAX && !(await isRefused(batches))) batches++;
  t.ok(batches < BATCHES_MAX, 'the node is full');
  t.equal(await redis.flushall(), 'OK');
  await until('new keys are stored again', async () => !(await isRefused(batches)), 60_000);
  t.ok(usedBytesOf(cluster) < LIMIT_BYTES, `uses ${usedBytesOf(cluster)} bytes`);
});

t.test('a full cache makes way for a long script in time', async (t) => {
  if (process.platform !== 'linux') return skip(t, 'other systems also count the pages of files');
  // A node with a channel to its parent cannot start itself again with these.
  Object.assign(process.env, missingVariables(2 * LIMIT_BYTES));
  const cluster = await RealCluster.start(t, 1, ['--max-memory', '256MiB', '--replicas', '1']);
  const redis = new Redis(`redis://${cluster.node('n1').address}`);
  t.teardown(() => redis.disconnect());
  const value = 'v'.repeat(10_000);
  for (let first = 0; first < 10_000; first += 20)
    await redis.pipeline(Array.from({ length: 20 }, (_, i) => ['set', `k${first + i}`, value])).exec();
  let peakBytes = 0;
  const sampler = setInterval(() => {
    peakBytes = Math.max(peakBytes, usedBytesOf(cluster));
  }, 5);
  t.teardown(() => clearInterval(sampler));
  const keepValues =
    "local kept = {} for i = 1, 4000 do kept[i] = redis.call('get', 'k' .. i) .. i end return #kept";
  t.equal(await redis.eval(keepValues, 0), 4000);
  t.ok(peakBytes < 2 * LIMIT_BYTES, `used at most ${peakBytes} bytes`);
});
