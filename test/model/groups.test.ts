/** The rules of groups are sufficient in their models, and each one is necessary. */
import t from 'tap';
import { IS_LONG } from '../support/long.ts';
import { checkRules } from './check-rules.ts';
import { DELETE_RULES, groupDeleteModel } from './group-delete.ts';
import { CUT_RULES, CUTOVER_RULES, cutModel, cutoverModel } from './group-readers.ts';
import { groupModel, ONE_FAILURE_RULES, READ_RULES, TWO_FAILURE_RULES } from './groups.ts';

const THREE_NODES = [0b111, 0b111] as const;
const FOUR_NODES = [0b1110, 0b0111] as const;

for (const [title, owners] of [
  ['three nodes', THREE_NODES],
  ['four nodes', FOUR_NODES],
] as const)
  checkRules(t, `${title}, one failure`, ONE_FAILURE_RULES, (without) =>
    groupModel({ owners, second: 'SET', failuresMax: 1 }, without),
  );
checkRules(t, 'three nodes that may all fail', TWO_FAILURE_RULES, (without) =>
  groupModel({ owners: THREE_NODES, second: 'SET', failuresMax: 3 }, without),
);
if (IS_LONG)
  checkRules(t, 'a read in a group', READ_RULES, (without) =>
    groupModel({ owners: FOUR_NODES, second: 'GET', failuresMax: 1 }, without),
  );
checkRules(t, 'a delete in a group beside an atomic one', DELETE_RULES, groupDeleteModel);
checkRules(t, 'a group beside a cutover', CUTOVER_RULES, cutoverModel);
checkRules(t, 'a group beside a backup', CUT_RULES, cutModel);
