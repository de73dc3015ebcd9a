import type { Test } from 'tap';

/** Reports that this machine cannot run the rest of a test. `npm test` counts it as skipped, not passed, and `.ci/run` fails on it. */
export function skip(t: Test, reason: string): void {
  t.pass('not run', { skip: reason });
}
