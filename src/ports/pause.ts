/** Promise-based delays and timeouts on the node's clock. */
import type { Clock } from './clock.js';

export function pause(clock: Clock, milliseconds: number): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimer(milliseconds, resolve);
  });
}

/** Resolves with the promise's result, or with undefined after `milliseconds`. The underlying work is not cancelled. */
export function within<T>(clock: Clock, milliseconds: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(milliseconds, () => resolve(undefined));
    promise.then(resolve, reject).finally(() => clock.clearTimer(timer));
  });
}
