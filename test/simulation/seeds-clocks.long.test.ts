/** Expiry against the true time, while a minority of the clocks is wrong. */
import t from 'tap';
import { sampledSeeds } from '../support/seeds.ts';
import { play } from './scenario.ts';
import { wrongClocksExpireNothing } from './scenarios/wrong-clocks-expire-nothing.ts';

for (const seed of sampledSeeds('clocks', 4)) {
  t.test(`seed ${seed}`, async (t) => {
    const { failure, lines } = await play(wrongClocksExpireNothing, seed);
    t.equal(failure, undefined, lines.at(-1)!);
  });
}
