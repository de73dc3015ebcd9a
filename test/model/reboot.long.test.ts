/** The rules for a reboot during a long outage (`src/docs/outages.md`) are sufficient in their models, and each one is necessary. */
import t from 'tap';
import { REBOOT_RULES, type RebootBounds, type RebootRule, rebootModel } from './reboot.ts';
import { PROMISE_RULES, type PromiseRule, promisesModel } from './reboot-promises.ts';
import { type Model, search } from './search.ts';

const [THREE, FIVE, MOVED] = [
  [0, 1, 2],
  [0, 1, 2, 3, 4],
  [0, 1, 3],
];
/** The cheapest first. */
const BOUNDS: Record<string, RebootBounds> = {
  'a move is suspended before its cutover': { sets: [THREE], absent: [3], changes: 2, losses: 1 },
  'a previous owner is excused': { sets: [MOVED, THREE], absent: [2], changes: 2, losses: 2 },
  'a new owner is excused': { sets: [MOVED, THREE], absent: [3], changes: 2, losses: 2 },
  'one of three is excused twice': { sets: [THREE], absent: [2], changes: 4, losses: 2, isDamaged: true },
  'one of five is excused': { sets: [FIVE], absent: [4], changes: 2, losses: 2 },
  'two of five are excused': { sets: [FIVE], absent: [3, 4], changes: 3, losses: 1 },
};

function check<Rule extends string, State extends object>(
  rules: Record<Rule, string>,
  models: readonly (readonly [title: string, model: (broken?: Rule) => Model<State>])[],
): void {
  for (const [title, model] of models) {
    const { states, violation, trace } = search(model());
    t.equal(violation, undefined, `${title} (${states} states)`, { trace });
  }
  for (const rule of Object.keys(rules) as Rule[]) {
    let found: { violation?: string | undefined; trace?: string } = {};
    for (const [, model] of models) if (found.violation === undefined) found = search(model(rule));
    t.equal(found.violation, rules[rule], `without "${rule}": ${found.trace}`);
  }
}

check(
  REBOOT_RULES,
  Object.entries(BOUNDS).map(([title, bounds]) => [title, (rule?: RebootRule) => rebootModel(bounds, rule)]),
);
check(
  PROMISE_RULES,
  [3, 5].map((count) => [
    `promises on ${count} replicas`,
    (rule?: PromiseRule) => promisesModel(count, 2, rule),
  ]),
);
