/** The explorations of `test/seeds/explorer.txt`; in the short form, the first few. */
import t from 'tap';
import { inLong } from '../support/long.js';
import { fixedSeeds } from '../support/seeds.js';
import { exploreSeeds } from './report.js';

const SEEDS = fixedSeeds('explorer').slice(0, inLong(undefined, 1));

t.test('in every order, acknowledged records survive and histories are linearizable', async (t) => {
  const tally = await exploreSeeds(SEEDS, (line) => t.comment(line));
  t.strictSame(tally, { runs: SEEDS.length, failed: 0 });
});
