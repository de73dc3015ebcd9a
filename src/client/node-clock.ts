/** An estimate of a node's hybrid clock, from which the client stamps atomic operations. A wrong estimate costs a refusal, never safety. */
import type { ClockReading } from '../version/hybrid-clock.js';
import { COUNTER_LIMIT } from '../version/version.js';
import { stampAbove } from '../wire/request-issuer.js';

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

  /** Only the physical component advances by itself. Otherwise stamps would keep a clock that has run ahead from ever falling back in step. */
  stamp(nowMs: number): number {
    const physical = this.#physical + Math.floor((nowMs - this.#readAtMs) * COUNTER_LIMIT);
    return stampAbove({ physical, logical: this.#logical });
  }
}
