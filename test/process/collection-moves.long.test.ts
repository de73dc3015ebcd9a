import t from 'tap';
import { FEATURE_LEVEL_MAX } from '../../src/membership/config/feature-level.ts';
import { moveConcurrently } from '../client/collection-moves.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { until } from './program.ts';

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
