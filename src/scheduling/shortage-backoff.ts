/**
 * Spaces out the attempts of a copy while the node is short of disk or memory, because each attempt makes a peer read
 * and send records that are then refused. It never delays a node that has room.
 */
import type { Clock } from '../ports/clock.ts';

const DELAY_MS_MIN = 100;
/** Attempts continue, because a full node still accepts tombstones and slots that are already equal. */
const DELAY_MS_MAX = 10_000;

export class ShortageBackoff {
  readonly #clock: Clock;
  readonly #isShort: () => boolean;
  #delayMs = 0;
  #untilMs = -Infinity;

  constructor(clock: Clock, isShort: () => boolean) {
    this.#clock = clock;
    this.#isShort = isShort;
  }

  get mustWait(): boolean {
    return this.#clock.monotonicMs() < this.#untilMs && this.#isShort();
  }

  /** Call it when an attempt has ended. */
  onAttempt(hasProgressed: boolean): void {
    const isBlocked = !hasProgressed && this.#isShort();
    this.#delayMs = isBlocked ? Math.min(Math.max(2 * this.#delayMs, DELAY_MS_MIN), DELAY_MS_MAX) : 0;
    this.#untilMs = this.#clock.monotonicMs() + this.#delayMs;
  }
}
