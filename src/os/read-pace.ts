/**
 * Decides whether a small read may run on the main thread.
 *
 * A read from the page cache takes microseconds, and waking a pool thread costs at least ten times as much. A slow read
 * indicates a page cache miss, so the next reads go to the thread pool: one at first, and twice as many each time the
 * following probe is slow too. A store that is not cached therefore blocks the main thread for one read in a thousand.
 *
 * One slow read after many fast ones offloads nothing: the process was probably preempted, and the next read is
 * unlikely to miss in any case.
 */
const SLOW_MS = 0.05;
/** This many fast reads in a row excuse one slow read. */
const FAST_STREAK = 64;
const OFFLOAD_MAX = 1024;
/** Readers yield to the event loop after this long. */
const TURN_MS = 0.5;

export class ReadPace {
  readonly #nowMs: () => number;
  /** Reads to offload before the next probe, and the number to offload if that probe is slow. */
  #offloadCount = 0;
  #nextOffloadCount = 1;
  #fastStreak = 0;
  #turnStartMs: number | undefined;

  /** @param nowMs a clock that advances during synchronous code, which the clock port does not. */
  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Whether the next read must use the thread pool. */
  get isOffloading(): boolean {
    return this.#offloadCount > 0;
  }

  /** Returns the start time if the read may run on the main thread, or undefined if it must use the thread pool. */
  begin(): number | undefined {
    if (this.#offloadCount > 0) {
      this.#offloadCount--;
      return undefined;
    }
    return this.#nowMs();
  }

  /**
   * Reports the end of a read that {@link begin} allowed. @returns whether the caller should yield to the event loop.
   */
  end(startMs: number): boolean {
    const nowMs = this.#nowMs();
    const isFast = nowMs - startMs < SLOW_MS;
    if (isFast) this.#nextOffloadCount = 1;
    else if (this.#fastStreak < FAST_STREAK) {
      this.#offloadCount = this.#nextOffloadCount;
      this.#nextOffloadCount = Math.min(this.#nextOffloadCount * 2, OFFLOAD_MAX);
    }
    this.#fastStreak = isFast ? Math.min(this.#fastStreak + 1, FAST_STREAK) : 0;
    this.#turnStartMs ??= startMs;
    return nowMs - this.#turnStartMs >= TURN_MS;
  }

  /** Reports that the caller has yielded. */
  onTurn(): void {
    this.#turnStartMs = undefined;
  }
}
