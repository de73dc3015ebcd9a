/**
 * The versions that this replica accepted from a repair (a read's write-back, a hint or anti-entropy), remembered for
 * the lifetime of a request.
 *
 * The write's own coordinator may still send the version here. If a newer one has replaced it by then, the reply must
 * be "accepted", not STALE: this replica's vote may have committed the version, and STALE would let the coordinator
 * write the value again. Versions accepted from their own coordinator need no entry, because it does not send them
 * again.
 *
 * A version can also be *used as a base* without being stored: an atomic operation is computed from it. The replica
 * must then neither deny nor confirm it to its writer.
 *
 * Repairs may arrive at any rate. Beyond the limit the oldest entries are dropped, and the replica is unsure only about
 * versions that are no newer than a dropped one of the same slot (`recent-versions.ts`).
 */
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import { EXPIRED_BIT } from '../../version/version.ts';
import { RecentVersions } from './recent-versions.ts';

/** About 7 MB. */
const ENTRIES_MAX_DEFAULT = 100_000;

export class RecentRepairs {
  readonly #clock: Clock;
  readonly #accepted: RecentVersions;
  /** Kept apart, so that a flood of repairs does not drop them. */
  readonly #bases: RecentVersions;
  #unsureUntilMs: number;

  /**
   * @param isRestart an earlier run of this replica may have accepted versions that are not remembered.
   * @param entriesMax the limit on accepted versions, and separately on those used as a base.
   */
  constructor(clock: Clock, isRestart: boolean, entriesMax = ENTRIES_MAX_DEFAULT) {
    this.#clock = clock;
    this.#accepted = new RecentVersions(clock, entriesMax);
    this.#bases = new RecentVersions(clock, entriesMax);
    this.#unsureUntilMs = isRestart ? clock.monotonicMs() + REQUEST_TIMEOUT_MS_MAX : 0;
  }

  remember(hashHi: number, hashLo: number, time: number, node: number): void {
    this.#accepted.add(hashHi, hashLo, time, node);
  }

  /** A proposer uses this version as its base, although the replica cannot store it. */
  markUsedAsBase(hashHi: number, hashLo: number, time: number, node: number): void {
    this.#bases.add(hashHi, hashLo, time, node);
  }

  has(hashHi: number, hashLo: number, time: number, node: number): boolean {
    return this.#accepted.has(hashHi, hashLo, time, node);
  }

  /** Whether a proposer may have used this version, or its expired form, as a base although it was never stored here. */
  wasUsedAsBase(hashHi: number, hashLo: number, time: number, node: number): boolean {
    const bases = this.#bases;
    return (
      bases.has(hashHi, hashLo, time, node) ||
      bases.has(hashHi, hashLo, time, node | EXPIRED_BIT) ||
      bases.mayHaveDropped(hashHi, time)
    );
  }

  /** Whether the replica may have accepted a version of this key with this time, and not remember it. */
  mayHaveForgotten(hashHi: number, time: number): boolean {
    if (this.#unsureUntilMs > 0 && this.#clock.monotonicMs() < this.#unsureUntilMs) return true;
    return this.#accepted.mayHaveDropped(hashHi, time);
  }

  /** Called when the log fails, because the remembered versions may never have reached it. */
  forgetAll(): void {
    this.#accepted.clear();
    this.#bases.clear();
    this.#unsureUntilMs = this.#clock.monotonicMs() + REQUEST_TIMEOUT_MS_MAX;
  }

  get size(): number {
    return this.#accepted.size + this.#bases.size;
  }
}
