/** The rules of `src/docs/collections.md` are sufficient in their models, and each one is necessary. */
import t from 'tap';
import { REPLICATION_RULES, replicationModel, SCENARIOS } from './page-replication.ts';
import { SWEEP_RULES, sweepModel } from './page-sweep.ts';
import { search } from './search.ts';

const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T)[];

function expect(name: string, { states, violation, trace }: ReturnType<typeof search>, expected?: string) {
  t.equal(violation, expected, `${name} (${states} states)`, { trace });
}

expect('the sweep', search(sweepModel()));
for (const rule of keysOf(SWEEP_RULES))
  expect(`without "${rule}"`, search(sweepModel(rule)), SWEEP_RULES[rule]);

for (const scenario of keysOf(SCENARIOS)) expect(scenario, search(replicationModel(scenario)));
for (const rule of keysOf(REPLICATION_RULES)) {
  const [scenario, invariant] = REPLICATION_RULES[rule];
  expect(`without "${rule}"`, search(replicationModel(scenario, rule)), invariant);
}
