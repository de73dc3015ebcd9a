/** The rules for the listings of a transaction are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { RANGE_RULES, RANGE_SCENARIOS, rangeModel, SERIAL } from './listed-ranges.ts';
import { search } from './search.ts';

for (const [name, scenario] of Object.entries(RANGE_SCENARIOS)) {
  const { states, violation, trace } = search(rangeModel(scenario));
  t.equal(violation, undefined, `${name} (${states} states)`, { trace });
}

for (const rule of Object.keys(RANGE_RULES) as (keyof typeof RANGE_RULES)[]) {
  const { violation, trace } = search(rangeModel(RANGE_SCENARIOS[RANGE_RULES[rule]], rule));
  t.equal(violation, SERIAL, `without "${rule}": ${trace}`);
}
