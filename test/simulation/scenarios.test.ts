/** Every scenario, under the seed that is its own; in the short form a sample. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { inLong } from '../support/long.ts';
import { projectRoot } from '../support/project-root.ts';
import { play } from './scenario.ts';
import { runScenario, SCENARIOS } from './scenarios/index.ts';

t.test('one file for each scenario, named like it, and none is left out', async (t) => {
  const files = readdirSync(join(projectRoot(), 'test/simulation/scenarios'))
    .filter((file) => file.endsWith('.ts') && file !== 'index.ts')
    .map((file) => file.slice(0, -'.ts'.length));
  t.strictSame([...SCENARIOS.keys()].sort(), files.sort());
});

t.test('a failed expectation fails the scenario, with the reason', async (t) => {
  const broken = await play({
    name: 'broken',
    story: 'A read of an absent key.',
    run: async (world) => {
      await world.formed();
      world.equal(await world.get('a', 'k'), 'v', 'the read');
    },
  });
  t.equal(broken.failure, 'the read: expected v, found absent');
  t.matchStrict((await play({ name: 'idle', story: '', run: async () => {} })).failure, /expects nothing/);
  t.equal(await runScenario('no-such-scenario'), undefined);
});

/** By name, because the costs differ widely, and each new scenario would shift a sample by position. */
const SAMPLE = ['kill-9-of-all-nodes', 'promises-after-a-blackout'];

for (const name of inLong([...SCENARIOS.keys()], SAMPLE)) {
  const { story } = SCENARIOS.get(name)!;
  t.test(`${name}: ${story}`, async (t) => {
    const outcome = await runScenario(name);
    t.equal(outcome?.failure, undefined, `${outcome?.checks} expectations`);
    if (outcome?.failure !== undefined) t.comment(outcome.lines.join('\n'));
  });
}
