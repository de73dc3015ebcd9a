/**
 * The clock port on the system clock. The time is read once per event-loop callback and cached until that callback
 * ends: a request asks for the time about ten times, and reading the clock costs more than most uses of the result.
 */
import type { Clock, Timer } from '../ports/clock.ts';

const RESOLVED = Promise.resolve();

export class SystemClock implements Clock {
  /**
   * Undefined: not read yet in this callback. V8 keeps the number in such a field boxed, so a call that is not inlined returns it without
   * allocating.
   */
  #wallMs: number | undefined;
  #monotonicMs: number | undefined;
  #isResetScheduled = false;
  readonly #reset = (): void => {
    this.#wallMs = undefined;
    this.#monotonicMs = undefined;
    this.#isResetScheduled = false;
  };

  wallMs(): number {
    return this.#wallMs ?? this.#readWall();
  }

  monotonicMs(): number {
    return this.#monotonicMs ?? this.#readMonotonic();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return { timer: setTimeout(callback, delayMs) };
  }

  clearTimer(timer: Timer): void {
    clearTimeout(timer.timer as NodeJS.Timeout);
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }

  #readWall(): number {
    this.#scheduleReset();
    this.#wallMs = Date.now();
    return this.#wallMs;
  }

  #readMonotonic(): number {
    this.#scheduleReset();
    this.#monotonicMs = performance.now();
    return this.#monotonicMs;
  }

  /** Uses a microtask, because microtasks run after every callback, whether from the network, a timer or the disk. */
  #scheduleReset(): void {
    if (this.#isResetScheduled) return;
    this.#isResetScheduled = true;
    RESOLVED.then(this.#reset);
  }
}
