/** The rules for the rounds of a large attempt are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { LARGE_RULES, LARGE_SCENARIOS, largeModel } from './large-attempt.ts';
import { search } from './search.ts';

for (const [name, scenario] of Object.entries(LARGE_SCENARIOS)) {
  const { states, violation, trace } = search(largeModel(scenario));
  t.equal(violation, undefined, `${name} (${states} states)`, { trace });
}

for (const rule of Object.keys(LARGE_RULES) as (keyof typeof LARGE_RULES)[]) {
  const [scenario, invariant] = LARGE_RULES[rule];
  const { violation, trace } = search(largeModel(LARGE_SCENARIOS[scenario], rule));
  t.equal(violation, invariant, `without "${rule}": ${trace}`);
}
