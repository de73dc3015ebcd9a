/**
 * An estimate of a node's hybrid clock, used to stamp atomic operations. A wrong estimate can cause a refusal, but is
 * never unsafe.
 */
import type { ClockReading } from '../../version/hybrid-clock.ts';
import { COUNTER_LIMIT, STAMP_AHEAD_MAX } from '../../version/version.ts';
import { stampAbove } from '../../wire/request-issuer.ts';

/** How long a bounded write may take to get its version, in packed time (1 s). */
const BOUND_LEAD = 1000 * COUNTER_LIMIT;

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
    return stampAbove({ physical: this.#physicalAt(nowMs), logical: this.#logical });
  }

  /** The bound for a write that is sent now. Undefined if versions are so far ahead that the node would refuse its revocation's stamp. */
  bound(nowMs: number): number | undefined {
    const timeMax = this.stamp(nowMs) + BOUND_LEAD;
    return timeMax < this.#physicalAt(nowMs) + STAMP_AHEAD_MAX ? timeMax : undefined;
  }

  #physicalAt(nowMs: number): number {
    return this.#physical + Math.floor((nowMs - this.#readAtMs) * COUNTER_LIMIT);
  }
}
