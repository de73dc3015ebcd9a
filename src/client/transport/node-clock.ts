/**
 * An estimate of a node's hybrid clock, used to stamp atomic operations. A wrong estimate can cause a refusal, but is
 * never unsafe.
 */
import type { ClockReading } from '../../version/hybrid-clock.js';
import { COUNTER_LIMIT } from '../../version/version.js';
import { stampAbove } from '../../wire/request-issuer.js';

export class NodeClock {
  readonly #physical: number;
  readonly #readAtMs: number;
  #logical: number;

  /** @param nowMs when the reading arrived (monotonic). */
  constructor({ physical, logical }: ClockReading, nowMs: number) {
    this.#physical = physical;
    this.#logical = logical;
    this.#readAtMs = nowMs;
  }

  /** The node has reported a version with this time. */
  observe(time: number): void {
    this.#logical = Math.max(this.#logical, time);
  }

  /**
   * Only the physical component advances with time. Otherwise stamps would keep pushing a clock that has run ahead, and
   * wall time would never catch up.
   */
  stamp(nowMs: number): number {
    const physical = this.#physical + Math.floor((nowMs - this.#readAtMs) * COUNTER_LIMIT);
    return stampAbove({ physical, logical: this.#logical });
  }
}
