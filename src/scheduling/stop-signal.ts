/** Tells a node or a background task that it has been stopped, and interrupts its current wait. */
import type { Clock } from '../ports/clock.ts';

export class StopSignal {
  isStopped = false;
  /** Ends the current wait. There is one such wait at a time. */
  interrupt: (() => void) | undefined;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  stop(): void {
    this.isStopped = true;
    this.interrupt?.();
  }

  /** Resolves early if {@link stop} is called during the wait. */
  sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(milliseconds, resolve);
      this.interrupt = () => {
        this.#clock.clearTimer(timer);
        resolve();
      };
    });
  }
}
