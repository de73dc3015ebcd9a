/** The rules for `expired` events are sufficient in their models, and each one is necessary. */
import t from 'tap';
import { EXPIRY_RULES, expiryModel, MOVE_RULES, moveModel } from './expiry-events.ts';
import { search } from './search.ts';

const [ONE_NEW, TWO_NEW] = [0b01011, 0b11001];

for (const { states, violation, trace } of [
  search(expiryModel()),
  search(moveModel(ONE_NEW)),
  search(moveModel(TWO_NEW)),
])
  t.equal(violation, undefined, `${states} states`, { trace });

for (const rule of Object.keys(EXPIRY_RULES) as (keyof typeof EXPIRY_RULES)[]) {
  const { violation, trace } = search(expiryModel(rule));
  t.equal(violation, EXPIRY_RULES[rule], `without "${rule}": ${trace}`);
}

for (const rule of Object.keys(MOVE_RULES) as (keyof typeof MOVE_RULES)[]) {
  const { violation, trace } = search(moveModel(TWO_NEW, rule));
  t.equal(violation, MOVE_RULES[rule], `without "${rule}": ${trace}`);
}
