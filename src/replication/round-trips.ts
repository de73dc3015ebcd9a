/**
 * Scales the protocol's waits to the distance between the members (`src/docs/quorums.md`). Each wait has a floor, which suits a LAN, and
 * a number of round trips. That number should be about twice what the awaited work takes, because the estimates leave out jitter.
 *
 * No safety argument may depend on these waits: nodes measure different values, and the values change.
 */
import { defaultTimeoutMs, ROUND_TRIP_MS_MAX } from '../base/limits.ts';

/** A shorter round trip counts as zero, so that a LAN always uses the floors. */
export const DISTANT_MS_MIN = 10;

export class RoundTrips {
  /** The round trip to the farthest member that was heard recently, in whole milliseconds; 0 on a LAN. */
  farthestMs = 0;
  /** The timeout of a request that has none of its own. */
  requestTimeoutMs = defaultTimeoutMs(0);
  readonly #byLink = new Map<object, number>();

  /** The floor, or `count` round trips to the farthest member if that is more. */
  waitMs(floorMs: number, count: number): number {
    return Math.max(floorMs, count * this.farthestMs);
  }

  set(link: object, roundTripMs: number): void {
    if (roundTripMs < DISTANT_MS_MIN) return this.delete(link);
    this.#byLink.set(link, Math.ceil(roundTripMs));
    this.#update();
  }

  delete(link: object): void {
    if (this.#byLink.delete(link)) this.#update();
  }

  #update(): void {
    this.farthestMs = Math.min(ROUND_TRIP_MS_MAX, Math.max(0, ...this.#byLink.values()));
    this.requestTimeoutMs = defaultTimeoutMs(this.farthestMs);
  }
}
