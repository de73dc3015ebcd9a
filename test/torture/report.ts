/** Checks a finished run and formats the result. */
import { findSerializabilityProblem } from '../support/serializability.ts';
import { checkAvailability, checkTransactionErrors } from './availability.ts';
import { formatOperation, type Operation } from './history.ts';
import type { Options } from './options.ts';
import { checkPipelines } from './pipeline-order.ts';
import type { Run } from './run.ts';
import { checkKey, type Violation } from './safety.ts';
import type { ToolRun } from './tools/run.ts';
import { trialsPerRound } from './tools/schedule.ts';

/** A broken build violates most keys, and diagnosing each one is slow. */
const VIOLATIONS_MAX = 10;

export interface Report {
  readonly isOk: boolean;
  /** The last one begins with `ok   torture seed N:` or `FAIL torture seed N:`. */
  readonly lines: readonly string[];
}

export function reportOf(run: Run, options: Options): Report {
  const { history, rounds, episodes, period, abortReason, backupResult } = run;
  const { operations, byKey, transactions } = history;
  const violations: (Violation & { key: string })[] = [];
  for (const [key, ofKey] of byKey) {
    const violation = checkKey(ofKey);
    if (violation !== undefined && violations.push({ ...violation, key }) === VIOLATIONS_MAX) break;
  }
  const availability =
    abortReason === undefined
      ? [checkAvailability(operations, episodes, period)]
      : [{ summary: 'aborted', problems: [abortReason] }];
  if (abortReason === undefined && options.hasTransactions)
    availability.push(checkTransactionErrors(transactions, episodes, period));
  const unserializable = findSerializabilityProblem(history.timedTransactions);
  const summaries = [...availability, ...(backupResult ? [backupResult] : [])].map((each) => each.summary);
  const summary = `${operations.length} operations on ${byKey.size} keys, ${history.pipelines.length} fenced pipelines, ${rounds.length} rounds of ordered ones, ${episodes.length} faults; ${summaries.join('; ')}`;
  const problems = [
    ...violations.map(({ key, reason }) => `${key}: ${reason}`),
    ...checkPipelines(history.pipelines),
    ...rounds.flatMap((round) => round.check(episodes)?.replace(': ', '\n    ') ?? []),
    ...(unserializable === undefined
      ? []
      : [`transactions are not strictly serializable\n    ${unserializable}`]),
    ...(backupResult?.problems.slice(0, VIOLATIONS_MAX) ?? []),
    ...availability.flatMap((each) => each.problems),
  ];
  const [first] = violations;
  const evidence =
    first === undefined ? [] : [`History of ${first.key}:`, ...historyLines(byKey.get(first.key)!, first)];
  return conclude(options, summary, problems, evidence);
}

export function reportOfTools(
  { trials, abortReason }: Pick<ToolRun, 'trials' | 'abortReason'>,
  options: Options,
): Report {
  const tallies = options.tools.map((tool) => {
    const own = trials.filter((trial) => trial.tool === tool);
    return { tool, runs: own.length, successes: own.filter(({ outcome }) => outcome === 'succeeded').length };
  });
  const problems = trials.flatMap((trial) => trial.problems);
  // A tool may fail under a fault, but then its target is not checked.
  if (abortReason !== undefined) problems.push(abortReason);
  else if (tallies.every(({ successes }) => successes === 0))
    problems.push('no tool succeeded under a fault');
  else
    for (const { tool, runs, successes } of tallies)
      if (successes === 0 && runs >= trialsPerRound([tool]))
        problems.push(`${tool} succeeded under no fault`);
  const shares = tallies.map(({ tool, runs, successes }) => `${tool} ${successes} of ${runs}`);
  return conclude(options, `succeeded under a fault: ${shares.join(', ')}`, problems);
}

function conclude(
  { seed, repeatCommand }: Options,
  summary: string,
  problems: readonly string[],
  evidence: readonly string[] = [],
): Report {
  if (problems.length === 0) return { isOk: true, lines: [`ok   torture seed ${seed}: ${summary}`] };
  const lines = [
    ...evidence,
    ...problems,
    summary,
    `To repeat the schedule: ${repeatCommand}`,
    `FAIL torture seed ${seed}: ${problems[0]!.split('\n')[0]}`,
  ];
  return { isOk: false, lines };
}

/** All operations that started before the violation was complete. Those that it names are marked. */
function historyLines(history: readonly Operation[], { operations }: Violation): string[] {
  const untilMs = operations.length === 0 ? Infinity : Math.max(...operations.map(({ endMs }) => endMs));
  return history
    .filter(({ startMs }) => startMs <= untilMs)
    .sort((a, b) => a.startMs - b.startMs)
    .map((operation) => `${operations.includes(operation) ? '>' : ' '} ${formatOperation(operation)}`);
}
