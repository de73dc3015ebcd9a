/**
 * Which versions this replica has accepted from a read's write-back, a hint or an exchange, for as long as the write
 * that made them can live.
 *
 * The coordinator of such a write may still send its version here. If something higher has replaced it meanwhile, the
 * answer must be "accepted", not STALE: the version may be settled with our vote, and STALE would let the coordinator
 * send it again as new. Versions that a coordinator itself brought need no memory: it sends each version to a replica
 * at most once.
 *
 * A version may also be *counted on* without being held: an atomic operation is computed from it. Its writer must not be told that it never took
 * place, nor that it has.
 */
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.js';
import { RecencyMap } from '../../base/recency-map.js';
import type { Clock } from '../../ports/clock.js';
import { EXPIRED_BIT, versionId } from '../../version/version.js';

const ENTRIES_MAX_DEFAULT = 100_000;
const COUNTED_ON = '+';

export class WrittenBack {
  readonly #clock: Clock;
  readonly #entriesMax: number;
  /** Version of a key → when it may be forgotten (monotonic), in the order of arrival. */
  readonly #entries = new RecencyMap<string, number>();
  #unsureUntilMs: number;

  /**
   * @param hasPast whether an earlier run of this replica may have accepted versions that are not remembered.
   * @param entriesMax more than this are not kept; the replica is unsure about all of them then.
   */
  constructor(clock: Clock, hasPast: boolean, entriesMax = ENTRIES_MAX_DEFAULT) {
    this.#clock = clock;
    this.#entriesMax = entriesMax;
    this.#unsureUntilMs = hasPast ? clock.monotonicMs() + REQUEST_TIMEOUT_MS_MAX : 0;
  }

  remember(hashHi: number, hashLo: number, time: number, node: number): void {
    this.#add(entryId(hashHi, hashLo, time, node));
  }

  /** Something is about to be computed from this version, which cannot be taken any more. */
  countOn(hashHi: number, hashLo: number, time: number, node: number): void {
    this.#add(COUNTED_ON + entryId(hashHi, hashLo, time, node));
  }

  #add(id: string): void {
    const now = this.#clock.monotonicMs();
    this.#forgetBefore(now);
    if (this.#entries.size >= this.#entriesMax) {
      this.#unsureUntilMs = now + REQUEST_TIMEOUT_MS_MAX;
      return;
    }
    this.#entries.set(id, now + REQUEST_TIMEOUT_MS_MAX);
  }

  has(hashHi: number, hashLo: number, time: number, node: number): boolean {
    return this.#entries.size > 0 && this.#entries.has(entryId(hashHi, hashLo, time, node));
  }

  /** Whether something may have been computed from this version, or from its expired form, though it was never taken here. */
  isCountedOn(hashHi: number, hashLo: number, time: number, node: number): boolean {
    if (this.#entries.size === 0) return false;
    const expiredNode = (node | EXPIRED_BIT) >>> 0;
    return [node, expiredNode].some((each) =>
      this.#entries.has(COUNTED_ON + entryId(hashHi, hashLo, time, each)),
    );
  }

  /** Whether there may have been versions that are not remembered. */
  get isUnsure(): boolean {
    return this.#unsureUntilMs > 0 && this.#clock.monotonicMs() < this.#unsureUntilMs;
  }

  /** The log has failed: what is remembered may never have reached it. */
  forgetAll(): void {
    this.#entries.clear();
    this.#unsureUntilMs = this.#clock.monotonicMs() + REQUEST_TIMEOUT_MS_MAX;
  }

  get size(): number {
    return this.#entries.size;
  }

  #forgetBefore(now: number): void {
    for (let entry = this.#entries.oldest; entry !== undefined && entry.value <= now; entry = entry.newer)
      this.#entries.delete(entry.key);
  }
}

function entryId(hashHi: number, hashLo: number, time: number, node: number): string {
  return String.fromCharCode(hashHi, hashHi >>> 16, hashLo, hashLo >>> 16) + versionId(time, node);
}
