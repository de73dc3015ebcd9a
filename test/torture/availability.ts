/** Checks that the cluster answered: few errors between fault episodes, and progress during them. */
import type { RecordedTransaction } from '../support/recorded-transaction.ts';
import { formatOperation, formatTime, type Operation } from './history.ts';
import { changedNothing } from './model.ts';

/** A fault, from its start until the cluster is healthy again. */
export interface Episode {
  readonly description: string;
  /** It harms several nodes, or one node several times. */
  readonly hasSeveralFailures?: boolean | undefined;
  readonly startMs: number;
  readonly endMs: number;
}

interface ErrorRates {
  readonly calm: number;
  readonly fault: number;
}

/** Not zero, because a busy machine can stall a node for longer than a request's timeout. */
const OPERATION_ERROR_RATES_MAX: ErrorRates = { calm: 0.01, fault: 0.25 };
/** A transaction has the same timeout for several round trips, and a run has too few of them to measure 1 %. */
const TRANSACTION_ERROR_RATES_MAX: ErrorRates = { calm: 0.1, fault: 0.4 };
const WRITE_GAP_MS_MAX = 5000;
const ERRORS_SHOWN = 15;
/** Fewer operations say too little about the error rate. */
export const CALM_OPERATIONS_MIN = 200;

export interface Availability {
  readonly summary: string;
  readonly problems: readonly string[];
}

type Period = Pick<Episode, 'startMs' | 'endMs'>;

/** An operation or a transaction. */
interface Attempt extends Period {
  /** A line that describes it; undefined if it had no error. */
  readonly failure: string | undefined;
}

/** @param load the period in which the workloads ran. */
export function checkAvailability(
  history: readonly Operation[],
  episodes: readonly Episode[],
  load: Period,
): Availability {
  const operations = history.filter((operation) => overlap(operation, load));
  const attempts = operations.map((operation) => {
    const { startMs, endMs, outcome } = operation;
    return { startMs, endMs, failure: outcome.status === 'ok' ? undefined : formatOperation(operation) };
  });
  const { summary, problems, calmCount } = errorRates(attempts, episodes, OPERATION_ERROR_RATES_MAX);
  problems.push(...writeGaps(operations, load));
  if (calmCount < CALM_OPERATIONS_MIN) problems.push(`only ${calmCount} operations ran between faults`);
  return { summary: `errors: ${summary}`, problems };
}

/** A conflict of an optimistic transaction is no error. */
export function checkTransactionErrors(
  transactions: readonly RecordedTransaction[],
  episodes: readonly Episode[],
  load: Period,
): Availability {
  const attempts = transactions
    .map(({ by, calledAt, returnedAt, error }) => {
      const failure =
        error && `${formatTime(calledAt)}-${formatTime(returnedAt)} ${by} transaction -> ${error}`;
      return { startMs: calledAt, endMs: returnedAt, failure };
    })
    .filter((attempt) => overlap(attempt, load));
  const { summary, problems } = errorRates(attempts, episodes, TRANSACTION_ERROR_RATES_MAX);
  return { summary: `errors of transactions: ${summary}`, problems };
}

function errorRates(attempts: readonly Attempt[], episodes: readonly Episode[], max: ErrorRates) {
  const isInEpisode = (attempt: Attempt) => episodes.some((episode) => overlap(attempt, episode));
  const calm = attempts.filter((attempt) => !isInEpisode(attempt));
  const between = errorRate(calm, max.calm, 'between faults');
  const during = errorRate(attempts.filter(isInEpisode), max.fault, 'during faults');
  const problems = [...between.problems, ...during.problems];
  return { summary: `${between.summary}, ${during.summary}`, problems, calmCount: calm.length };
}

function errorRate(attempts: readonly Attempt[], rateMax: number, when: string): Availability {
  const errors = attempts.filter(({ failure }) => failure !== undefined);
  const summary = `${errors.length} of ${attempts.length} ${when}`;
  if (errors.length <= rateMax * attempts.length) return { summary, problems: [] };
  const stride = Math.ceil(errors.length / ERRORS_SHOWN);
  const sample = errors.sort((a, b) => a.startMs - b.startMs).filter((_, i) => i % stride === 0);
  const lines = [`error rate above ${rateMax * 100} %: ${summary}`, ...sample.map(({ failure }) => failure)];
  return { summary, problems: [lines.join('\n    ')] };
}

function writeGaps(operations: readonly Operation[], load: Period): string[] {
  const acknowledged = operations
    .filter(({ command, outcome }) => outcome.status === 'ok' && !changedNothing(command, outcome.reply))
    .map(({ endMs }) => endMs);
  const times = [load.startMs, ...acknowledged, load.endMs].sort((a, b) => a - b);
  return times.flatMap((endMs, i) => {
    const startMs = times[i - 1] ?? endMs;
    if (endMs - startMs <= WRITE_GAP_MS_MAX) return [];
    return [`no write was acknowledged from ${formatTime(startMs)} to ${formatTime(endMs)}`];
  });
}

function overlap(a: Period, b: Period): boolean {
  return a.startMs <= b.endMs && b.startMs <= a.endMs;
}
