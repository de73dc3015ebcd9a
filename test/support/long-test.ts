import t, { type Test } from 'tap';
import { IS_LONG } from './long.ts';

/** Defines a test that the short form leaves out, for a costly case in a file whose other cases are cheap. */
export function longTest(name: string, body: (t: Test) => Promise<unknown>): void {
  if (IS_LONG) void t.test(name, body);
}
