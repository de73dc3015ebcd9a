/**
 * Measures the progress of copying incoming slots, for the status: bytes copied, rate and estimated time left. The rate
 * is an exponential moving average, so it is smooth but follows a change of the throttle.
 */

import { COPY_COUNTERS, newCounters } from '../../base/counters.ts';
import type { Clock } from '../../ports/clock.ts';

/** The time constant of the average: bytes copied this long ago weigh 1/e. */
const DECAY_MS = 10_000;
const MS_PER_S = 1000;
/** The first batch has a single slot, so its time is mostly latency. And a throttle pauses only after a batch. */
const BATCHES_MIN = 2;
const MEASURED_MS_MIN = 1000;

export interface PaceView {
  /** Since the current move began, or since the node restarted during it. */
  readonly bytesCopied: number;
  /** Estimated from the slots copied so far; null before the first. */
  readonly bytesLeft: number | null;
  /** 0 while idle, and until enough has been copied to tell. */
  readonly bytesPerSecond: number;
  /** Null if unknown. */
  readonly etaMs: number | null;
}

export class CopyPace {
  readonly #clock: Clock;
  /** Slots and bytes copied since the node started. The bytes include catch-up. */
  readonly total = newCounters(COPY_COUNTERS);
  #slots = 0;
  #bytes = 0;
  /** Since the node started. */
  #batches = 0;
  /** The average of this move, or of the previous one until a slot has been copied. */
  #bytesPerSlot: number | undefined;
  /** The exponentially decayed sum of copied bytes. */
  #recent = 0;
  #recentAtMs = -Infinity;
  #beganMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call when a new move begins. */
  reset(): void {
    this.#slots = 0;
    this.#bytes = 0;
  }

  /** Call before copying. After an idle period, the measurement restarts here. */
  begin(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - Math.max(this.#recentAtMs, this.#beganMs) < DECAY_MS && this.#recent > 0) return;
    this.#recent = 0;
    this.#beganMs = nowMs;
  }

  /** @param slots the number of slots copied in full; 0 for catch-up. */
  add(slots: number, bytes: number): void {
    this.total.slots += slots;
    this.total.bytes += bytes;
    this.#slots += slots;
    this.#bytes += bytes;
    if (slots > 0) {
      this.#batches++;
      this.#bytesPerSlot = this.#bytes / this.#slots;
    }
    this.#recent = this.#recentNow() + bytes;
    this.#recentAtMs = this.#clock.monotonicMs();
  }

  view(slotsLeft: number): PaceView {
    const bytesPerSecond = Math.round(this.#rate());
    const bytesLeft = this.#bytesLeft(slotsLeft);
    const isKnown = bytesLeft !== null && (bytesLeft === 0 || bytesPerSecond > 0);
    const etaMs = isKnown ? Math.round((MS_PER_S * bytesLeft) / Math.max(1, bytesPerSecond)) : null;
    return { bytesCopied: this.#bytes, bytesLeft, bytesPerSecond, etaMs };
  }

  #bytesLeft(slotsLeft: number): number | null {
    if (slotsLeft === 0) return 0;
    return this.#bytesPerSlot === undefined ? null : Math.round(this.#bytesPerSlot * slotsLeft);
  }

  #recentNow(): number {
    if (this.#recent === 0) return 0;
    return this.#recent * Math.exp((this.#recentAtMs - this.#clock.monotonicMs()) / DECAY_MS);
  }

  /** Solves for the constant rate that would have produced the current `#recent`. */
  #rate(): number {
    const elapsedMs = this.#clock.monotonicMs() - this.#beganMs;
    if (this.#batches < BATCHES_MIN || elapsedMs < MEASURED_MS_MIN) return 0;
    return (MS_PER_S * this.#recentNow()) / (DECAY_MS * (1 - Math.exp(-elapsedMs / DECAY_MS)));
  }
}
