/** The wall clock of a server, as estimated from the times in its replies. The estimate lags by a reply's time in transit. */
import type { Clock } from '../../src/ports/clock.ts';

/** The allowance for that lag, and for the differences between the nodes of a cluster. */
export const CLOCK_ERROR_MS = 1000;

export class RemoteClock {
  /** The server's clock minus kvcli's monotonic one. */
  offsetMs: number;
  readonly #clock: Clock;

  /** @param timeMs received just now. */
  constructor(clock: Clock, timeMs: number) {
    this.#clock = clock;
    this.offsetMs = timeMs - clock.monotonicMs();
  }

  get nowMs(): number {
    return this.#clock.monotonicMs() + this.offsetMs;
  }

  /** A slow reply only bounds the offset. */
  update(timeMs: number, askedAtMs: number): void {
    const [low, high] = [timeMs - this.#clock.monotonicMs(), timeMs - askedAtMs];
    if (this.offsetMs < low || this.offsetMs > high) this.offsetMs = low;
  }
}
