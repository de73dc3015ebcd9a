/** The rules of a barrier for waiters are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { search } from './search.ts';
import { BARRIER_RULES, barrierModel } from './waiters-first.ts';

const { states, violation, trace } = search(barrierModel());
t.equal(violation, undefined, `${states} states`, { trace });

for (const rule of Object.keys(BARRIER_RULES) as (keyof typeof BARRIER_RULES)[]) {
  const { violation, trace } = search(barrierModel(rule));
  t.equal(violation, BARRIER_RULES[rule], `without "${rule}": ${trace}`);
}
