/** Nodes with the log engine on small simulated disks: they fill up, keep serving, reclaim space and resume. */
import t from 'tap';
import { storedFields, timed } from '../replication/field-expiry/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { RespClient } from '../support/resp-client.ts';

const MIB = 1024 * 1024;
const DISK_BYTES = 4 * MIB;
const VALUE = 'v'.repeat(8000);
const WINDOW = 8;

const diskOf = (cluster: Cluster, name = 'a') => cluster.disk(name);

async function clusterOf(names: string[], diskBytes = DISK_BYTES): Promise<Cluster> {
  const cluster = new Cluster({ nodes: names });
  for (const name of names) {
    diskOf(cluster, name).limitTo(diskBytes);
    await cluster.until(cluster.start(name));
  }
  await cluster.linked();
  await cluster.settled();
  return cluster;
}

/** Writes until `count` keys are stored or a write fails. */
async function fill(cluster: Cluster, prefix: string, count: number, value = VALUE, window = WINDOW) {
  const client = cluster.client('a');
  const stored: string[] = [];
  const errors = new Set<string>();
  while (stored.length < count && errors.size === 0) {
    const keys = Array.from({ length: window }, (_, i) => `${prefix}${stored.length + i}`);
    const answers = await cluster.until(Promise.all(keys.map((key) => client.set(key, value))));
    for (const [i, answer] of answers.entries()) {
      if (answer.kind === 'error') errors.add(brief(answer));
      else stored.push(keys[i]!);
    }
  }
  return { stored, errors: [...errors] };
}

/** @returns the distinct replies. */
async function remove(cluster: Cluster, keys: readonly string[]): Promise<string[]> {
  const redis = await RespClient.connect(cluster, 'a');
  const replies = new Set<string>();
  for (let i = 0; i < keys.length; i += 25) {
    const some = keys.slice(i, i + 25);
    const reply = await redis.run('DEL', ...some);
    replies.add(reply.endsWith(`${some.length}`) ? 'all' : reply);
  }
  return [...replies];
}

async function diskState(cluster: Cluster, name = 'a'): Promise<string> {
  return ((await cluster.status(name)).disk as { state: string }).state;
}

async function untilRoom(cluster: Cluster): Promise<void> {
  for (const name of cluster.names)
    await cluster.eventually(async () => (await diskState(cluster, name)) !== 'full');
}

const failures = (cluster: Cluster) => cluster.log.filter((line) => line.includes('storage failed'));

t.test('equal disks fill together, and take writes again after half of the keys are deleted', async (t) => {
  const cluster = await clusterOf(['a', 'b', 'c']);
  const { stored, errors } = await fill(cluster, 'old', Infinity);
  t.strictSame(errors, ['NO_SPACE!']);
  t.ok(stored.length * VALUE.length > DISK_BYTES * 0.75, `${stored.length} values fit`);
  await cluster.restart('a');
  await cluster.linked();
  t.equal(brief(await cluster.until(cluster.client('a').get(stored[1]!))), VALUE);
  t.strictSame(
    await remove(
      cluster,
      stored.filter((_, i) => i % 2 === 0),
    ),
    ['all'],
  );
  await untilRoom(cluster);
  t.strictSame((await fill(cluster, 'new', stored.length / 4)).errors, []);
  t.strictSame(failures(cluster), []);
});

t.test('all keys can be deleted, although their tombstones exceed the reserve', async (t) => {
  const cluster = await clusterOf(['a']);
  const { stored, errors } = await fill(cluster, 'k'.repeat(500), Infinity, 'v'.repeat(200), 64);
  t.strictSame(errors, ['NO_SPACE!']);
  // Spread over all files, so that none becomes empty early.
  const spread = stored.map((key, i) => ({ key, rank: i % 50 })).sort((x, y) => x.rank - y.rank);
  t.strictSame(
    await remove(
      cluster,
      spread.map(({ key }) => key),
    ),
    ['all'],
  );
  await untilRoom(cluster);
  t.strictSame(failures(cluster), []);
});

t.test('a node whose disk another process has filled serves reads and deletes, and resumes', async (t) => {
  const cluster = await clusterOf(['a']);
  const { stored } = await fill(cluster, 'key', 40);
  diskOf(cluster).occupy(true);
  await cluster.eventually(async () => (await diskState(cluster)) === 'full');
  await cluster.eventually(async () => (await cluster.status('a')).state === 'serving');
  t.strictSame((await fill(cluster, 'new', 1)).errors, ['NO_SPACE!']);
  t.equal(brief(await cluster.until(cluster.client('a').get(stored[0]!))), VALUE);
  t.strictSame(await remove(cluster, stored), ['all']);
  diskOf(cluster).occupy(false);
  await untilRoom(cluster);
  t.strictSame((await fill(cluster, 'new', 1)).errors, []);
});

t.test('the status warns before the disk is full', async (t) => {
  const cluster = await clusterOf(['a']);
  t.equal(await diskState(cluster), 'ok');
  t.strictSame((await fill(cluster, 'key', (DISK_BYTES * 0.76) / VALUE.length)).errors, []);
  await cluster.run(1000);
  t.equal(await diskState(cluster), 'low');
});

t.test('a joiner with too small a disk says so, does not fail, and finishes once it has room', async (t) => {
  const cluster = await clusterOf(['a'], 4 * DISK_BYTES);
  const { stored } = await fill(cluster, 'key', 320);
  cluster.add('b');
  diskOf(cluster, 'b').limitTo(DISK_BYTES / 2);
  await cluster.until(cluster.start('b'));
  const problem = async () => ((await cluster.status('b')).move as { problem: string } | null)?.problem;
  await cluster.eventually(async () => (await problem())?.startsWith('node b is out of disk space') === true);
  await cluster.run(10_000);
  t.matchStrict(await problem(), /out of disk space/);
  diskOf(cluster, 'b').limitTo(4 * DISK_BYTES);
  await cluster.settled();
  t.strictSame(
    stored.filter((key) => cluster.stored('b', key) === undefined),
    [],
  );
  t.strictSame(failures(cluster), []);
});

t.test('an idle node gives back the space of deleted keys', async (t) => {
  const cluster = await clusterOf(['a'], 1024 * MIB);
  const { stored } = await fill(cluster, 'key', 256);
  await remove(cluster, stored);
  t.ok(diskOf(cluster).usedBytes > stored.length * VALUE.length);
  await cluster.run(20_000);
  // The active log has up to a quarter of a MiB of zeros.
  t.ok(diskOf(cluster).usedBytes < MIB / 4 + MIB / 4, `${diskOf(cluster).usedBytes} bytes are left`);
});

t.test('restarts leave no growing number of files', async (t) => {
  const cluster = await clusterOf(['a'], 1024 * MIB);
  for (let i = 0; i < 12; i++) {
    await fill(cluster, `run${i}-`, 1, 'v');
    await cluster.stop('a');
    await cluster.restart('a');
  }
  await cluster.run(15_000);
  t.ok(diskOf(cluster).dataFiles <= 5, `${diskOf(cluster).dataFiles} files`);
});

t.test('on a full disk, a read hides due fields, and the sweep purges one step per pass', async (t) => {
  const cluster = await clusterOf(['a']);
  const redis = await RespClient.connect(cluster, 'a');
  const stored = () => storedFields(cluster, 'a', 'h');
  await redis.lines('HSET h kept v', 'HSET flat kept v', timed('flat', 10_000), timed('h', 10_000, 3000));
  const dueMs = cluster.clock.wallMs() + 10_000;
  while (cluster.clock.wallMs() < dueMs) {
    await fill(cluster, `${cluster.clock.wallMs()}:`, 1000);
    await cluster.run(200);
  }
  t.matchStrict(await redis.run('HSET', 'flat', 'new', 'v'), /disk/);
  t.strictSame(await redis.lines('HLEN flat', 'HLEN h'), [':1', ':1']);
  const states = new Set<string>();
  await cluster.eventually(() => states.add(stored()).has('1'));
  t.strictSame([...states], ['1+3000', '1+1976', '1+952', '1']);
});
