/** The rules for a prepare request that names a record are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.js';
import { NAMED_RECORD_RULES, namedRecordModel } from './named-record.js';

checkRules(t, 'one prepare round', NAMED_RECORD_RULES, namedRecordModel);
