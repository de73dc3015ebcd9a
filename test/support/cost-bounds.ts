/** Checks incidental counts, such as runs or frames, so that a regression fails a test and an improvement does not. */
import type { Test } from 'tap';

/** The count must also be positive: zero means that the test no longer observes the work. Compare an expected zero with `t.equal`. */
export function checkAtMost(t: Test, count: number, max: number, what: string): void {
  t.ok(count > 0 && count <= max, `${what}: ${count}, expected above 0 and at most ${max}`);
}
