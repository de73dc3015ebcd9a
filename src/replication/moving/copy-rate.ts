/**
 * Throttles slot copying to the average rate that the operator has set. Each batch holds about one second's worth of
 * bytes, and is followed by the pause that the rate requires.
 */
import type { Clock } from '../../ports/clock.ts';

/** Slots per exchange: one part of a move, whose catch-up then need not wait for the next. */
const BATCH_SLOTS_MAX = 256;
/** The approximate batch size without a rate limit. It keeps progress visible and interruptions cheap. */
const BATCH_BYTES = 32 * 1024 * 1024;

export class CopyRate {
  readonly #clock: Clock;
  /** Bytes per second; undefined for no limit. */
  readonly #rate: () => number | undefined;
  #bytesPerSlot = Infinity;
  #paidUntilMs = -Infinity;

  constructor(clock: Clock, rate: () => number | undefined) {
    this.#clock = clock;
    this.#rate = rate;
  }

  /** The number of slots for the next batch. */
  get slots(): number {
    const bytes = this.#rate() ?? BATCH_BYTES;
    return Math.min(Math.max(1, Math.floor(bytes / this.#bytesPerSlot)), BATCH_SLOTS_MAX);
  }

  /** The time until the next batch may start. */
  get waitMs(): number {
    return this.#rate() === undefined ? 0 : Math.max(0, this.#paidUntilMs - this.#clock.monotonicMs());
  }

  pay(slots: number, bytes: number): void {
    if (slots > 0) this.#bytesPerSlot = bytes / slots;
    const costMs = (1000 * bytes) / (this.#rate() ?? Infinity);
    this.#paidUntilMs = Math.max(this.#paidUntilMs, this.#clock.monotonicMs()) + costMs;
  }
}
