/** The explorations of `test/seeds/explorer-transactions.txt`; in the short form, the first two. */
import t from 'tap';
import { inLong } from '../support/long.js';
import { fixedSeeds } from '../support/seeds.js';
import { exploreSeeds } from './report.js';

const SEEDS = fixedSeeds('explorer-transactions').slice(0, inLong(undefined, 1));

t.test('in every order, transactions are strictly serializable and leave nothing behind', async (t) => {
  const tally = await exploreSeeds(SEEDS, (line) => t.comment(line), { given: { hasTransactions: true } });
  t.strictSame(tally, { runs: SEEDS.length, failed: 0 });
});
