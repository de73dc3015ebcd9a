/** The rules of `src/docs/collections.md` are sufficient in their models, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.ts';
import { FIELD_EXPIRY_RULES, fieldExpiryModel } from './field-expiry.ts';
import { HORIZON_RULES, horizonModel } from './field-horizon.ts';
import { FIELD_READER_RULES, fieldReadersModel } from './field-readers.ts';

checkRules(t, 'the horizon', HORIZON_RULES, horizonModel);
checkRules(t, 'expiry on replicas', FIELD_EXPIRY_RULES, fieldExpiryModel);
checkRules(t, 'transactions and readers', FIELD_READER_RULES, fieldReadersModel);
