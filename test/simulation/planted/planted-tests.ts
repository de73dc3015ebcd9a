/** Each planted bug causes its declared violation with some seed, and that run passes without the bug. */
import t from 'tap';
import { sampleOf } from '../../support/long.ts';
import { allPlantedBugs } from './all-planted-bugs.ts';
import type { Finder } from './finders.ts';
import { findSeed } from './known-seeds.ts';

/** Defines a test for each bug with this kind of finder. The short form takes one in `every`. */
export async function testPlantedBugs(kind: Finder['kind'], every = 1): Promise<void> {
  const bugs = (await allPlantedBugs()).filter(({ run }) => run.kind === kind);
  const controls: { readonly id: unknown; readonly seed: number }[] = [];
  for (const bug of sampleOf(bugs, every))
    t.test(`planted: ${bug.name}`, async (t) => {
      const { id } = bug.run;
      const { seed, verdict, problems } = await findSeed(bug);
      t.equal(verdict, 'caught', `seed ${seed} causes ${bug.violation}`, { problems: problems.slice(0, 3) });
      // `../scenarios.test.ts` runs every scenario with seed 1.
      if (kind === 'scenario' && seed === 1) return;
      if (controls.some((control) => control.id === id && control.seed === seed)) return;
      controls.push({ id, seed });
      t.strictSame(await bug.run.problems(seed), [], 'the same run passes without the bug');
    });
}
