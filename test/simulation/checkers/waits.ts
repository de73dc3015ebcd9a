/** Rules for all blocking commands. */
import type { Call, Disturbances, Wait } from '../queues/records.ts';

/** A timer may round its delay. */
const ROUNDING_MS = 1;

export function describeCall({ by, calledAt, returnedAt }: Call): string {
  return `${by} (${calledAt.toFixed(1)}–${returnedAt.toFixed(1)} ms)`;
}

/** Whether the node may have been unable to learn the outcome of its attempt. */
export function mayBeInDoubt(wait: Wait, { doubts }: Disturbances): boolean {
  // A node keeps working on an attempt after its client has left.
  const untilMs = wait.ending === 'left' ? Infinity : wait.returnedAt;
  return doubts.some(({ node, atMs }) => node === wait.node && atMs > wait.calledAt && atMs <= untilMs);
}

export function findEarlyTimeouts(waits: readonly Wait[]): string[] {
  return waits
    .filter(
      ({ ending, calledAt, returnedAt, timeoutMs }) =>
        ending === 'timeout' && returnedAt - calledAt < (timeoutMs || Infinity) - ROUNDING_MS,
    )
    .map((wait) => `${describeCall(wait)} timed out early`);
}

/** How many waits ended in each way. */
export function countEndings(waits: readonly Wait[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { ending } of waits) counts[`waits: ${ending}`] = (counts[`waits: ${ending}`] ?? 0) + 1;
  return counts;
}
