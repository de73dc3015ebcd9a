/** The rules of a bounded write are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { BOUNDED_WRITE_RULES, boundedWriteModel, LANDS_LATE } from './bounded-write.ts';
import { search } from './search.ts';

const { states, violation, trace } = search(boundedWriteModel());
t.equal(violation, undefined, `${states} states`, { trace });

for (const rule of BOUNDED_WRITE_RULES) {
  const { violation, trace } = search(boundedWriteModel(rule));
  t.equal(violation, LANDS_LATE, `without "${rule}": ${trace}`);
}
