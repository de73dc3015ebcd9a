/** Checks the history of one key: it is linearizable, "not done" replies and definite errors are true, and fencing tokens grow. */
import { formatOperation, formatValue, type Operation } from './history.ts';
import { changedNothing } from './model.ts';
import { search } from './search.ts';

export interface Violation {
  readonly reason: string;
  /** The operations that the reason names. */
  readonly operations: readonly Operation[];
}

/** Bounds the cost of a diagnosis, which runs one search for each candidate. */
const DIAGNOSIS_STEPS_MAX = 50_000;
const VALUES_SHOWN = 4;

/** A search that exceeds its budget is reported too: it has not shown that the history is correct. */
export function checkKey(history: readonly Operation[], stepsMax?: number): Violation | undefined {
  const verdict = search(history, stepsMax);
  if (verdict.kind === 'linearizable') return checkFencingTokens(history);
  if (verdict.kind === 'inconclusive') return { reason: 'the search was inconclusive', operations: [] };
  const { operation, values } = verdict;
  const held = values.slice(0, VALUES_SHOWN).map(formatValue).join(' or ');
  const reason = `not linearizable: no order explains [${formatOperation(operation)}] after ${held}`;
  const suspect = findSuspect(history, operation);
  if (suspect === undefined) return { reason, operations: [operation] };
  return {
    reason: `${reason}; one explanation: [${formatOperation(suspect)}] ${accusationOf(suspect)}`,
    operations: [operation, suspect],
  };
}

/** An operation that explains the reply of `unexplained` if it takes effect one more time. Retries are slow, so the slowest is tried first. */
function findSuspect(history: readonly Operation[], unexplained: Operation): Operation | undefined {
  const earlier = history.filter(({ startMs }) => startMs <= unexplained.endMs);
  const slowestFirst = earlier.toSorted((a, b) => b.endMs - b.startMs - (a.endMs - a.startMs));
  return slowestFirst.find((candidate) => {
    const again: Operation = { ...candidate, outcome: { status: 'unknown', error: '' } };
    const verdict = search([...history, again], DIAGNOSIS_STEPS_MAX);
    if (verdict.kind === 'violation') return verdict.operation.endMs > unexplained.endMs;
    return verdict.kind === 'linearizable';
  });
}

function accusationOf({ command, outcome }: Operation): string {
  if (outcome.status === 'failed') return 'took effect despite a definite error';
  if (outcome.status === 'ok' && changedNothing(command, outcome.reply))
    return 'took effect despite a "not done" reply';
  return 'took effect twice';
}

function checkFencingTokens(history: readonly Operation[]): Violation | undefined {
  const grants = history.flatMap((operation) => {
    const { outcome } = operation;
    const token = outcome.status === 'ok' ? outcome.fencingToken : undefined;
    return token === undefined ? [] : [{ operation, token }];
  });
  for (const first of grants) {
    const second = grants.find(
      ({ operation, token }) => operation.startMs > first.operation.endMs && token <= first.token,
    );
    if (second !== undefined)
      return {
        reason: `fencing token ${second.token} was granted after ${first.token}`,
        operations: [first.operation, second.operation],
      };
  }
  return undefined;
}
