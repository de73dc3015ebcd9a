/** Real nodes that fill a small file system: they refuse growth, restart, serve reads and deletes, and resume. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { KvClient, KvError } from '../../src/client/index.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { skip } from '../support/skip.ts';
import { until } from './program.ts';
import { appendUntilFull, mountTmpfs } from './small-disk.ts';

const MIB = 1024 * 1024;
const DISK_BYTES = 100 * MIB;
const VALUE = 'v'.repeat(10_000);
const WINDOW = 100;
const TIMEOUT_MS = 120_000;

async function clusterOnSmallDisk(t: Test, names: readonly string[]) {
  const { directory, isMounted } = await mountTmpfs(t, DISK_BYTES);
  if (!isMounted) return void skip(t, 'needs the right to mount a file system');
  const cluster = await RealCluster.empty(t);
  for (const name of names) {
    const options = ['--founder-wait', '0'];
    const node = await cluster.add({ name, data: join(directory, name), join: cluster.addresses, options });
    await node.up();
  }
  await cluster.agree();
  return { cluster, directory, client: await cluster.client() };
}

/** Writes until this many bytes are stored or a write fails. */
async function fill(client: KvClient, prefix: string, bytes: number) {
  const stored: string[] = [];
  const errors = new Set<string>();
  while (stored.length * VALUE.length < bytes && errors.size === 0) {
    const keys = Array.from({ length: WINDOW }, (_, i) => `${prefix}${stored.length + i}`);
    const set = (key: string) =>
      client.set(key, VALUE).then(
        () => stored.push(key),
        (error: KvError) => errors.add(`${error.code}${error.definite ? '!' : '?'}`),
      );
    await Promise.all(keys.map(set));
  }
  return { stored, errors: [...errors] };
}

async function remove(client: KvClient, keys: readonly string[]): Promise<void> {
  for (let i = 0; i < keys.length; i += WINDOW)
    await Promise.all(keys.slice(i, i + WINDOW).map((key) => client.delete(key)));
}

async function untilDisks(cluster: RealCluster, wanted: string): Promise<void> {
  const isWanted = async (name: string) => {
    const { disk, state, storage } = await cluster.status(name);
    const { isMerging = false } = storage as { isMerging?: boolean };
    return state === 'serving' && !isMerging && (disk as { state: string }).state === wanted;
  };
  for (const { name } of cluster.nodes)
    await until(`the disk of ${name} is ${wanted}`, () => isWanted(name), TIMEOUT_MS);
}

for (const names of [['n1'], ['n1', 'n2', 'n3']])
  t.test(`${names.length} on one disk: fill it, restart, delete half, write again`, async (t) => {
    const started = await clusterOnSmallDisk(t, names);
    if (started === undefined) return;
    const { cluster, client } = started;
    const { stored, errors } = await fill(client, 'old', Infinity);
    t.strictSame(errors, ['NO_SPACE!']);
    t.comment(`refused after ${((stored.length * VALUE.length * names.length) / MIB).toFixed(1)} MiB`);
    await cluster.kill('n1');
    await cluster.restart('n1');
    await cluster.agree();
    t.equal(await client.get(stored[1]!), VALUE);
    await remove(
      client,
      stored.filter((_, i) => i % 2 === 0),
    );
    await untilDisks(cluster, 'ok');
    t.strictSame((await fill(client, 'new', 20e6 / names.length)).errors, []);
    t.equal(await client.get(stored[1]!), VALUE);
    t.notMatch(cluster.logs(), /storage failed/);
  });

t.test('a node starts on a disk that another process has filled, and serves reads and deletes', async (t) => {
  const started = await clusterOnSmallDisk(t, ['n1']);
  if (started === undefined) return;
  const { cluster, client, directory } = started;
  const { stored } = await fill(client, 'key', 5 * MIB);
  await cluster.kill('n1');
  const foreign = join(directory, 'foreign');
  await appendUntilFull(foreign);
  await cluster.restart('n1');
  t.equal(await client.get(stored[0]!), VALUE);
  t.strictSame((await fill(client, 'new', 1)).errors, ['NO_SPACE!']);
  await remove(client, stored);
  await rm(foreign);
  await untilDisks(cluster, 'ok');
  t.strictSame((await fill(client, 'new', 1)).errors, []);
});
