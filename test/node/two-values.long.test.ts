/** One version that stands for two values: it is found, and the key gets one value again. */
import t from 'tap';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { encodeRecord } from '../../src/version/record.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

const hasher = await loadKeyHasher();

/** Gives a node another value under the version that it has. */
async function falsify(cluster: Cluster, name: string, key: string): Promise<void> {
  await cluster.stop(name);
  const { version, ...record } = cluster.stored(name, key)!;
  hasher.hash(new TextEncoder().encode(key));
  const value = new TextEncoder().encode('other');
  cluster.putStored(name, key, encodeRecord({ ...record, ...version, value }, hasher.lo));
  await cluster.until(cluster.start(name));
  await cluster.linked();
}

t.test('the daily scrub finds two values under one version, on any replica', async (t) => {
  for (const name of ['a', 'b', 'c']) {
    const cluster = await Cluster.formed();
    const client = cluster.client('a');
    for (const key of ['k', 'sound']) await cluster.until(client.set(key, 'v', { quorum: 3 }));
    await cluster.run(3000);
    const { version } = cluster.stored('a', 'sound')!;
    await falsify(cluster, name, 'k');
    t.equal(new Set(cluster.storedValues('k')).size, 2);
    await cluster.run(6 * 60_000);
    const values = new Set(cluster.storedValues('k'));
    t.equal(values.size, 1, `${name}: ${[...values].join(' ')}`);
    t.strictSame(cluster.storedValues('sound'), ['v', 'v', 'v']);
    t.strictSame(
      cluster.stored('a', 'sound')!.version,
      version,
      'a key whose replicas agree is not rewritten',
    );
    const answers = new Set<string>();
    for (const node of cluster.names)
      answers.add(brief(await cluster.until(cluster.client(node).get('k', { quorum: 1 }))));
    t.strictSame(answers, values, 'all answer alike');
    let found = 0;
    for (const node of cluster.names) {
      const { storage } = (await cluster.status(node)) as { storage: { scrub: { ambiguous: number } } };
      found += storage.scrub.ambiguous;
    }
    t.ok(found >= 1, `it was found ${found} times`);
  }
});
