/** The rules of `src/docs/outages.md` are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { ABSENCE_RULES, type AbsenceBounds, type AbsenceRule, absenceModel } from './absence.ts';
import { search } from './search.ts';

/** The cheapest first. */
const BOUNDS: readonly AbsenceBounds[] = [
  { absences: 1, faults: 2, writes: [2, 2] },
  { absences: 1, faults: 2, writes: [1, 1] },
  { absences: 2, faults: 1, writes: [2, 2] },
  { absences: 2, faults: 1, writes: [1, 1] },
  { absences: 1, faults: 1, writes: [2, 3] },
  { absences: 1, faults: 0, writes: [1, 3] },
];

for (const bounds of BOUNDS) {
  const { states, violation, trace } = search(absenceModel(bounds));
  t.equal(violation, undefined, `${JSON.stringify(bounds)} (${states} states)`, { trace });
}

for (const rule of Object.keys(ABSENCE_RULES) as AbsenceRule[]) {
  let found: { violation?: string | undefined; trace?: string } = {};
  for (const bounds of BOUNDS) if (found.violation === undefined) found = search(absenceModel(bounds, rule));
  t.equal(found.violation, ABSENCE_RULES[rule], `without "${rule}": ${found.trace}`);
}
