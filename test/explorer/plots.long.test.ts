/**
 * An instrument that never reaches what it was made for finds nothing, and does not say so: a rule of the store may have come in that ends a
 * plot early. So here it is counted what explorations really do.
 */

import t from 'tap';
import { collectGarbage } from '../support/collect-garbage.ts';
import { explore, type GivenPlan, ORDER_ONLY, planOf, replay } from './exploration.ts';
import { STEPS } from './steps/all.ts';
import { harm } from './steps/failures.ts';
import { TRANSACTION_STEPS } from './steps/transactions.ts';
import { PLAYING } from './strategies.ts';

const RUNS_MAX = 8;
/** A plot's runs end at the first that reaches its point, so a high limit costs nothing. */
const PLOT_RUNS_MAX = 40;
const taken = new Map<string, number>();

/** Whether one of the runs takes this step. */
async function isTakenWith(given: GivenPlan, step: string, runsMax: number): Promise<boolean> {
  let isTaken = false;
  for (let seed = 1; seed <= runsMax && !isTaken; seed++) {
    const outcome = await explore(planOf(seed, given));
    if (outcome.problems.length > 0) throw new Error(`seed ${seed}: ${outcome.problems.join('\n')}`);
    for (const [name, count] of outcome.taken) taken.set(name, (taken.get(name) ?? 0) + count);
    isTaken = outcome.taken.has(step);
  }
  collectGarbage();
  return isTaken;
}

for (const { name } of PLAYING)
  t.test(`the plot “${name}” reaches its point`, async (t) => {
    t.ok(
      await isTakenWith({ strategy: name }, `point ${name.replaceAll(' ', '-')}`, PLOT_RUNS_MAX),
      `within ${PLOT_RUNS_MAX} runs`,
    );
  });

t.test('every kind of step is taken', async (t) => {
  await isTakenWith(
    { strategy: 'chance', steps: 600, isChanging: true, weights: { damage: 0.05 } },
    'none',
    RUNS_MAX,
  );
  const counts = STEPS.filter((kind) => kind !== harm && !TRANSACTION_STEPS.includes(kind)).map(
    ({ name }) => [name, taken.get(name) ?? 0] as const,
  );
  t.comment(counts.map(([name, count]) => `${name} ${count}`).join(', '));
  const missing = counts.filter(([name, count]) => count === 0 && name !== 'point');
  t.strictSame(missing, []);
});

t.test('no kind of request is left out by chance, and most succeed', async (t) => {
  const answers = new Map<string, number>();
  for (let seed = 1; seed <= 20; seed++) {
    const plan = planOf(seed, { strategy: 'chance', weights: ORDER_ONLY, budgetMs: 10_000 });
    const { schedule } = await explore(plan);
    await replay(plan, schedule, (line) => {
      const [, kind, answer] = /^(?:client .*|library \w+): (\w+) .* → (\S+)/.exec(line) ?? [];
      if (kind === undefined) return;
      const name = `${kind} ${/^[A-Z_]+,$/.test(answer!) ? 'failed' : 'ok'}`;
      answers.set(name, (answers.get(name) ?? 0) + 1);
    });
  }
  for (const kind of ['get', 'set', 'brief', 'delete']) {
    const [ok = 0, failed = 0] = [answers.get(`${kind} ok`), answers.get(`${kind} failed`)];
    t.ok(ok > 5 * failed && ok > 10, `${kind}: ${ok} succeeded, ${failed} failed`);
  }
  // Their attempts are held back on purpose, so many end with an unknown outcome.
  for (const kind of ['setIfAbsent', 'getAndDelete']) t.ok(answers.has(`${kind} ok`), `${kind} succeeds`);
});
