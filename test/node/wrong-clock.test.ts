/** A clock in another year harms only its own node, and there is a way back from it. */
import t from 'tap';
import { encodeU64 } from '../../src/base/bytes.ts';
import { CLOCK_KEY } from '../../src/storage/keyspace.ts';
import { COUNTER_LIMIT, timeToWallMs, VERSION_TIME_MAX } from '../../src/version/version.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { longTest } from '../support/long-test.ts';

const YEAR_MS = 366 * 86_400_000;

async function set(cluster: Cluster, at: string, key: string, value = 'v', ttlMs = 0): Promise<string> {
  const client = cluster.client(at);
  const answer = await cluster.until(client.set(key, value, { ttlMs }));
  client.close();
  return brief(answer);
}

async function get(cluster: Cluster, at: string, key: string): Promise<string> {
  const client = cluster.client(at);
  const answer = await cluster.until(client.get(key));
  client.close();
  return brief(answer);
}

/** How far the version of a stored record is ahead of the true time. */
function aheadMs(cluster: Cluster, key: string): number {
  const record = cluster.names.map((name) => cluster.stored(name, key)).find((found) => found !== undefined);
  return timeToWallMs(record!.version.time) - cluster.clock.wallMs();
}

/** The last version that there is, less one. */
const LAST_TIME = VERSION_TIME_MAX - 20_000 * COUNTER_LIMIT - 1;

/** From now on the clock of a node cannot go on: it has been at the end of time. */
function endClock(cluster: Cluster, name: string): void {
  cluster.crash(name);
  cluster.disk(name).edit(CLOCK_KEY, encodeU64(LAST_TIME));
}

t.test('a node with an exhausted clock reports it, and blocks no peer', async (t) => {
  const cluster = await Cluster.formed();
  endClock(cluster, 'c');
  void cluster.start('c').catch(() => undefined);
  await cluster.run(5000);
  t.equal(await set(cluster, 'a', 'k'), 'done');
  t.equal(await set(cluster, 'b', 'k'), 'done');
  t.ok(aheadMs(cluster, 'k') < 60_000, 'versions are of today');
  t.equal(await set(cluster, 'c', 'last'), 'done', 'it has one version left');
  t.equal(await set(cluster, 'c', 'k'), 'CLOCK_NOT_READY!');
  t.equal(await get(cluster, 'c', 'k'), 'v', 'it answers reads');
  t.matchStrict(await cluster.status('c'), { clock: { problem: /versions are .* days ahead/ } });
  t.equal(await set(cluster, 'a', 'last'), 'CLOCK_NOT_READY?', 'nothing is higher');
  t.equal(await set(cluster, 'a', 'k'), 'done', 'and no node tries');
  await cluster.restart('a');
  t.equal(await set(cluster, 'a', 'k'), 'done', 'nor after a restart');
});

longTest('a cluster whose clocks are all exhausted recovers node by node', async (t) => {
  const cluster = await Cluster.formed();
  t.equal(await set(cluster, 'a', 'k', 'kept'), 'done');
  await cluster.run(3000);
  for (const name of cluster.names) endClock(cluster, name);
  for (const name of cluster.names) void cluster.start(name).catch(() => undefined);
  // They listen before a clock is ready, which one of them may never be.
  await cluster.run(1000);
  await cluster.linked();
  t.equal(await set(cluster, 'a', 'last'), 'done');
  t.equal(await set(cluster, 'a', 'other'), 'CLOCK_NOT_READY!');
  for (const name of cluster.names) {
    cluster.loseDisk(name);
    await cluster.until(cluster.start(name));
    await cluster.eventually(async () => (await cluster.status(name)).state === 'serving');
  }
  for (const name of cluster.names) t.equal(await set(cluster, name, 'other'), 'done');
  t.equal(await get(cluster, 'b', 'k'), 'kept');
  t.ok(aheadMs(cluster, 'other') < 60_000, 'versions are of today');
});

t.test(
  'a node that starts in the wrong year expires no record, and keeps writing once corrected',
  async (t) => {
    const cluster = await Cluster.formed();
    t.equal(await set(cluster, 'a', 'k', 'v', 3_600_000), 'done');
    cluster.crash('c');
    cluster.skew('c', 60 * YEAR_MS);
    await cluster.until(cluster.start('c'));
    await cluster.linked();
    t.equal(await get(cluster, 'c', 'k'), 'v');
    t.equal(await set(cluster, 'c', 'short', 'v', 60_000), 'done');
    t.equal(await get(cluster, 'a', 'short'), 'v');
    t.ok(aheadMs(cluster, 'short') < 60_000, 'versions are of today');
    t.matchStrict(await cluster.status('c'), {
      clock: { problem: /21960 days ahead of the majority of members/ },
    });
    cluster.skew('c', 0);
    await cluster.restart('c');
    await cluster.linked();
    t.equal(await set(cluster, 'c', 'k'), 'done');
    await cluster.run(60_000);
    t.equal(await get(cluster, 'c', 'short'), 'absent', 'a minute later');
  },
);

t.test('a new node in a wrong year joins, and does no harm', async (t) => {
  const cluster = await Cluster.formed();
  t.equal(await set(cluster, 'a', 'k', 'v', 3_600_000), 'done');
  cluster.add('d');
  cluster.skew('d', 60 * YEAR_MS);
  await cluster.until(cluster.start('d'));
  await cluster.linked();
  t.equal(await get(cluster, 'd', 'k'), 'v');
  t.equal(await set(cluster, 'd', 'k'), 'done');
  t.ok(aheadMs(cluster, 'k') < 60_000, 'versions are of today');
});

t.test('the clock of a running node leaps to another year and back', async (t) => {
  const cluster = await Cluster.formed();
  t.equal(await set(cluster, 'a', 'k', 'v', 3_600_000), 'done');
  cluster.skew('b', 60 * YEAR_MS);
  t.equal(await get(cluster, 'b', 'k'), 'v', 'in the very next moment');
  t.equal(await set(cluster, 'b', 'k'), 'done');
  await cluster.run(3000);
  t.equal(await set(cluster, 'b', 'k'), 'done');
  t.ok(aheadMs(cluster, 'k') < 60_000, 'versions are of today');
  cluster.skew('b', 0);
  t.equal(await set(cluster, 'b', 'k'), 'done');
});
