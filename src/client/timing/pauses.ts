/** Delays that an abort signal can cut short. */
import type { Clock } from '../../ports/clock.ts';
import { AbortWatch } from './abort-watch.ts';

export class Pauses {
  readonly #clock: Clock;
  readonly #aborts = new AbortWatch<() => void>((end) => end());

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Resolves after `ms`, or as soon as the signal fires. It never rejects: the caller's next operation reports the
   * abort.
   */
  wait(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal?.aborted) return resolve();
      const end = (): void => {
        this.#clock.clearTimer(timer);
        if (signal !== undefined) this.#aborts.remove(signal, end);
        resolve();
      };
      const timer = this.#clock.setTimer(ms, end);
      if (signal !== undefined) this.#aborts.add(signal, end);
    });
  }
}
