/** The rules for `expired` events are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { EXPIRY_RULES, expiryModel } from './expiry-events.js';
import { search } from './search.js';

const { states, violation, trace } = search(expiryModel());
t.equal(violation, undefined, `${states} states`, { trace });

for (const rule of Object.keys(EXPIRY_RULES) as (keyof typeof EXPIRY_RULES)[]) {
  const { violation, trace } = search(expiryModel(rule));
  t.equal(violation, EXPIRY_RULES[rule], `without "${rule}": ${trace}`);
}
