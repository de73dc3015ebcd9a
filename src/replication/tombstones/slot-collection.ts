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

import { equalBytes } from '../../base/bytes.js';
import { assert, definite } from '../../base/errors.js';
import type { Slot } from '../../ring/slot.js';
import type { DueKey } from '../../storage/due-table.js';
import { SlotTrees } from '../../storage/slot-trees.js';
import type { Exclusion } from '../../storage/slot-watermarks.js';
import { isTombstone, recordTime } from '../../version/record.js';
import { COUNTER_LIMIT } from '../../version/version.js';
import type { Parts } from '../replica/local-parts.js';
import { type DueWorkParts, READS_PER_KEY_MAX } from './due-work.js';
import { type SurveyParts, surveySlots } from './slot-survey.js';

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
/** Tombstones that are too few to be worth reading their slot wait this long per record of the slot. Over all slots, that reads about 2,000 records a second. */
const WAIT_PER_RECORD_MS = 2000;

export class SlotCollection {
  readonly #options: SlotCollectionOptions;
  readonly #promised = new Map<Slot, Promised>();

  constructor(options: SlotCollectionOptions) {
    this.#options = options;
  }

  onTick(nowMs: number): void {
    for (const [slot, { atMs }] of this.#promised)
      if (nowMs > atMs + PROMISED_MS) this.#promised.delete(slot);
  }

  /**
   * Whether the slot would have to be read for too few tombstones. Reading it at every step of the horizon would make the
   * cost of a delete grow with the store. The wait counts from the collected time, so all replicas end it together.
   */
  isDeferred(slot: Slot, horizon: number): boolean {
    const { trees, dueIndex, gcWatermarks } = this.#options;
    if (!dueIndex.tombstones.lacksRoomFor(slot, horizon)) return false;
    const records = trees.recordsIn(slot);
    const due = trees.tombstonesUpTo(slot, horizon) ?? trees.tombstonesIn(slot);
    const waitedMs = (horizon - gcWatermarks.collected(slot)) / COUNTER_LIMIT;
    return records > due * READS_PER_KEY_MAX && waitedMs < records * WAIT_PER_RECORD_MS;
  }

  /**
   * Phase 1: rejects writes with versions up to `horizon` in these slots from now on.
   * @returns per slot, the digest of the records up to the horizon; undefined if the slot is recovering or has a
   *   corrupt record, or if reading it would take too long or {@link isDeferred}.
   * @throws KvError `STORAGE_FAILED`.
   */
  async promise(slots: readonly Slot[], horizon: number): Promise<(Uint8Array | undefined)[]> {
    const { gcWatermarks, votes, committer, clock } = this.#options;
    for (const slot of slots) gcWatermarks.propose(slot, horizon);
    const { failures } = committer;
    const recalled = slots.map((slot) => (votes.isSyncing(slot) ? undefined : this.#recall(slot, horizon)));
    const unknown = slots.filter(
      (slot, i) => recalled[i] === undefined && !votes.isSyncing(slot) && !this.isDeferred(slot, horizon),
    );
    const read = unknown.length === 0 ? undefined : await this.#read(unknown, horizon);
    const summaries = slots.map((slot, i) =>
      votes.isSyncing(slot) ? undefined : (recalled[i] ?? read?.get(slot)),
    );
    // The summaries include queued writes, which a failure would have lost.
    await committer.synced();
    if (committer.failures !== failures) throw storageFailed();
    const atMs = clock.monotonicMs();
    return summaries.map((summary, i) => {
      if (summary !== undefined) this.#promised.set(slots[i]!, { ...summary, horizon, atMs });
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
    const { gcWatermarks, committer } = this.#options;
    const { horizon } = exclusion;
    const { failures } = committer;
    const stored = slots.filter(
      (slot, i) =>
        this.#standingPromise(slot, horizon, digests[i]!) !== undefined &&
        horizon >= gcWatermarks.exclusion(slot).horizon,
    );
    for (const slot of stored) gcWatermarks.exclude(slot, exclusion);
    await committer.synced();
    if (committer.failures !== failures) throw storageFailed();
    return stored;
  }

  /**
   * Phase 2: removes the tombstones that phase 1 listed. Skips slots that have lost data since, and those whose promise
   * was lost in a restart or replaced by another.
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
      this.#promised.delete(slot);
      if (!gcWatermarks.collect(slot, horizon)) throw storageFailed();
      assert(gcWatermarks.collected(slot) >= horizon, 'the GC watermark rises before tombstones are deleted');
      lists.push(promised.tombstones);
    }
    return work.run(lists.flat(), (key) => replica.maintenance.dropTombstone(key, key.due, key.node) > 0);
  }

  #standingPromise(slot: Slot, horizon: number, digest: Uint8Array): Promised | undefined {
    const promised = this.#promised.get(slot);
    const isSame = promised?.horizon === horizon && equalBytes(promised.digest, digest);
    return isSame && !this.#options.votes.isSyncing(slot) ? promised : undefined;
  }

  #recall(slot: Slot, horizon: number): Summary | undefined {
    const { trees, dueIndex } = this.#options;
    const digest = trees.digestUpTo(slot, horizon);
    if (digest === undefined) return undefined;
    const tombstones = dueIndex.tombstones.listDue(slot, horizon);
    return tombstones === undefined ? undefined : { digest, tombstones };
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
