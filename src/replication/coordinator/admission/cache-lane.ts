/** The lane of writes that add to the declared cache, while a member asks for a slower pace (`src/docs/eviction.md`). */
import type { Clock } from '../../../ports/clock.ts';
import { KeyRef } from '../../../ring/key-ref.ts';
import { PACE, writesPerSecondAt } from '../../../storage/space/eviction-notice.ts';
import { type AdmissionLine, CHECK_MS, type Lane, type Room } from './line.ts';

/** This many bytes count as one more write. */
const WRITE_BYTES = 16 * 1024;
/** Whatever the pace, as many requests start in this time as there are waiters. */
const ROTATION_MS = 1000;

export interface PacedCache {
  /** It gets no hash. */
  has(key: KeyRef): boolean;
  /** The slowest that any live member asks for. */
  pace(): number;
}

export class CacheLane {
  readonly lane: Lane;
  /** Otherwise gateways need not look at a request's keys. */
  isPaced = false;
  readonly #clock: Clock;
  #cache: PacedCache | undefined;
  #pace: number = PACE.free;
  #nextAtMs = 0;

  /** @param roomOf the room in the lane, given whether the pace holds writes back. */
  constructor(line: AdmissionLine, clock: Clock, roomOf: (mustWait: boolean) => Room) {
    this.#clock = clock;
    this.lane = line.addLane(() => roomOf(this.#mustWait()));
  }

  follow(cache: PacedCache | undefined): void {
    this.#cache = cache;
    this.refresh();
  }

  /** Call it when a member's pace may have changed. */
  refresh(): void {
    this.#pace = this.#cache?.pace() ?? PACE.free;
    this.isPaced = this.#pace !== PACE.free;
  }

  /**
   * How many writes a request counts as. With 0, it does not belong in this lane.
   * @param keys the stored keys to which it may add data.
   */
  weigh(keys: readonly Uint8Array[], bytes: number): number {
    const ref = new KeyRef();
    let count = 0;
    for (const key of keys) {
      ref.set(key, 0, key.length, 0, 0);
      if (this.#cache?.has(ref)) count++;
    }
    return count === 0 ? 0 : count + bytes / WRITE_BYTES;
  }

  onStarted(weight: number): void {
    if (!this.isPaced) return;
    const nowMs = this.#clock.monotonicMs();
    const costMs = Math.min(
      (1000 * weight) / writesPerSecondAt(this.#pace),
      ROTATION_MS / (this.lane.size + 1),
    );
    // The time between two checks of the line is not lost.
    this.#nextAtMs = Math.min(Math.max(this.#nextAtMs, nowMs - CHECK_MS) + costMs, nowMs + ROTATION_MS);
  }

  #mustWait(): boolean {
    return this.isPaced && (this.#pace === PACE.stopped || this.#clock.monotonicMs() < this.#nextAtMs);
  }
}
