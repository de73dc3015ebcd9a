/** The rules of `--follow` are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { FOLLOW_RULES, followModel } from './follow.ts';
import { search } from './search.ts';

const { states, violation, trace } = search(followModel());
t.equal(violation, undefined, `${states} states`, { trace });

for (const rule of Object.keys(FOLLOW_RULES) as (keyof typeof FOLLOW_RULES)[]) {
  const { violation, trace } = search(followModel(rule));
  t.equal(violation, FOLLOW_RULES[rule], `without "${rule}": ${trace}`);
}
