/** Collections in the library's transactions on real nodes: under contention, and beside a released node. */
import { join } from 'node:path';
import t from 'tap';
import { FEATURE_LEVEL_MAX } from '../../src/membership/config/feature-level.js';
import { moveConcurrently } from '../client/collection-moves.js';
import { PATIENT, RealCluster } from '../support/real-cluster.js';
import { testWithRelease } from '../support/released-build.js';
import { type ProgramName, until } from './program.js';

t.test('concurrent transactions that move elements lose none', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const clients = await Promise.all([1, 2, 3, 4].map(() => cluster.client(PATIENT)));
  for (const name of ['n1', 'n2', 'n3'])
    await until(
      'the feature level allows collections',
      async () =>
        ((await cluster.status(name)).featureLevel as { current: number }).current === FEATURE_LEVEL_MAX,
    );
  await moveConcurrently(t, clients, 8);
});

await testWithRelease(
  t,
  '0.3.0',
  'a released node gets nothing that it would misread',
  async (t, release) => {
    const cluster = await RealCluster.start(t, 1, [], join(release, 'dist/cli/kvd.js') as ProgramName);
    const kv = await cluster.client(PATIENT);
    await until('the feature level allows collections', () => kv.setAdd('s', 'a'));
    await t.rejects(kv.setAdd('s', 'b', { ttlMs: 60_000 }), /an expiry in one step; upgrade all nodes/);
    const lack = /without collections in transactions; upgrade all nodes/;
    await t.rejects(
      kv.transaction((tx) => tx.setPop('s')),
      lack,
    );
    await t.rejects(
      kv.transaction((tx) => void tx.setPop('s')),
      lack,
    );
    t.strictSame([await kv.setMembers('s'), await kv.transaction((tx) => tx.ttl('s'))], [['a'], Infinity]);
  },
);
