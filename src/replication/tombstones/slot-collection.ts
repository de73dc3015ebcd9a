/**
 * The replica's side of tombstone GC. `rounds.ts` leads the two phases: {@link SlotCollection.promise} and
 * {@link SlotCollection.collect}. The horizon is the proposed GC watermark.
 *
 * A slot's digest covers every record up to the horizon, including live ones, and is returned after an fsync. So if all
 * replicas have equal digests, none can return from a power loss with an older value that the tombstone would have had
 * to suppress. The digest comes from the Merkle tree and the tombstones from the due index, so no record is read unless
 * one of them cannot answer.
 *
 * Only the tombstones that were listed with that digest are removed. One with an old version can still arrive later, from
 * a repair or as the expired form of a record. The other replicas may not have it yet, so it stays until a later round.
 */

import { equalBytes } from '../../base/bytes.ts';
import { assert, definite } from '../../base/errors.ts';
import type { Slot } from '../../ring/slot.ts';
import type { DueKey } from '../../storage/due/due-queue.ts';
import type { Exclusion } from '../../storage/due/slot-watermarks.ts';
import { SlotTrees } from '../../storage/trees/slot-trees.ts';
import { isTombstone, recordTime } from '../../version/record.ts';
import type { Parts } from '../replica/local-parts.ts';
import type { DueWorkParts } from './due-work.ts';
import { type SurveyParts, surveySlots } from './slot-survey.ts';

export interface SlotCollectionOptions
  extends SurveyParts,
    DueWorkParts,
    Parts<'clock' | 'trees' | 'gcWatermarks' | 'votes'> {}

/** A slot's records up to the horizon. */
interface Summary {
  readonly digest: Uint8Array;
  readonly tombstones: readonly DueKey[];
}

interface Promised extends Summary {
  readonly horizon: number;
  readonly atMs: number;
}

/** A summary is discarded if no COLLECT has come for this long. */
const PROMISED_MS = 30_000;

export class SlotCollection {
  readonly #options: SlotCollectionOptions;
  readonly #promised: { readonly value: Map<Slot, Promised> };

  constructor(options: SlotCollectionOptions) {
    this.#options = options;
    this.#promised = options.storage.derive(() => new Map());
  }

  onTick(nowMs: number): void {
    for (const [slot, { atMs }] of this.#promised.value)
      if (nowMs > atMs + PROMISED_MS) this.#promised.value.delete(slot);
  }

  /**
   * Phase 1: rejects writes with versions up to `horizon` in these slots from now on.
   * @returns per slot, the digest of the records up to the horizon; undefined if the slot is recovering or has a
   *   corrupt record, or if reading it would take too long.
   * @throws KvError `STORAGE_FAILED`.
   */
  async promise(slots: readonly Slot[], horizon: number): Promise<(Uint8Array | undefined)[]> {
    const { gcWatermarks, votes, storage, clock } = this.#options;
    for (const slot of slots) gcWatermarks.propose(slot, horizon);
    const { generation } = storage;
    // The log engine lists only committed tombstones.
    await generation.committed();
    const recalled = await this.#recall(slots, horizon);
    const unknown = slots.filter((slot) => !recalled.has(slot) && !votes.isSyncing(slot));
    const read = unknown.length === 0 ? undefined : await this.#read(unknown, horizon);
    const summaries = slots.map((slot) =>
      votes.isSyncing(slot) ? undefined : (recalled.get(slot) ?? read?.get(slot)),
    );
    // The summaries include queued writes, which a failure would have lost.
    await generation.synced();
    const atMs = clock.monotonicMs();
    return summaries.map((summary, i) => {
      if (summary !== undefined) this.#promised.value.set(slots[i]!, { ...summary, horizon, atMs });
      return summary?.digest;
    });
  }

  /**
   * Between the phases of a round without an excused owner: stores the exclusion. It must cover every tombstone that an earlier one
   * covered, so its horizon may not be lower.
   * @returns the slots for which it is on disk. @throws KvError `STORAGE_FAILED`.
   */
  async exclude(
    slots: readonly Slot[],
    exclusion: Exclusion,
    digests: readonly Uint8Array[],
  ): Promise<Slot[]> {
    const { gcWatermarks, storage } = this.#options;
    const { horizon } = exclusion;
    const { generation } = storage;
    const stored = slots.filter(
      (slot, i) =>
        this.#standingPromise(slot, horizon, digests[i]!) !== undefined &&
        horizon >= gcWatermarks.exclusion(slot).horizon,
    );
    for (const slot of stored) gcWatermarks.exclude(slot, exclusion);
    await generation.synced();
    return stored;
  }

  /**
   * Phase 2: removes the tombstones that phase 1 listed. Skips slots that have lost data since, and those whose promise
   * was lost in a restart or a storage failure, or replaced by another.
   * @param digests per slot, the digest on which all replicas agreed.
   * @returns the number of tombstones removed.
   * @throws KvError `STORAGE_FAILED`.
   */
  async collect(slots: readonly Slot[], horizon: number, digests: readonly Uint8Array[]): Promise<number> {
    const { gcWatermarks, replica, work } = this.#options;
    const lists: (readonly DueKey[])[] = [];
    for (const [i, slot] of slots.entries()) {
      const promised = this.#standingPromise(slot, horizon, digests[i]!);
      if (promised === undefined) continue;
      this.#promised.value.delete(slot);
      if (!gcWatermarks.collect(slot, horizon)) throw storageFailed();
      assert(gcWatermarks.collected(slot) >= horizon, 'the GC watermark rises before tombstones are deleted');
      lists.push(promised.tombstones);
    }
    return work.run(lists.flat(), (key) => replica.maintenance.dropTombstone(key, key.due, key.node) > 0);
  }

  #standingPromise(slot: Slot, horizon: number, digest: Uint8Array): Promised | undefined {
    const promised = this.#promised.value.get(slot);
    const isSame = promised?.horizon === horizon && equalBytes(promised.digest, digest);
    return isSame && !this.#options.votes.isSyncing(slot) ? promised : undefined;
  }

  /** Takes the digests and chooses the tombstones at one instant. Omits a slot for which the list is not that of the digest. */
  async #recall(given: readonly Slot[], horizon: number): Promise<Map<Slot, Summary>> {
    const { trees, dueIndex, votes } = this.#options;
    const known = given.flatMap((slot) => {
      const digest = votes.isSyncing(slot) ? undefined : trees.digestUpTo(slot, horizon);
      return digest === undefined ? [] : { slot, digest, count: trees.tombstonesUpTo(slot, horizon)! };
    });
    const lists = await dueIndex.tombstones.listDue(
      known.map(({ slot }) => slot),
      known.map(() => horizon),
    );
    const summaries = new Map<Slot, Summary>();
    for (const [i, { slot, digest, count }] of known.entries()) {
      const tombstones = lists[i];
      if (tombstones !== undefined && tombstones.length >= count) summaries.set(slot, { digest, tombstones });
    }
    return summaries;
  }

  async #read(slots: readonly Slot[], horizon: number): Promise<Map<Slot, Summary>> {
    const tree = new SlotTrees();
    for (const slot of slots) tree.beginBuilding(slot);
    const found = await surveySlots(this.#options, slots, (key, record) => {
      if (recordTime(record) > horizon) return false;
      tree.add(key, record, 0);
      return isTombstone(record);
    });
    for (const slot of slots) tree.finishBuilding(slot);
    return new Map(
      [...found].map(([slot, tombstones]) => [slot, { digest: tree.digest([slot]), tombstones }]),
    );
  }
}

function storageFailed(): Error {
  return definite('STORAGE_FAILED', 'storage has failed on this replica');
}
