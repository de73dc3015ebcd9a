/** A large transaction does not wait for a member that lags, as a small one does not. */
import t from 'tap';
import { findWaits } from '../../simulation/slow/waits.ts';
import { Cluster } from '../../support/cluster.ts';

for (const kind of ['link', 'cpu'] as const)
  t.test(
    `the claim and the paged record of a large attempt do not wait for a member with a slow ${kind}`,
    async (t) => {
      const cluster = await Cluster.formed({
        options: { transactionLimits: { small: { keysMax: 1 }, flatRecordBytesMax: 1 } },
      });
      await cluster.run(15_000);
      const slowCase = {
        kind,
        slow: 'a',
        through: ['b', 'c'],
        pairs: ['MULTI, MULTI of new keys', 'MULTI, MULTI'],
      } as const;
      t.strictSame(await cluster.until(findWaits(cluster, slowCase), 300_000), []);
    },
  );
