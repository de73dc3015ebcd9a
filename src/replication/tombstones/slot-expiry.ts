/**
 * The replica's side of expiry: replaces its expired records with their expired forms.
 *
 * Every replica derives the same tombstone from a record, so no key has to be sent. The tombstone goes through the accept
 * rule as a repair. To the protocols, this is a read that has written the expired form back to some replicas.
 */
import { type Slot, slotOf } from '../../ring/slot.ts';
import type { DueKey } from '../../storage/due/due-queue.ts';
import { CORRUPT, MISSING } from '../../storage/records/record-store.ts';
import { expiredForm, isExpired, isTombstone } from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import { needsNewOwners, type Placement } from '../peer.ts';
import { ReplicaClient } from '../replica/replica-client.ts';
import type { DueWorkParts } from './due-work.ts';
import { type SurveyParts, surveySlots } from './slot-survey.ts';

export type SlotExpiryOptions = SurveyParts &
  DueWorkParts & { readonly coordinator: { readonly placement: Placement } };

/** Nothing waits for the commit. If the tombstone is lost, the record expires again. */
class IgnoredReplies extends ReplicaClient {
  override onReply(): void {}
}

export class SlotExpiry {
  readonly #options: SlotExpiryOptions;
  readonly #client = new IgnoredReplies();
  readonly #record = new RecordRef();

  constructor(options: SlotExpiryOptions) {
    this.#options = options;
  }

  /**
   * Anti-entropy repairs the slots that there was no time to read.
   * @param untilMs per slot, the wall time up to which records have expired.
   * @returns the number of records that became tombstones.
   */
  async expire(slots: readonly Slot[], untilMs: readonly number[]): Promise<number> {
    const { dueIndex, work } = this.#options;
    const limits = new Map(slots.map((slot, i) => [slot, untilMs[i]!]));
    const indexed = await dueIndex.expiring.listDue(slots, untilMs);
    const read = await surveySlots(
      this.#options,
      slots.filter((_, i) => indexed[i] === undefined),
      (key, record) => isExpired(record, 0, limits.get(slotOf(key.hashHi))!),
    );
    const lists = slots.map((slot, i) => indexed[i] ?? read.get(slot) ?? []);
    return work.run(lists.flat(), (key) => this.#expireKey(key));
  }

  /** The key's record may have changed since it was listed. It is expired only if its expiry is no later. */
  #expireKey(key: DueKey): boolean {
    const { store, replica, coordinator } = this.#options;
    // The new owners would copy the tombstone, and too few replicas would report the lapse.
    if (replica.reportsLapses && needsNewOwners(coordinator.placement, slotOf(key.hashHi))) return false;
    if (!this.#find(key) || !isExpired(store.bytes, store.start, key.due)) return false;
    const tombstone = expiredForm(store.bytes, store.start, key.hashLo);
    replica.apply(key, this.#record.setWhole(tombstone), true, this.#client, 0);
    // A promise can block the tombstone.
    return this.#find(key) && isTombstone(store.bytes, store.start);
  }

  #find({ hashHi, hashLo, bytes, start, length }: DueKey): boolean {
    const state = this.#options.store.findVersion(hashHi, hashLo, bytes, start, length);
    return state !== MISSING && state !== CORRUPT;
  }
}
