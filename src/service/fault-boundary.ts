/**
 * Confines a bug in a gateway to one connection, or to one HTTP request. Every way into that connection's code passes
 * what it throws to {@link FaultBoundary.onFault}. `src/docs/gateways.md` gives the rules.
 */
import { FatalError, messageOf, stackOf } from '../base/errors.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';

export class FaultBoundary {
  readonly #log: Log;
  readonly #address: string;
  readonly #cleanups: ((error: unknown) => void)[] = [];
  #hasFailed = false;

  constructor(log: Log, address: string) {
    this.#log = log;
    this.#address = address;
  }

  /** Adds a step that closes the connection, or releases what it holds, after a fault. The steps run in order. */
  addCleanup(cleanup: (error: unknown) => void): void {
    this.#cleanups.push(cleanup);
  }

  /**
   * Logs the first fault, and closes the connection. Later ones are its consequences.
   * @throws the error, if it is fatal or there is no connection to close.
   */
  readonly onFault = (error: unknown): void => {
    if (error instanceof FatalError || this.#cleanups.length === 0) throw error;
    if (this.#hasFailed) return;
    logFault(this.#log, this.#address, error);
    this.#hasFailed = true;
    for (const cleanup of this.#cleanups) this.run(() => cleanup(error));
  };

  /** @returns undefined if `work` throws. */
  run<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      this.onFault(error);
      return undefined;
    }
  }

  /** A clock whose callbacks run inside this boundary. */
  guardClock(clock: Clock): Clock {
    return {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, () => this.run(callback)),
      clearTimer: (timer) => clock.clearTimer(timer),
      defer: (callback) => clock.defer(() => this.run(callback)),
    };
  }
}

export function logFault(log: Log, from: string, error: unknown): void {
  log.error('closed a connection after an internal error', {
    from,
    error: messageOf(error),
    stack: stackOf(error),
  });
}
