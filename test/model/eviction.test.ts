/** The rules of `src/docs/eviction.md` are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { EVICTION_RULES, evictionModel } from './eviction.js';
import { search } from './search.js';

for (const rule of [undefined, ...(Object.keys(EVICTION_RULES) as (keyof typeof EVICTION_RULES)[])]) {
  const { states, violation, trace } = search(evictionModel(rule));
  const name = rule === undefined ? 'eviction' : `without "${rule}"`;
  t.equal(violation, rule && EVICTION_RULES[rule], `${name} (${states} states)`, { trace });
}
