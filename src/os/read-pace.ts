/**
 * Decides whether a small read may run on the main thread.
 *
 * A read from the page cache takes microseconds, and waking a pool thread costs five times as much. Node.js cannot ask which kind
 * a read will be, so the reads on the main thread are timed. A slow one may also have been preempted, or have met page faults. So it only
 * raises a suspicion, during which the context switches around each read show whether it has really slept.
 *
 * A read that has slept sends the next reads to the thread pool, and four times as many whenever another follows. Only a long run of
 * fast reads ends the suspicion, because most reads of a partly cached store are fast too. A store that misses the page cache in one
 * read of a few hundred, or more often, therefore blocks the main thread about once in {@link OFFLOAD_MAX} reads.
 */
// The global is a getter, which costs more than reading the time.
import { performance } from 'node:perf_hooks';

const SLOW_MS = 0.05;
/** Copying from the page cache into fresh memory is at least this fast. */
const COPIED_BYTES_PER_MS = 250_000;
/** The run of fast reads that ends a suspicion. Counting switches costs more than a read, so each false suspicion halves it. */
const FAST_STREAK_MAX = 512;
const FAST_STREAK_MIN = 16;
const OFFLOAD_MIN = 64;
const OFFLOAD_MAX = 16_384;
/** Readers yield to the event loop after this long. */
const TURN_MS = 0.5;

type Switches = Pick<NodeJS.ResourceUsage, 'voluntaryContextSwitches' | 'involuntaryContextSwitches'>;

export class ReadPace {
  readonly #nowMs: () => number;
  readonly #switches: () => Switches;
  /** The counts before the current read. Set only during a suspicion. */
  #before: Switches | undefined;
  #isSuspicious = false;
  /** Reads to offload before the next timed one, and the number to offload after the next that sleeps. */
  #offloadCount = 0;
  #nextOffloadCount = OFFLOAD_MIN;
  #fastStreak = 0;
  #fastStreakWanted = FAST_STREAK_MAX;
  #turnStartMs: number | undefined;

  /** @param nowMs a clock that advances during synchronous code, which the clock port does not. */
  constructor(
    nowMs: () => number = () => performance.now(),
    switches: () => Switches = process.resourceUsage,
  ) {
    this.#nowMs = nowMs;
    this.#switches = switches;
  }

  /** Whether the next read must use the thread pool. */
  get isOffloading(): boolean {
    return this.#offloadCount > 0;
  }

  /** Returns the start time if the read may run on the main thread, or undefined if it should use the thread pool. */
  begin(): number | undefined {
    if (this.#offloadCount > 0) return undefined;
    this.#before = this.#isSuspicious ? this.#switches() : undefined;
    return this.#nowMs();
  }

  /**
   * Reports the end of a read that {@link begin} allowed. @returns whether the caller should yield to the event loop.
   */
  end(startMs: number, bytes: number): boolean {
    const nowMs = this.#nowMs();
    if (nowMs - startMs >= SLOW_MS + bytes / COPIED_BYTES_PER_MS) this.#onSlow();
    else if (this.#isSuspicious && ++this.#fastStreak === this.#fastStreakWanted) {
      if (this.#nextOffloadCount === OFFLOAD_MIN)
        this.#fastStreakWanted = Math.max(this.#fastStreakWanted / 2, FAST_STREAK_MIN);
      this.#nextOffloadCount = OFFLOAD_MIN;
      this.#isSuspicious = false;
    }
    this.#turnStartMs ??= startMs;
    return nowMs - this.#turnStartMs >= TURN_MS;
  }

  #onSlow(): void {
    if (this.#before !== undefined) {
      if (!hasSlept(this.#before, this.#switches())) return;
      this.#fastStreakWanted = FAST_STREAK_MAX;
      this.#offloadCount = this.#nextOffloadCount;
      this.#nextOffloadCount = Math.min(this.#nextOffloadCount * 4, OFFLOAD_MAX);
    }
    this.#isSuspicious = true;
    this.#fastStreak = 0;
  }

  /** Reports a read that uses the thread pool. */
  onOffloaded(): void {
    if (this.#offloadCount > 0) this.#offloadCount--;
  }

  /** Reports that the caller has yielded. */
  onTurn(): void {
    this.#turnStartMs = undefined;
  }
}

/** The counts are those of the whole process. A system that keeps none, as Windows, leaves only the time to go by. */
function hasSlept(before: Switches, after: Switches): boolean {
  if (after.voluntaryContextSwitches === 0) return true;
  return (
    after.voluntaryContextSwitches > before.voluntaryContextSwitches &&
    after.involuntaryContextSwitches === before.involuntaryContextSwitches
  );
}
