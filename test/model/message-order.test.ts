/** The rules for the order and the loss of messages are sufficient in their models, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.ts';
import { LOSS_RULES, lossModel } from './message-loss.ts';
import { MESSAGE_RULES, messageModel } from './message-order.ts';
import { search } from './search.ts';

checkRules(t, 'three transactions on one key', MESSAGE_RULES, (without) => messageModel([0, 0, 0], without));
t.equal(search(messageModel([0, 0, 1])).violation, undefined, 'a connection on two keys');
checkRules(t, 'a subscriber behind a link that breaks', LOSS_RULES, lossModel);
