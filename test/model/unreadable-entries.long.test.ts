/** The rules for unreadable entries in `src/docs/repair.md` are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.ts';
import { UNREADABLE_RULES, unreadableModel } from './unreadable-entries.ts';

checkRules(t, 'an excusal and any two faults', UNREADABLE_RULES, (without) => unreadableModel(2, without));
