/** Changes to a replica's records that bypass the accept rule: restoring corrupt records, and removing dead ones. */

import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { COMMITTED, CORRUPT } from '../../storage/records/record-store.ts';
import { holdsRoot, isCorruptCopy, isTombstone, recordVersion } from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import { NO_VERSION } from '../../version/version.ts';
import type { LocalRecords } from './local-records.ts';
import type { PageGate } from './page-gate.ts';
import type { ReplicaOptions } from './replica-options.ts';

export class Maintenance {
  readonly #parts: ReplicaOptions;
  readonly #records: LocalRecords;
  readonly #pageGate: PageGate;

  constructor(parts: ReplicaOptions, records: LocalRecords, pageGate: PageGate) {
    this.#pageGate = pageGate;
    this.#parts = parts;
    this.#records = records;
  }

  /**
   * Replaces a corrupt record with the one that the other replicas have committed.
   * @param record undefined if they hold nothing.
   * @param isFromAll it is the newest record of all other replicas, read after every operation that this replica had promised has
   *   ended. Those promises can have no other outcome.
   * @returns `blocked` if an outstanding promise prevents it, and `copying` if the record's pages must arrive first.
   */
  restore(key: KeyRef, record: Uint8Array | undefined, isFromAll = false): 'done' | 'blocked' | 'copying' {
    const { storage, promises, trees, recentRepairs, onAbandoned } = this.#parts;
    if (storage.isFailed || this.#records.find(key) !== CORRUPT) return 'done';
    const { time, node } = record === undefined ? NO_VERSION : recordVersion(record, 0);
    // Once the promise is resolved, the other replicas hold a record above the ballot.
    if (!isFromAll && promises.isBelowOutstanding(key, 0, 0, time, node)) {
      onAbandoned(key);
      return 'blocked';
    }
    const ref = record && new RecordRef().setWhole(record);
    if (ref !== undefined && holdsRoot(ref.bytes) && !this.#pageGate.admits(key, ref, 'write-back'))
      return 'copying';
    // The corrupt record's contribution to the tree is unknown, so the tree cannot be updated in place.
    trees.forget(slotOf(key.hashHi));
    if (ref === undefined) this.#records.remove(key);
    else if (this.#records.put(key, ref) !== 0) recentRepairs.remember(key.hashHi, key.hashLo, time, node);
    return 'done';
  }

  /**
   * Restores a corrupt record from a copy that provably is the same. That needs no quorum, and the copy may come from any replica,
   * because this replica then holds exactly what it held before. @returns whether it has queued the copy.
   */
  restoreIfSame(key: KeyRef, record: Uint8Array): boolean {
    return (
      this.isCorrupt(key) && this.#matchesRemains(key, record) && this.restore(key, record, true) === 'done'
    );
  }

  /** Whether the key's entry itself is unreadable, rather than one of its pages. */
  isCorrupt(key: KeyRef): boolean {
    return !this.#parts.storage.isFailed && this.#records.findEvenIfIncomplete(key) === CORRUPT;
  }

  /** Whether the held record lacks only pages, and is newer than `record`, which is undefined for none. */
  holdsNewerRoot(key: KeyRef, record: Uint8Array | undefined): boolean {
    const { storage, incomplete } = this.#parts;
    if (storage.isFailed || !incomplete.has(key)) return false;
    const { time, node } = record === undefined ? NO_VERSION : recordVersion(record, 0);
    return this.#records.findEvenIfIncomplete(key) !== CORRUPT && this.#records.compareToHeld(time, node) < 0;
  }

  /** Whether `record` provably is the key's corrupt record or a later one. It is undefined for none. */
  isSupersededBy(key: KeyRef, record: Uint8Array | undefined): boolean {
    const { storage, incomplete } = this.#parts;
    if (storage.isFailed || record === undefined) return false;
    if (incomplete.has(key) && !this.isCorrupt(key)) return !this.holdsNewerRoot(key, record);
    if (recordVersion(record, 0).time > this.#records.corruptKeys.boundOf(key)) return true;
    return this.#matchesRemains(key, record);
  }

  #matchesRemains(key: KeyRef, record: Uint8Array): boolean {
    const remains = this.#parts.store.readRemains(key.hashHi, key.bytes, key.start, key.length);
    return remains !== undefined && isCorruptCopy(remains, record);
  }

  /** The held tree is complete, so a record that counted as corrupt for its pages votes again. */
  onTreeRepaired(key: KeyRef): void {
    const { incomplete, onStored } = this.#parts;
    if (!incomplete.has(key)) return;
    incomplete.delete(key);
    this.#records.corruptKeys.delete(key);
    onStored?.(key);
  }

  /** Whether this replica has collected a tombstone that is newer than the record. */
  hasCollected(key: KeyRef, record: Uint8Array): boolean {
    if (this.#parts.storage.isFailed || isTombstone(record)) return false;
    this.#records.find(key);
    return this.#records.isCollected(key, recordVersion(record, 0).time);
  }

  /**
   * Removes a tombstone if it still has this version and is below the agreed GC watermark.
   * @returns the batch that the removal commits in; 0 if nothing was removed.
   */
  dropTombstone(key: KeyRef, time: number, node: number): number {
    const { gcWatermarks, store } = this.#parts;
    if (time > gcWatermarks.collected(slotOf(key.hashHi)) || this.#records.find(key) !== COMMITTED) return 0;
    return isTombstone(store.bytes, store.start) ? this.dropDead(key, time, node) : 0;
  }

  /** Removes a record if it still has this version. The caller knows that it was deleted, or belongs to other replicas. */
  dropDead(key: KeyRef, time: number, node: number): number {
    if (
      this.#records.findEvenIfIncomplete(key) !== COMMITTED ||
      this.#records.compareToHeld(time, node) !== 0
    )
      return 0;
    const { store, trees, dueIndex } = this.#parts;
    trees.replace(key, store.bytes, store.start, store.bytes, -1);
    dueIndex.replace(key, store.bytes, store.start, store.bytes, -1);
    return this.#records.remove(key);
  }
}
