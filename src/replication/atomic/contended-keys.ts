/**
 * Keys on which this node's proposer repeatedly meets other proposers. For a while their operations are forwarded to the first live
 * replica, which batches them in one queue. Occasional contention is cheaper to handle locally.
 */
import { RecencyMap } from '../../base/recency-map.js';
import type { Clock } from '../../ports/clock.js';
import { type KeyRef, keyNumber } from '../../ring/key-ref.js';

const CONTENDED_MS = 10_000;
/** A key is contended after this many conflicts in a row, each within `AGAIN_MS` of the last. */
const MEETINGS = 3;
const AGAIN_MS = 200;
/** Further keys are not tracked, and so not forwarded. */
const KEYS_MAX = 10_000;

interface Meetings {
  /** The last one. */
  readonly atMs: number;
  readonly count: number;
  /** Until when the key's operations are forwarded. */
  readonly untilMs: number;
}

export class ContendedKeys {
  readonly #clock: Clock;
  /** By 53 bits of the key's hash, in the order in which another node was met last. */
  readonly #met = new RecencyMap<number, Meetings>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#met.size;
  }

  /** An operation met another node's proposer. */
  note(key: KeyRef): void {
    const now = this.#clock.monotonicMs();
    for (const [id, { atMs }] of this.#met) {
      if (atMs + CONTENDED_MS > now) break;
      this.#met.delete(id);
    }
    const id = keyNumber(key.hashHi, key.hashLo);
    const last = this.#met.get(id);
    const count = last !== undefined && now - last.atMs < AGAIN_MS ? last.count + 1 : 1;
    if (last === undefined && this.#met.size >= KEYS_MAX) return;
    const untilMs = count >= MEETINGS ? now + CONTENDED_MS : (last?.untilMs ?? 0);
    this.#met.set(id, { atMs: now, count, untilMs });
  }

  has(key: KeyRef): boolean {
    if (this.#met.size === 0) return false;
    const met = this.#met.get(keyNumber(key.hashHi, key.hashLo));
    return met !== undefined && met.untilMs > this.#clock.monotonicMs();
  }
}
