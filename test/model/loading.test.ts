/** The rules of a restore's load are sufficient in their models, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.ts';
import {
  CLOSING_RULES,
  closingModel,
  KEYLESS_RULES,
  keylessModel,
  OPENING_RULES,
  openingModel,
} from './loading.ts';

checkRules(t, 'closing', CLOSING_RULES, closingModel);
checkRules(t, 'opening', OPENING_RULES, openingModel);
checkRules(t, 'keyless', KEYLESS_RULES, keylessModel);
