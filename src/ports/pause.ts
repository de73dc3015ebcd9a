/** Promise-based delays and timeouts on the node's clock. */
import type { Clock } from './clock.ts';

export function pause(clock: Clock, milliseconds: number): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimer(milliseconds, resolve);
  });
}

/** Settles like the promise, or resolves with undefined after `milliseconds`. The underlying work is not cancelled. */
export function within<T>(clock: Clock, milliseconds: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    // After a stall of this node, the reply may be waiting in a socket.
    const timer = clock.setTimer(Math.max(0, milliseconds), () => clock.defer(() => resolve(undefined)));
    promise.then(resolve, reject).finally(() => clock.clearTimer(timer));
  });
}
