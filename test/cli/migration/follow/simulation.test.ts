/** `QUORAL_FUZZ_SEED` gives the first seed, so it also repeats one that has failed. */
import t from 'tap';
import { inFull, inLong } from '../../../support/long.ts';
import { FUZZ_SEED } from '../../../support/seeds.ts';
import { simulate } from './simulation.ts';

const SEEDS = inFull(2000, inLong(200, 6));

t.test('a following run keeps its promises under random writes and faults', async (t) => {
  const broken: string[] = [];
  for (let seed = FUZZ_SEED; seed < FUZZ_SEED + SEEDS; seed++)
    for (const violation of await simulate(seed).catch((error: Error) => [error.message]))
      broken.push(`seed ${seed}: ${violation}`);
  t.strictSame(broken, []);
});
