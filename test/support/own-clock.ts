/**
 * Makes a node judge and set TTLs by its own wall clock, as nodes before version 0.5.0 do. The cluster time would otherwise hide a test's
 * clock skew, and safety must also hold when nodes disagree about the time.
 */
import type { CheckedClock } from '../../src/membership/time/checked-clock.ts';
import type { QuoralNode } from '../../src/node/node.ts';

export function believeOwnClock(node: QuoralNode): void {
  const apply = (): undefined => {
    const clock = node.host!.clock as CheckedClock;
    clock.wallMs = () => clock.plausibleMs();
    Object.defineProperties(clock, { doubtMs: { value: 0 }, isSettling: { value: false } });
  };
  if (node.host === undefined) node.onListening = apply;
  else apply();
}
