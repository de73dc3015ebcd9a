/** Summarizes how often something has happened lately, such as a crash. */

export const RECURRENCE_MS = 600_000;

/** @param times the oldest first. @returns undefined if none is recent. */
export function recurrenceOf(
  times: readonly number[],
  nowMs: number,
): { count: number; sinceMs: number } | undefined {
  const recent = times.filter((atMs) => Math.abs(nowMs - atMs) < RECURRENCE_MS);
  if (recent.length === 0) return undefined;
  return { count: recent.length, sinceMs: Math.max(0, Math.round(nowMs - recent[0]!)) };
}
