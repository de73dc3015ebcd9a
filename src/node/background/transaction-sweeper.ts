/**
 * Finishes what failed transactions left in this replica's storage: intents that no request has met, and transaction
 * records whose coordinator is gone. It works in *rounds* on the groups of the provisional index that are overdue, and passes
 * their keys to `Transactions.sweep`. A round ends as soon as some node turns out to be at work on the transaction.
 *
 * A tick costs one step per transaction, and nothing while the index is empty.
 */
import { latin1Bytes } from '../../base/bytes.ts';
import { REPLICAS_MAX } from '../../base/limits.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { hashedKey } from '../../ring/key-ref.ts';
import type { Slot } from '../../ring/slot.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import { CORRUPT, MISSING } from '../../storage/records/record-store.ts';
import type { ProvisionalGroup } from '../../storage/trees/provisional-index.ts';
import { isProvisional } from '../../version/record.ts';
import type { NodeParts } from '../node-parts.ts';

/** An ordinary transaction replaces its records well within this time. One that is still at work is asked about this often. */
export const OVERDUE_MS = 1000;
const OVERDUE_ROUND_TRIPS = 16;
/** A replica sweeps a key only after the live ones before it have each had this long, so that they do not compete for it. */
const STAGGER_MS = 500;
const STAGGER_ROUND_TRIPS = 8;
const RETRY_MS_MAX = 5000;
/** The most concurrent rounds, and the most keys that each sweeps at a time. */
export const SWEEPS_MAX = 16;
export const WAVE_KEYS_MAX = 64;

export interface SweeperParts
  extends Pick<NodeParts, 'clock' | 'storage' | 'coordinator' | 'dueIndex' | 'store' | 'transactions'> {
  readonly hasher: KeyHasher;
  readonly log: Log;
}

export interface IntentCounts {
  /** The intents on this replica. */
  readonly intents: number;
  /** Those that are overdue, and on which no node is known to work. */
  readonly unresolvedIntents: number;
}

/** Times are monotonic. */
interface Sighting {
  readonly firstMs: number;
  /** Infinity during a round. */
  nextMs: number;
  /** The size of the group after the last round. */
  size: number;
  /** The rounds in a row before which nobody has worked on the group. The next one takes the keys up to this rank. */
  rank: number;
  isBusy: boolean;
  /** Where a round has failed. The next one goes on from there, so that keys without a quorum do not block the others. */
  rest: Iterator<[string, Slot]> | undefined;
}

type Outcome = 'swept' | 'busy' | 'failed';

export class TransactionSweeper implements BackgroundTask {
  readonly #parts: SweeperParts;
  readonly #sightings = new WeakMap<ProvisionalGroup, Sighting>();
  /** The groups that were due at the last tick and have not been started, the oldest last. */
  #due: ProvisionalGroup[] = [];
  #running = 0;
  #isStopped = false;

  constructor(parts: SweeperParts) {
    this.#parts = parts;
  }

  onTick(nowMs: number): void {
    const { dueIndex, transactions } = this.#parts;
    transactions.onTick(nowMs);
    if (dueIndex.provisional.size === 0) return;
    const due: [group: ProvisionalGroup, sinceMs: number][] = [];
    for (const group of dueIndex.provisional.groups()) {
      const sighting = this.#sightings.get(group);
      if (sighting === undefined) {
        const nextMs = nowMs + this.#overdueMs();
        this.#sightings.set(group, {
          firstMs: nowMs,
          nextMs,
          size: 0,
          rank: 0,
          isBusy: false,
          rest: undefined,
        });
      } else if (nowMs >= sighting.nextMs) due.push([group, sighting.nextMs]);
    }
    // Groups that fail again and again must not keep the others waiting.
    this.#due = due.sort(([, x], [, y]) => y - x).map(([group]) => group);
    this.#startRounds();
  }

  /** Sweeps in flight are requests of the coordinator, which fails them when it closes. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Leaves out slots that this node does not own: their intents are purged, or swept once the move has ended. */
  counts(): IntentCounts {
    const overdueSinceMs = this.#parts.clock.monotonicMs() - this.#overdueMs();
    let [intents, unresolvedIntents] = [0, 0];
    for (const group of this.#parts.dueIndex.provisional.groups()) {
      if (group.record !== undefined) continue;
      let owned = 0;
      for (const slot of group.slots.values()) if (this.#rankIn(slot) < Infinity) owned++;
      intents += owned;
      const sighting = this.#sightings.get(group);
      if (sighting?.isBusy === false && sighting.firstMs <= overdueSinceMs) unresolvedIntents += owned;
    }
    return { intents, unresolvedIntents };
  }

  #overdueMs(): number {
    return this.#parts.coordinator.roundTrips.waitMs(OVERDUE_MS, OVERDUE_ROUND_TRIPS);
  }

  /** The number of live owners of the slot before this node; Infinity if it is no owner. */
  #rankIn(slot: Slot): number {
    let rank = 0;
    for (const { isSelf, isLive } of this.#parts.coordinator.placement.owners(slot)) {
      if (isSelf) return rank;
      if (isLive) rank++;
    }
    return Infinity;
  }

  #maySweep(): boolean {
    return !this.#isStopped && !this.#parts.storage.isFailed;
  }

  #startRounds(): void {
    while (this.#running < SWEEPS_MAX && this.#maySweep()) {
      const group = this.#due.pop();
      if (group === undefined) return;
      if (group.slots.size > 0) void this.#runRound(group, this.#sightings.get(group)!);
    }
  }

  async #runRound(group: ProvisionalGroup, sighting: Sighting): Promise<void> {
    const { clock, coordinator } = this.#parts;
    this.#running++;
    sighting.nextMs = Infinity;
    sighting.rank = sighting.isBusy || group.slots.size !== sighting.size ? 0 : sighting.rank + 1;
    const outcome = await this.#sweepGroup(group, sighting);
    this.#running--;
    const nowMs = clock.monotonicMs();
    const staggerMs = coordinator.roundTrips.waitMs(STAGGER_MS, STAGGER_ROUND_TRIPS);
    const isFutile = outcome === 'failed' || sighting.rank >= REPLICAS_MAX;
    const pauseMs = isFutile ? Math.min((nowMs - sighting.firstMs) / 2, RETRY_MS_MAX) : staggerMs;
    sighting.isBusy = outcome === 'busy';
    sighting.size = group.slots.size;
    sighting.nextMs = nowMs + (sighting.isBusy ? this.#overdueMs() : pauseMs);
    this.#startRounds();
  }

  /** The first key goes alone, because it usually shows that the transaction is running. */
  async #sweepGroup(group: ProvisionalGroup, sighting: Sighting): Promise<Outcome> {
    const entries = sighting.rest ?? group.slots.entries();
    sighting.rest = undefined;
    for (let count = 1; this.#maySweep(); count = WAVE_KEYS_MAX) {
      const keys = this.#take(entries, count, sighting.rank);
      if (keys.length === 0) break;
      const outcomes = await Promise.all(keys.map((key) => this.#sweep(key)));
      if (outcomes.includes('busy')) return 'busy';
      if (outcomes.includes('swept') || (count === 1 && group.slots.size > 1)) continue;
      if (group.slots.size > count) sighting.rest = entries;
      return 'failed';
    }
    return 'swept';
  }

  #take(entries: Iterator<[string, Slot]>, count: number, rankMax: number): Uint8Array[] {
    const keys: Uint8Array[] = [];
    while (keys.length < count) {
      const next = entries.next();
      if (next.done === true) break;
      const [name, slot] = next.value;
      if (this.#rankIn(slot) > rankMax) continue;
      const key = latin1Bytes(name);
      // A corrupt record is indexed again when it has been restored.
      if (this.#isStored(key)) keys.push(key);
      else this.#parts.dueIndex.provisional.delete(name);
    }
    return keys;
  }

  #isStored(key: Uint8Array): boolean {
    const { store, hasher } = this.#parts;
    const { hashHi, hashLo } = hashedKey(hasher, key);
    const state = store.findVersion(hashHi, hashLo, key, 0, key.length);
    return state !== MISSING && state !== CORRUPT && isProvisional(store.bytes, store.start);
  }

  async #sweep(key: Uint8Array): Promise<Outcome> {
    try {
      return (await this.#parts.transactions.sweep(key)) === 'busy' ? 'busy' : 'swept';
    } catch (error) {
      this.#parts.log.debug('cannot finish a transaction yet; will retry', {
        error: messageOrCrash(this.#parts.clock, error),
      });
      return 'failed';
    }
  }
}
