/** The target's rules for inquiries are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { INQUIRY_RULES, inquiryModel } from './inquiries.ts';
import { search } from './search.ts';

const { states, violation, trace } = search(inquiryModel());
t.equal(violation, undefined, `${states} states`, { trace });

for (const rule of Object.keys(INQUIRY_RULES) as (keyof typeof INQUIRY_RULES)[]) {
  const { violation, trace } = search(inquiryModel(rule));
  t.equal(violation, INQUIRY_RULES[rule], `without "${rule}": ${trace}`);
}
