/** Keeps a `catch` that retries, logs or replies from hiding a broken invariant. */
import { AssertionFailure, asKvError, FatalError, type KvError, messageOf } from '../base/errors.ts';
import type { Clock } from './clock.ts';

/** Ends the node if `error` is a failed assertion. It is thrown from the event loop, where no outer `catch` can swallow it. */
export function crashOnAssertion(clock: Pick<Clock, 'defer'>, error: unknown): void {
  if (!(error instanceof AssertionFailure)) return;
  clock.defer(() => {
    throw new FatalError(error);
  });
}

/** For a `catch` that turns any other error into the failure of a request. */
export function asKvErrorOrCrash(clock: Pick<Clock, 'defer'>, error: unknown): KvError {
  crashOnAssertion(clock, error);
  return asKvError(error);
}

/** For a `catch` in background work, which logs any other error and tries again. */
export function messageOrCrash(clock: Pick<Clock, 'defer'>, error: unknown): string {
  crashOnAssertion(clock, error);
  return messageOf(error);
}
