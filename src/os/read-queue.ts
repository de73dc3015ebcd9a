/**
 * Holds reads back from the thread pool, which serves its requests in order. Appends and fsyncs would otherwise wait behind every read
 * that clients have caused, and now wait for about two.
 *
 * The pool gets more reads only at the end of a turn, so on a fast disk and a busy node it needs a whole turn's worth. The window
 * therefore doubles whenever the pool has run dry, and loses what the pool has left untouched.
 */
import { threadPoolSize } from './thread-pool.ts';

const WINDOW_MAX = 1024;

export class ReadQueue {
  readonly #threads: number;
  readonly #defer: (callback: () => void) => void;
  #window: number;
  #inFlight = 0;
  #waiting: (() => void)[] = [];
  #isRefillDue = false;

  constructor(threads = threadPoolSize(), defer: (callback: () => void) => void = setImmediate) {
    this.#threads = this.#window = threads;
    this.#defer = defer;
  }

  /** Calls `start` now or later. Call {@link end} when that read has ended. */
  begin(start: () => void): void {
    if (this.#waiting.length > 0 || this.#inFlight >= this.#window) return void this.#waiting.push(start);
    this.#inFlight++;
    start();
  }

  end(): void {
    this.#inFlight--;
    if (this.#isRefillDue) return;
    this.#isRefillDue = true;
    this.#defer(this.#refill);
  }

  readonly #refill = (): void => {
    this.#isRefillDue = false;
    const untouched = Math.max(0, this.#inFlight - this.#threads);
    if (this.#inFlight === 0 && this.#waiting.length > 0)
      this.#window = Math.min(WINDOW_MAX, 2 * this.#window);
    else this.#window = Math.max(this.#threads, this.#window - untouched);
    const started = this.#waiting.splice(0, Math.max(0, this.#window - this.#inFlight));
    this.#inFlight += started.length;
    for (const start of started) start();
  };
}
