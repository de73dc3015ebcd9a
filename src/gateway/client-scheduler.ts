/**
 * Limits the time that client requests take in each event-loop turn. A request needs several turns, on this node and on
 * the replicas. Under overload, clients therefore queue in arrival order, so that peer traffic is never delayed.
 */
import type { Clock } from '../ports/clock.ts';

/** The time slice for clients in one turn. A lightly loaded turn never reaches it. */
const TIME_SLICE_MS = 20;

export class ClientScheduler {
  readonly #clock: Clock;
  /** When this turn started serving clients, or −1 if it has not yet. */
  #sinceMs = -1;
  #waiting = 0;
  readonly #endTurn = () => {
    this.#sinceMs = -1;
  };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether newly arrived client input must queue. */
  get mustWait(): boolean {
    return this.#waiting > 0 || this.#isSliceUsedUp();
  }

  /** Queues `proceed`, and calls it with the time that it waited. */
  wait(proceed: (waitedMs: number) => void): void {
    this.#waiting++;
    const fromMs = this.#clock.monotonicMs();
    // Each waiter runs in its own callback, because the clock does not advance within one.
    const tryProceed = (): void => {
      if (this.#isSliceUsedUp()) return this.#clock.defer(tryProceed);
      this.#waiting--;
      proceed(this.#clock.monotonicMs() - fromMs);
    };
    this.#clock.defer(tryProceed);
  }

  #isSliceUsedUp(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#sinceMs < 0) {
      this.#sinceMs = nowMs;
      this.#clock.defer(this.#endTurn);
    }
    return nowMs - this.#sinceMs >= TIME_SLICE_MS;
  }
}
