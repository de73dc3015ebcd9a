/** The rules for keys that a transaction reads without a lock are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { search } from './search.ts';
import { UNLOCKED_RULES, UNLOCKED_SCENARIOS, unlockedModel } from './unlocked-reads.ts';

for (const [name, scenario] of Object.entries(UNLOCKED_SCENARIOS)) {
  const { states, violation, trace } = search(unlockedModel(scenario));
  t.equal(violation, undefined, `${name} (${states} states)`, { trace });
}

for (const rule of Object.keys(UNLOCKED_RULES) as (keyof typeof UNLOCKED_RULES)[]) {
  const [scenario, invariant] = UNLOCKED_RULES[rule];
  const { violation, trace } = search(unlockedModel(UNLOCKED_SCENARIOS[scenario], rule));
  t.equal(violation, invariant, `without "${rule}": ${trace}`);
}
