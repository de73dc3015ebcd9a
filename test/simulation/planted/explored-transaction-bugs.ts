/** Bugs of `transaction-…-bugs.ts` and `sharing-bugs.ts` that the explorer must catch as well, without a script. */
import { explore, type GivenPlan, ORDER_ONLY } from '../../explorer/exploration.js';
import { transactionPlanOf } from '../../explorer/transaction-plan.js';
import { finder } from './finders.js';
import type { PlantedBug } from './planted-bug.js';
import { SHARING_BUGS } from './sharing-bugs.js';
import { CLEANUP_BUGS } from './transaction-cleanup-bugs.js';
import { COMMIT_BUGS } from './transaction-commit-bugs.js';
import { LOCK_BUGS } from './transaction-lock-bugs.js';
import { READ_BUGS } from './transaction-read-bugs.js';

/** A run that has one plot, and little besides. */
export const ONE_PLOT: GivenPlan = { steps: 45, engine: 'level', weights: ORDER_ONLY };

export function transactionBug(part: string): PlantedBug {
  const bugs = [...LOCK_BUGS, ...COMMIT_BUGS, ...READ_BUGS, ...CLEANUP_BUGS, ...SHARING_BUGS];
  return bugs.find(({ name }) => name.includes(part))!;
}

function inPlot(part: string, strategy: string): PlantedBug {
  const bug = transactionBug(part);
  const problems = async (seed: number) =>
    (await explore(transactionPlanOf(seed, { ...ONE_PLOT, strategy }))).problems;
  return { ...bug, name: `explored: ${bug.name}`, run: finder('explorer', problems) };
}

export const EXPLORED_TRANSACTION_BUGS: readonly PlantedBug[] = [
  inPlot('a transaction does not validate its locks', 'half locked'),
  inPlot('read-only transaction makes no second pass', 'half read'),
  inPlot('commits though its record is no longer pending', 'stalled while locked'),
  inPlot('checks each WATCH only against the locked states', 'stalled while locked'),
  inPlot('does not run its series again', 'sender cut off'),
  inPlot('if the record of its offer is missing', 'sender cut off'),
];
