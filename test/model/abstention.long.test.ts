/** The rules for an acceptor that lost its votes are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { ABSTENTION_RULES, abstentionModel, FORKED } from './abstention.ts';
import { search } from './search.ts';

for (const rule of [undefined, ...ABSTENTION_RULES]) {
  const { states, violation, trace } = search(abstentionModel(rule));
  const name = rule === undefined ? 'abstention' : `without "${rule}"`;
  t.equal(violation, rule && FORKED, `${name} (${states} states)`, { trace });
}
