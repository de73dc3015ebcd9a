/** `--bootstrap-expect` forms exactly one cluster, whatever the order of starts, messages, log writes and faults. */
import t from 'tap';
import { inLong } from '../support/long.ts';
import { exploreForming } from './forming-exploration.ts';

for (let seed = 1; seed <= inLong(40, 1); seed++) {
  t.test(`seed ${seed}`, async (t) => {
    const { problems, story } = await exploreForming(seed);
    t.strictSame(problems, [], problems.length === 0 ? 'one cluster' : story.join(' · '));
  });
}
