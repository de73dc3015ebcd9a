/** The rules of `src/docs/eviction.md` are sufficient in their models, and each one is necessary. */
import t from 'tap';
import { EARLY_EXPIRY_RULES, earlyExpiryModel } from './early-expiry.js';
import { EVICTION_RULES, evictionModel } from './eviction.js';
import { type Model, search } from './search.js';

function check<Rule extends string, State extends object>(
  title: string,
  rules: Record<Rule, string>,
  model: (without?: Rule) => Model<State>,
): void {
  for (const rule of [undefined, ...(Object.keys(rules) as Rule[])]) {
    const { states, violation, trace } = search(model(rule));
    const name = rule === undefined ? title : `without "${rule}"`;
    t.equal(violation, rule && rules[rule], `${name} (${states} states)`, { trace });
  }
}

check('eviction', EVICTION_RULES, evictionModel);
check('early expiry', EARLY_EXPIRY_RULES, earlyExpiryModel);
