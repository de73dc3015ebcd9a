/** Keys on which this node repeatedly conflicts with other coordinators. Occasional conflicts are cheaper to retry than to avoid. */
import { RecencyMap } from '../../base/recency-map.ts';
import type { Clock } from '../../ports/clock.ts';
import { type KeyRef, keyNumber } from '../../ring/key-ref.ts';
import { RoundTrips } from '../round-trips.ts';

const CONTENDED_MS = 10_000;
/** Detecting the contention again takes about ten. */
const CONTENDED_ROUND_TRIPS = 200;
/** A key is contended after this many conflicts in a row, each within `CONFLICT_GAP_MS_MAX` of the last. */
const CONFLICTS_MIN = 3;
const CONFLICT_GAP_MS_MAX = 1000;
const CONFLICT_GAP_ROUND_TRIPS = 12;
/** Further keys are not tracked. */
const KEYS_MAX = 10_000;

interface Conflicts {
  /** The time of the last conflict. */
  readonly atMs: number;
  readonly count: number;
  /** Until when the key is contended. */
  readonly untilMs: number;
}

export class ContendedKeys {
  readonly #clock: Clock;
  readonly #roundTrips: RoundTrips;
  readonly #contendedMs: number;
  /** By 53 bits of the key's hash, ordered by last conflict. */
  readonly #conflicts = new RecencyMap<number, Conflicts>();
  /** The latest `untilMs` of any key. */
  #untilMs = 0;

  /** @param contendedMs how long a key stays contended on a LAN; 0 for never. */
  constructor(clock: Clock, roundTrips = new RoundTrips(), contendedMs = CONTENDED_MS) {
    this.#contendedMs = contendedMs;
    this.#clock = clock;
    this.#roundTrips = roundTrips;
  }

  get size(): number {
    return this.#conflicts.size;
  }

  /** Records a conflict on the key. */
  note(key: KeyRef): void {
    const now = this.#clock.monotonicMs();
    const scale = this.#roundTrips.waitMs(CONTENDED_MS, CONTENDED_ROUND_TRIPS) / CONTENDED_MS;
    for (const [id, { atMs }] of this.#conflicts) {
      if (atMs + CONTENDED_MS * scale > now) break;
      this.#conflicts.delete(id);
    }
    const id = keyNumber(key.hashHi, key.hashLo);
    const last = this.#conflicts.get(id);
    const gapMs = this.#roundTrips.waitMs(CONFLICT_GAP_MS_MAX, CONFLICT_GAP_ROUND_TRIPS);
    const count = last !== undefined && now - last.atMs < gapMs ? last.count + 1 : 1;
    if (last === undefined && this.#conflicts.size >= KEYS_MAX) return;
    const untilMs = count >= CONFLICTS_MIN ? now + this.#contendedMs * scale : (last?.untilMs ?? 0);
    this.#untilMs = Math.max(this.#untilMs, untilMs);
    this.#conflicts.set(id, { atMs: now, count, untilMs });
  }

  get isEmpty(): boolean {
    return this.#untilMs === 0 || this.#untilMs <= this.#clock.monotonicMs();
  }

  has(key: KeyRef): boolean {
    if (this.isEmpty) return false;
    const conflicts = this.#conflicts.get(keyNumber(key.hashHi, key.hashLo));
    return conflicts !== undefined && conflicts.untilMs > this.#clock.monotonicMs();
  }
}
