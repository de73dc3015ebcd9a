/** Prefix watches and scans together with a release that has no ordered keys. */
import { join } from 'node:path';
import t from 'tap';
import { connect } from '../../src/client/index.js';
import { Follower } from '../client/watch-rig.js';
import { PATIENT, RealCluster } from '../support/real-cluster.js';
import { testWithRelease } from '../support/released-build.js';
import { type ProgramName, until } from './program.js';

const KEYS = Array.from({ length: 10 }, (_, i) => `p:${i}`);
const PAIRS = [...KEYS, 'other'].map((key) => [key, 'v'] as const);

await testWithRelease(
  t,
  '0.3.0',
  'both nodes of a mixed cluster list a watched prefix',
  async (t, release) => {
    const cluster = await RealCluster.start(t, 1, [], join(release, 'dist/cli/kvd.js') as ProgramName);
    const kv = await cluster.client(PATIENT);
    await until('the feature level allows watches', () => kv.setAdd('s', 'a'));
    await kv.setMany(PAIRS);
    await (await cluster.add({ name: 'n2', join: cluster.addresses })).up();
    await until('both nodes are replicas', () => kv.get('other', { r: 2 }));
    for (const address of cluster.addresses) {
      const client = await connect(address, PATIENT);
      t.teardown(() => client.close());
      const { events } = new Follower(client.watch({ prefix: 'p:' }));
      await until('the keys arrive', async () => events.length >= KEYS.length);
      t.strictSame(events.map(({ keyText }) => keyText).sort(), KEYS);
    }
  },
);

await testWithRelease(t, '0.3.0', 'the released library follows cursors in key order', async (t, release) => {
  const cluster = await RealCluster.start(t, 1);
  const kv = await cluster.client(PATIENT);
  await kv.setMany(PAIRS);
  await until('the keys are indexed', () => kv.count());
  const library: { connect: typeof connect } = await import(join(release, 'dist/src/client/index.js'));
  const released = await library.connect(cluster.addresses[0]!, PATIENT);
  t.teardown(() => released.close());
  const keys: string[] = [];
  for await (const { keyText } of released.scan({ prefix: 'p:', pageSize: 3 })) keys.push(keyText);
  t.strictSame(keys, KEYS);
});
