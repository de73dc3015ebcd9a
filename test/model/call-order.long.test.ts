/** The rules that keep the order of a client's pipelined operations are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { CALL_ORDER_RULES, callOrderModel, READ_RULES, WITHOUT_ID_RULES } from './call-order.ts';
import { checkRules } from './check-rules.ts';

checkRules(t, 'three operations', CALL_ORDER_RULES, (without) => callOrderModel({ faults: 2 }, without));
checkRules(t, 'the second has no id', WITHOUT_ID_RULES, (without) =>
  callOrderModel({ faults: 2, withoutId: 1 }, without),
);
checkRules(t, 'the second is a read', READ_RULES, (without) =>
  callOrderModel({ faults: 2, read: 1 }, without),
);
