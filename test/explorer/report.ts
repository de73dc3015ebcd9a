/** What explorations came to, for people: a count now and then, and for each that fails a short schedule that reads like a story. */

import { collectGarbage } from '../support/collect-garbage.ts';
import { explore, type GivenPlan, type Plan, planOf, replay } from './exploration.ts';
import { pagePlanOf } from './page-plan.ts';
import { shrink } from './shrink.ts';
import { transactionPlanOf } from './transaction-plan.ts';

/** Lines between two counts. */
const COUNT_EVERY = 1000;
/** Runs whose log engines may lie in memory together. */
const COLLECT_EVERY = 50;
/** Failures after which it is enough. */
const FAILURES_MAX = 3;

export interface Tally {
  readonly runs: number;
  readonly failed: number;
}

/**
 * Explores seed after seed and prints what comes of it.
 * @param options `isTold`: every run is told, step by step; `given`: what is not left to the seeds.
 */
export async function exploreSeeds(
  seeds: Iterable<number>,
  print: (line: string) => void,
  { isTold = false, given = {} }: { readonly isTold?: boolean; readonly given?: GivenPlan } = {},
): Promise<Tally> {
  let [runs, failed, steps] = [0, 0, 0];
  const planner = given.hasPages ? pagePlanOf : given.hasTransactions ? transactionPlanOf : planOf;
  for (const seed of seeds) {
    const plan = planner(seed, given);
    const outcome = await explore(plan);
    runs++;
    if (isTold) await replay(plan, outcome.schedule, print);
    steps += outcome.schedule.length;
    if (runs % COLLECT_EVERY === 0) collectGarbage();
    if (runs % COUNT_EVERY === 0) print(`… ${runs} explorations, ${failed} of them wrong`);
    if (outcome.problems.length === 0) continue;
    failed++;
    print(await failureText(plan, outcome.schedule));
    if (failed >= FAILURES_MAX) break;
  }
  print(
    `explored ${runs} runs of ${Math.round(steps / Math.max(1, runs))} steps: ${runs - failed} passed, ${failed} failed`,
  );
  return { runs, failed };
}

/** What is wrong, the shortest schedule that was found to show it, and the command that repeats the run. */
export async function failureText(plan: Plan, schedule: readonly string[]): Promise<string> {
  const fails = async (steps: readonly string[]): Promise<boolean> => (await replay(plan, steps)).length > 0;
  const shortest = await shrink(schedule, fails);
  const story: string[] = [];
  const problems = await replay(plan, shortest, (line) => story.push(line));
  const { seed, hasTransactions, hasPages } = plan.world;
  const option = hasPages ? ' --pages' : hasTransactions ? ' --transactions' : '';
  return [
    `FAIL exploration ${seed} (${plan.strategy.name}), ${shortest.length} of ${schedule.length} steps:`,
    ...story.map((line) => `  ${line}`),
    ...problems.map((problem) => `  → ${problem}`),
    `the steps: ${shortest.join(' · ')}`,
    `repeat it with: npm run sim -- --explore${option} --seed ${seed}`,
  ].join('\n');
}
