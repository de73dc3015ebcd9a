/** The rules of `src/docs/eviction.md` are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { FLUSH_RULES, flushModel, REWRITE_RULES, rewriteModel } from './flush.ts';
import { search } from './search.ts';

for (const rule of [undefined, ...(Object.keys(FLUSH_RULES) as (keyof typeof FLUSH_RULES)[])]) {
  const { states, violation, trace } = search(flushModel(rule));
  const name = rule === undefined ? 'the flush' : `without "${rule}"`;
  t.equal(violation, rule && FLUSH_RULES[rule], `${name} (${states} states)`, { trace });
}

for (const rule of [undefined, ...(Object.keys(REWRITE_RULES) as (keyof typeof REWRITE_RULES)[])]) {
  const { states, violation, trace } = search(rewriteModel(rule));
  const name = rule === undefined ? 'a background rewrite' : `without "${rule}"`;
  t.equal(violation, rule && REWRITE_RULES[rule], `${name} (${states} states)`, { trace });
}
