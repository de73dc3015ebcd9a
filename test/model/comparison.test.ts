/** The rules that make one comparison a snapshot are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { COMPARISON_RULES, COMPARISON_SCENARIOS, comparisonModel, ONE_INSTANT } from './comparison.ts';
import { search } from './search.ts';

for (const [name, scenario] of Object.entries(COMPARISON_SCENARIOS)) {
  const { states, violation, trace } = search(comparisonModel(scenario));
  t.equal(violation, undefined, `${name} (${states} states)`, { trace });
}

for (const rule of Object.keys(COMPARISON_RULES) as (keyof typeof COMPARISON_RULES)[]) {
  const { violation, trace } = search(comparisonModel(COMPARISON_SCENARIOS[COMPARISON_RULES[rule]], rule));
  t.equal(violation, ONE_INSTANT, `without "${rule}": ${trace}`);
}
