/** The rules for a prepare request that names a record are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.ts';
import { NAMED_RECORD_RULES, namedRecordModel } from './named-record.ts';

checkRules(t, 'one prepare round', NAMED_RECORD_RULES, namedRecordModel);
