/** The explorations of `test/seeds/explorer-transactions.txt`; in the short form, the first two. */
import t from 'tap';
import { inLong } from '../support/long.ts';
import { fixedSeeds } from '../support/seeds.ts';
import { exploreSeeds } from './report.ts';

const SEEDS = fixedSeeds('explorer-transactions').slice(0, inLong(undefined, 1));

t.test('in every order, transactions are strictly serializable and leave nothing behind', async (t) => {
  const tally = await exploreSeeds(SEEDS, (line) => t.comment(line), { given: { hasTransactions: true } });
  t.strictSame(tally, { runs: SEEDS.length, failed: 0 });
});
