/** Checks that the cluster answered: few errors between fault episodes, and progress during them. */
import { formatOperation, formatTime, type Operation } from './history.js';
import { changedNothing } from './model.js';

/** A fault, from its start until the cluster is healthy again. */
export interface Episode {
  readonly description: string;
  readonly startMs: number;
  readonly endMs: number;
}

/** Not zero, because a busy machine can stall a node for longer than a request's timeout. */
const CALM_ERROR_RATE_MAX = 0.01;
const FAULT_ERROR_RATE_MAX = 0.25;
const WRITE_GAP_MS_MAX = 5000;
const ERRORS_SHOWN = 15;
/** Fewer operations say too little about the error rate. */
export const CALM_OPERATIONS_MIN = 200;

export interface Availability {
  readonly summary: string;
  readonly problems: readonly string[];
}

/** @param load the period in which the workloads ran. */
export function checkAvailability(
  history: readonly Operation[],
  episodes: readonly Episode[],
  load: Pick<Episode, 'startMs' | 'endMs'>,
): Availability {
  const operations = history.filter((operation) => overlap(operation, load));
  const isInEpisode = (operation: Operation) => episodes.some((episode) => overlap(operation, episode));
  const calm = operations.filter((operation) => !isInEpisode(operation));
  const between = errorRate(calm, CALM_ERROR_RATE_MAX, 'between faults');
  const during = errorRate(operations.filter(isInEpisode), FAULT_ERROR_RATE_MAX, 'during faults');
  const problems = [...between.problems, ...during.problems, ...writeGaps(operations, load)];
  if (calm.length < CALM_OPERATIONS_MIN) problems.push(`only ${calm.length} operations ran between faults`);
  return { summary: `errors: ${between.summary}, ${during.summary}`, problems };
}

function errorRate(operations: readonly Operation[], rateMax: number, when: string): Availability {
  const errors = operations.filter(({ outcome }) => outcome.status !== 'ok');
  const summary = `${errors.length} of ${operations.length} ${when}`;
  if (errors.length <= rateMax * operations.length) return { summary, problems: [] };
  const stride = Math.ceil(errors.length / ERRORS_SHOWN);
  const sample = errors.sort((a, b) => a.startMs - b.startMs).filter((_, i) => i % stride === 0);
  const lines = [`error rate above ${rateMax * 100} %: ${summary}`, ...sample.map(formatOperation)];
  return { summary, problems: [lines.join('\n    ')] };
}

function writeGaps(operations: readonly Operation[], load: Pick<Episode, 'startMs' | 'endMs'>): string[] {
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

function overlap(a: Pick<Episode, 'startMs' | 'endMs'>, b: Pick<Episode, 'startMs' | 'endMs'>): boolean {
  return a.startMs <= b.endMs && b.startMs <= a.endMs;
}
