/** The explorations of `test/seeds/explorer.txt`; in the short form, the first few. */
import t from 'tap';
import { inLong } from '../support/long.ts';
import { fixedSeeds } from '../support/seeds.ts';
import { exploreSeeds } from './report.ts';

const SEEDS = fixedSeeds('explorer').slice(0, inLong(undefined, 1));

t.test('in every order, acknowledged records survive and histories are linearizable', async (t) => {
  const tally = await exploreSeeds(SEEDS, (line) => t.comment(line));
  t.strictSame(tally, { runs: SEEDS.length, failed: 0 });
});
