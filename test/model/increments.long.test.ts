/** The rules of a continuous backup's increments are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.ts';
import { INCREMENT_RULES, incrementModel } from './increments.ts';

checkRules(t, 'every saved moment is a state of the cluster', INCREMENT_RULES, incrementModel);
