/** Runs the simulator on fixed seeds. Each kind of run has its own test file, so that they can run in parallel. */
import type { Test } from 'tap';
import { inLong } from '../support/long.ts';
import { FAULT_NAMES } from './faults.ts';
import type { GivenOptions } from './options.ts';
import { failureText, Report } from './report.ts';
import { simulate } from './simulator.ts';

export const LENGTH: GivenOptions = inLong({}, { virtualSeconds: 20 });
export const ALL_FAULTS: GivenOptions = { ...LENGTH, faults: FAULT_NAMES };
/** What a run has at least, whatever goes wrong in it: less would say that it tests nothing. */
const OPERATIONS_MIN = 100;

/** @returns how often each fault struck. */
export async function runAll(
  t: Test,
  seeds: readonly number[],
  given: GivenOptions,
): Promise<ReadonlyMap<string, number>> {
  const report = new Report(() => performance.now());
  for (const seed of seeds) {
    const result = await simulate(seed, given);
    report.add(result);
    if (!result.ok) t.fail(failureText(result, given));
    if (result.operations < OPERATIONS_MIN) t.fail(`seed ${seed} had ${result.operations} operations`);
  }
  t.comment(report.summary());
  t.equal(report.runs - report.failed.length, seeds.length, 'seeds that passed');
  return report.faults;
}
