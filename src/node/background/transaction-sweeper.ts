/**
 * Finishes what failed transactions left in this replica's storage: intents that no request has met, and transaction
 * records whose coordinator is gone. It passes each provisional record that is overdue to
 * `Transactions.sweep`, and repeats that with growing pauses until the record is replaced.
 *
 * It runs on the node's tick and looks only at the provisional index, so it does nothing while that is empty.
 */
import { messageOf } from '../../base/errors.js';
import type { Log } from '../../ports/log.js';
import { slotOf } from '../../ring/slot.js';
import type { ProvisionalEntry } from '../../storage/provisional-index.js';
import { CORRUPT, MISSING } from '../../storage/record-store.js';
import { isProvisional } from '../../version/record.js';
import type { NodeParts } from '../node-parts.js';
import type { BackgroundTask } from './background-task.js';

/** A healthy transaction replaces its records well within this time. */
export const OVERDUE_MS = 1000;
const OVERDUE_ROUND_TRIPS = 16;
/** Each live replica waits this much longer than the one before it, so that they do not compete for the key. */
const STAGGER_MS = 500;
const STAGGER_ROUND_TRIPS = 8;
const RETRY_MS_MAX = 5000;
export const SWEEPS_MAX = 16;

export interface SweeperParts
  extends Pick<NodeParts, 'clock' | 'committer' | 'coordinator' | 'dueIndex' | 'store' | 'transactions'> {
  readonly log: Log;
}

export interface IntentCounts {
  /** The intents on this replica. */
  readonly intents: number;
  /** Those that are overdue. */
  readonly unresolvedIntents: number;
}

/** Times are monotonic. */
interface Sighting {
  readonly firstMs: number;
  /** Infinity while a sweep of the record runs. */
  nextMs: number;
}

export class TransactionSweeper implements BackgroundTask {
  readonly #parts: SweeperParts;
  readonly #sightings = new WeakMap<ProvisionalEntry, Sighting>();
  /** The entries that were due at the last tick and have not been started, the oldest last. */
  #due: ProvisionalEntry[] = [];
  #running = 0;
  #isStopped = false;

  constructor(parts: SweeperParts) {
    this.#parts = parts;
  }

  onTick(nowMs: number): void {
    const { provisional } = this.#parts.dueIndex;
    if (provisional.size === 0) return;
    const overdueMs = this.#overdueMs();
    const staggerMs = this.#parts.coordinator.roundTrips.waitMs(STAGGER_MS, STAGGER_ROUND_TRIPS);
    const due: [entry: ProvisionalEntry, sinceMs: number][] = [];
    for (const entry of provisional.entries()) {
      const sighting = this.#sightings.get(entry);
      if (sighting === undefined) this.#sightings.set(entry, { firstMs: nowMs, nextMs: nowMs + overdueMs });
      else if (nowMs >= sighting.nextMs + this.#rankFor(entry) * staggerMs)
        due.push([entry, sighting.nextMs]);
    }
    // Records that fail again and again must not keep the others waiting.
    this.#due = due.sort(([, x], [, y]) => y - x).map(([entry]) => entry);
    this.#startSweeps();
  }

  /** Sweeps in flight are requests of the coordinator, which fails them when it closes. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Leaves out slots that this node does not own: their intents are purged, or swept once the move has ended. */
  counts(): IntentCounts {
    const nowMs = this.#parts.clock.monotonicMs();
    const overdueMs = this.#overdueMs();
    let [intents, unresolvedIntents] = [0, 0];
    for (const entry of this.#parts.dueIndex.provisional.entries()) {
      if (!entry.isIntent || this.#rankFor(entry) === Infinity) continue;
      intents++;
      if (nowMs >= (this.#sightings.get(entry)?.firstMs ?? nowMs) + overdueMs) unresolvedIntents++;
    }
    return { intents, unresolvedIntents };
  }

  #overdueMs(): number {
    return this.#parts.coordinator.roundTrips.waitMs(OVERDUE_MS, OVERDUE_ROUND_TRIPS);
  }

  /** The number of live owners of the key before this node; Infinity if it is no owner. */
  #rankFor({ key }: ProvisionalEntry): number {
    let rank = 0;
    for (const { isSelf, isLive } of this.#parts.coordinator.placement.owners(slotOf(key.hashHi))) {
      if (isSelf) return rank;
      if (isLive) rank++;
    }
    return Infinity;
  }

  #startSweeps(): void {
    while (this.#running < SWEEPS_MAX && !this.#isStopped && !this.#parts.committer.isFailed) {
      const entry = this.#due.pop();
      if (entry === undefined) return;
      if (this.#isStored(entry)) void this.#sweep(entry, this.#sightings.get(entry)!);
    }
  }

  /** Drops a stale entry. A corrupt record is indexed again when it has been restored. */
  #isStored(entry: ProvisionalEntry): boolean {
    const { store, dueIndex } = this.#parts;
    if (!dueIndex.provisional.isCurrent(entry)) return false;
    const { hashHi, hashLo, bytes, start, length } = entry.key;
    const state = store.findVersion(hashHi, hashLo, bytes, start, length);
    if (state !== MISSING && state !== CORRUPT && isProvisional(store.bytes, store.start)) return true;
    dueIndex.provisional.delete(entry.key);
    return false;
  }

  async #sweep({ key }: ProvisionalEntry, sighting: Sighting): Promise<void> {
    const { transactions, clock, log } = this.#parts;
    this.#running++;
    sighting.nextMs = Infinity;
    await transactions
      .sweep(key.key())
      .catch((error: unknown) =>
        log.debug('cannot finish a transaction yet; will retry', { error: messageOf(error) }),
      );
    this.#running--;
    const nowMs = clock.monotonicMs();
    sighting.nextMs = nowMs + Math.min((nowMs - sighting.firstMs) / 2, RETRY_MS_MAX);
    this.#startSweeps();
  }
}
