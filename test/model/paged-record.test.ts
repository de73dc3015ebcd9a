/** The rules of the paged transaction record are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { PAGED_RECORD_RULES, pagedRecordModel } from './paged-record.ts';
import { search } from './search.ts';

const { states, violation, trace } = search(pagedRecordModel());
t.equal(violation, undefined, `all rules (${states} states)`, { trace });
for (const [rule, invariant] of Object.entries(PAGED_RECORD_RULES)) {
  const { violation, trace } = search(pagedRecordModel(rule as keyof typeof PAGED_RECORD_RULES));
  t.equal(violation, invariant, `without "${rule}"`, { trace });
}
