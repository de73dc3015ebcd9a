/**
 * The `AsyncLocalStorage` contexts in which the client runs code. A callback runs in the context of the call that received it. Timers,
 * sockets and loops that serve many callers run in none, or they would keep the context of their first caller alive.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock } from '../ports/clock.ts';
import type { Network } from '../ports/network.ts';

/** Runs a function in the context in which the library was loaded. */
export const outsideCallers = AsyncLocalStorage.snapshot();

/** Binds a callback to the current context. */
export function inCallersContext<Args extends unknown[], R>(
  callback: (...args: Args) => R,
): (...args: Args) => R {
  const run = AsyncLocalStorage.snapshot();
  return (...args) => run(callback, ...args);
}

export function sharedClock(clock: Clock): Clock {
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    setTimer: (delayMs, callback) => outsideCallers(() => clock.setTimer(delayMs, callback)),
    clearTimer: (timer) => clock.clearTimer(timer),
    defer: (callback) => outsideCallers(() => clock.defer(callback)),
  };
}

export function sharedNetwork(network: Network): Network {
  return {
    listen: (...args) => network.listen(...args),
    connect: (...args) => outsideCallers(() => network.connect(...args)),
  };
}
