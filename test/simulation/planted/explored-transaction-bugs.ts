/**
 * Bugs of `transaction-…-bugs.ts` and `sharing-bugs.ts` that the explorer must catch as well, without hooks in the protocol's steps.
 * Where a plot reaches the race too rarely, a schedule fixes its choices.
 */
import { explore, type GivenPlan, ORDER_ONLY, replay } from '../../explorer/exploration.ts';
import { transactionPlanOf } from '../../explorer/transaction-plan.ts';
import { type Finder, finder } from './finders.ts';
import type { PlantedBug } from './planted-bug.ts';
import { PLAN } from './schedules.ts';
import { SHARING_BUGS } from './sharing-bugs.ts';
import { CLEANUP_BUGS } from './transaction-cleanup-bugs.ts';
import { COMMIT_BUGS } from './transaction-commit-bugs.ts';
import { LOCK_BUGS } from './transaction-lock-bugs.ts';
import { READ_BUGS } from './transaction-read-bugs.ts';

/** A run that has one plot, and little besides. */
export const ONE_PLOT: GivenPlan = { steps: 45, weights: ORDER_ONLY };

export function transactionBug(part: string): PlantedBug {
  const bugs = [...LOCK_BUGS, ...COMMIT_BUGS, ...READ_BUGS, ...CLEANUP_BUGS, ...SHARING_BUGS];
  return bugs.find(({ name }) => name.includes(part))!;
}

function foundBy(part: string, problems: Finder['problems']): PlantedBug {
  const bug = transactionBug(part);
  return { ...bug, name: `explored: ${bug.name}`, run: finder('explorer', problems) };
}

function inPlot(part: string, strategy: string): PlantedBug {
  return foundBy(
    part,
    async (seed) => (await explore(transactionPlanOf(seed, { ...ONE_PLOT, strategy }))).problems,
  );
}

function inSchedule(part: string, steps: readonly string[], given: GivenPlan = {}): PlantedBug {
  const plan = { ...PLAN, keys: ['k4', 'k18'], skewMs: 0, ...given };
  return foundBy(part, (seed) => replay(transactionPlanOf(seed, plan), ['pass 600', ...steps]));
}

const update = (node: string, form: string, name: string) =>
  `transact ${node} ${form} get:k4 get:k18 append:k4:+${name}; append:k18:+${name};`;

/** After a conflict, c forwards a transaction to a, where it shares an attempt. Its acceptance of the offer is held. */
const ACCEPTANCE_HELD = [
  update('a', 'multi', 'v1'),
  'until locked:k18',
  'until reading:a',
  'stall a',
  update('c', 'multi', 'v2'),
  'pass 5',
  'wake a',
  'until forwarding-transaction:c:a',
  'advance 2',
  update('a', 'multi', 'v3'),
  'until offering:a:c',
  'hold c a',
  'pass 5',
];

/** With four nodes, c reaches a majority of k14, but not of k19. */
const HALF_LOCKED = [
  'hold c a',
  'hold c b',
  'transact c multi get:k14 get:k19 append:k19:+v1;',
  'pass 2',
  'transact a plain set:k14:v2',
  'finish 200',
  'transact a plain get:k19',
  'finish 200',
];

export const EXPLORED_TRANSACTION_BUGS: readonly PlantedBug[] = [
  inSchedule('a transaction does not validate its locks', HALF_LOCKED, { nodes: 4, keys: ['k14', 'k19'] }),
  inPlot('read-only transaction makes no second pass', 'half read'),
  inPlot('commits though its record is no longer pending', 'stalled while locked'),
  inSchedule('checks each WATCH only against the locked states', [
    update('a', 'watch', 'v1'),
    update('a', 'watch', 'v2'),
    update('a', 'watch', 'v3'),
    'pass 100',
  ]),
  inSchedule('does not run its series again', [...ACCEPTANCE_HELD, 'pass 1500']),
  inSchedule('if the record of its offer is missing', [
    ...ACCEPTANCE_HELD,
    'hold a c',
    'release c a',
    'pass 1500',
  ]),
];
