/** The rules of the replica's inbox are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.ts';
import { INBOX_RULES, inboxModel } from './inbox.ts';

checkRules(t, 'a prepare request that waits for its record', INBOX_RULES, inboxModel);
