/** How long a request stays at a suspect node. */
import type { Request } from './request.ts';
import { SILENCE_MS } from './timeouts.ts';

/** Estimated time per atomic operation on a freshly started node on a busy machine. */
const ATOMIC_OPERATION_MS = 2;

/**
 * When a request fails over from a node that has been suspect since `suspectMs` and has `others` more requests pending.
 *
 * A node with many atomic operations pending may just be busy, so it gets extra time to reply to the ping. Retries
 * would contend with their own first attempts, and all of them would time out. At least half of the remaining time is
 * reserved for the next node.
 */
export function failoverAt({ atomic, deadlineMs }: Request, suspectMs: number, others: number): number {
  if (atomic === undefined) return suspectMs;
  return suspectMs + Math.min(others * ATOMIC_OPERATION_MS, SILENCE_MS, (deadlineMs - suspectMs) / 2);
}
