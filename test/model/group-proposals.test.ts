/** The rules for an atomic operation in a group are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.ts';
import { GROUP_OVERWRITE_RULES, groupOverwriteModel } from './group-overwrites.ts';
import { GROUP_PROPOSAL_RULES, groupProposalModel } from './group-proposals.ts';

checkRules(t, 'one key', GROUP_PROPOSAL_RULES, groupProposalModel);
checkRules(t, 'a superseded plain write', GROUP_OVERWRITE_RULES, groupOverwriteModel);
