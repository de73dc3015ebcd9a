/** The rules for two reads of an absent key are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { ABSENCE_RULES, ABSENCE_SCENARIOS, absenceModel, WAS_ABSENT } from './absent-reads.ts';
import { search } from './search.ts';

for (const [name, records] of Object.entries(ABSENCE_SCENARIOS)) {
  const { states, violation, trace } = search(absenceModel(records));
  t.equal(violation, undefined, `${name} (${states} states)`, { trace });
}

for (const rule of Object.keys(ABSENCE_RULES) as (keyof typeof ABSENCE_RULES)[]) {
  const { violation, trace } = search(absenceModel(ABSENCE_SCENARIOS[ABSENCE_RULES[rule]], rule));
  t.equal(violation, WAS_ABSENT, `without "${rule}": ${trace}`);
}
