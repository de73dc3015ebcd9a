/** Someone deletes, renames or replaces the data files of a running node. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

const KEYS = Array.from({ length: 40 }, (_, i) => `key-${i}`);
const VALUE = 'v'.repeat(2000);
const NOTICED_MS = 3000;

const filesOf = (cluster: Cluster, name: string) => cluster.disk(name).files;
type Files = ReturnType<typeof filesOf>;

const dataNames = (files: Files): string[] => [...files.keys()].filter((name) => name.endsWith('.data'));

const LOSSES: Record<string, (files: Files) => void> = {
  'the oldest data file is deleted': (files) => files.delete(dataNames(files)[0]!),
  'all data files are deleted': (files) => {
    for (const name of dataNames(files)) files.delete(name);
  },
  'all files are deleted': (files) => files.clear(),
  'a data file is renamed': (files) => {
    const name = dataNames(files)[0]!;
    files.set(`${name}.old`, files.get(name)!).delete(name);
  },
  'the data files are replaced by empty ones': (files) => {
    for (const name of dataNames(files)) files.set(name, { ...files.get(name)!, bytes: new Uint8Array(0) });
  },
};

/** An idle cluster in which all replicas have all keys. */
async function filled(nodes = ['a', 'b', 'c']): Promise<Cluster> {
  const cluster = await Cluster.formed({ nodes });
  const client = cluster.client('a');
  for (const key of KEYS) await cluster.until(client.set(key, VALUE, { quorum: nodes.length }));
  await cluster.run(8000);
  return cluster;
}

async function readAll(cluster: Cluster, at: string): Promise<string[]> {
  const client = cluster.client(at);
  const answers = await cluster.until(Promise.all(KEYS.map((key) => client.get(key))));
  return [...new Set(answers.map((answer) => brief(answer).replace(VALUE, 'the value')))];
}

function enters(cluster: Cluster, name: string, state: string, timeoutMs?: number): Promise<void> {
  return cluster.eventually(async () => (await cluster.status(name)).state === state, timeoutMs);
}

function errorsOf(cluster: Cluster, name: string, pattern: RegExp): number {
  return cluster.log.filter((line) => line.startsWith(`${name} error`) && pattern.test(line)).length;
}

for (const [what, lose] of Object.entries(LOSSES)) {
  t.test(`${what}: the node stops voting, and recovers from its peers`, async (t) => {
    const cluster = await filled();
    lose(filesOf(cluster, 'b'));
    await enters(cluster, 'b', 'syncing', 2 * NOTICED_MS);
    t.equal(errorsOf(cluster, 'b', /storage failed.*was (deleted|replaced)/), 1);
    await enters(cluster, 'b', 'serving');
    // The new files alone must make it the same member, with all keys.
    cluster.crash('a');
    cluster.losePower('b');
    cluster.crash('c');
    await cluster.until(cluster.start('b'));
    t.ok(KEYS.every((key) => cluster.storedBytes('b', key) !== undefined));
    await cluster.until(cluster.start('c'));
    await cluster.until(cluster.start('a'));
    await enters(cluster, 'b', 'serving');
    cluster.crash('a');
    await cluster.run(3000);
    t.strictSame(await readAll(cluster, 'b'), ['the value']);
  });

  t.test(`${what} on a sole node: it serves nothing until the files are back`, async (t) => {
    const cluster = await filled(['a']);
    const files = filesOf(cluster, 'a');
    const original = new Map(files);
    lose(files);
    await enters(cluster, 'a', 'storage-failed', NOTICED_MS);
    await cluster.run(30_000);
    t.strictSame(await readAll(cluster, 'a'), ['QUORUM_UNAVAILABLE!']);
    t.equal(errorsOf(cluster, 'a', /no intact replica/), 1);
    for (const [name, content] of original) files.set(name, content);
    await enters(cluster, 'a', 'serving');
    t.strictSame(await readAll(cluster, 'a'), ['the value']);
    t.equal(errorsOf(cluster, 'a', /permanently lost/), 0);
  });
}

t.test('a node without its files acknowledges no write', async (t) => {
  const cluster = await filled();
  cluster.crash('c');
  filesOf(cluster, 'b').clear();
  await cluster.run(NOTICED_MS);
  t.equal(brief(await cluster.until(cluster.client('a').set('k', 'v'))), 'QUORUM_UNAVAILABLE!');
});

t.test('files that hold no data are written again, without a recovery', async (t) => {
  const cluster = await filled(['a']);
  const files = filesOf(cluster, 'a');
  const names = ['manifest-0', 'notes', dataNames(files)[0]!.replace('.data', '.index')];
  for (const name of names) t.ok(files.delete(name), name);
  await cluster.run(NOTICED_MS);
  t.ok(files.has('manifest-0') && files.has('notes'));
  await enters(cluster, 'a', 'serving');
  t.strictSame(await readAll(cluster, 'a'), ['the value']);
  t.equal(errorsOf(cluster, 'a', /permanently lost/), 0);
});

for (const gapMs of [0, 400, 4000]) {
  t.test(`all nodes lose their files, ${gapMs} ms apart: none serves an empty store`, async (t) => {
    const cluster = await filled();
    for (const name of cluster.names) {
      filesOf(cluster, name).clear();
      await cluster.run(gapMs);
    }
    await cluster.run(60_000);
    for (const name of cluster.names) t.strictSame(await readAll(cluster, name), ['QUORUM_UNAVAILABLE!']);
    t.ok(cluster.names.some((name) => errorsOf(cluster, name, /no intact replica/) > 0));
  });
}

t.test('another directory in the place of the data directory is left untouched', async (t) => {
  const cluster = await filled();
  const disk = cluster.disk('b');
  const mount = disk.unmount();
  await enters(cluster, 'b', 'storage-failed', NOTICED_MS);
  await cluster.run(30_000);
  t.matchStrict(await cluster.status('b'), {
    state: 'storage-failed',
    storage: { obstacle: { cause: /data directory was deleted, replaced or unmounted/, remedy: /--join/ } },
  });
  t.equal(errorsOf(cluster, 'b', /data directory was deleted/), 1);
  t.equal(disk.files.size, 0);
  mount();
  await enters(cluster, 'b', 'serving');
  t.notOk(cluster.log.some((line) => line.includes('may have lost')));
});

t.test('the files of another node are left untouched', async (t) => {
  const cluster = await filled();
  const foreign = () => [...filesOf(cluster, 'b')].map(([name, { bytes }]) => [name, bytes.length]);
  filesOf(cluster, 'b').clear();
  cluster.disk('b').copyFrom(cluster.disk('c'));
  const before = foreign();
  await cluster.run(30_000);
  t.matchStrict(await cluster.status('b'), {
    state: 'storage-failed',
    storage: { obstacle: { cause: /no longer holds the store/ } },
  });
  t.strictSame(foreign(), before);
});
