/** The rules of `src/docs/eviction.md` and `src/docs/expiry.md` are sufficient in their models, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.ts';
import { EARLY_EXPIRY_RULES, earlyExpiryModel } from './early-expiry.ts';
import { EVICTION_RULES, evictionModel } from './eviction.ts';

checkRules(t, 'eviction', EVICTION_RULES, evictionModel);
checkRules(t, 'early expiry', EARLY_EXPIRY_RULES, earlyExpiryModel);
