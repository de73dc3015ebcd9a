/**
 * The record access that the parts of a replica share. A lookup leaves the record in the store and its version here,
 * both valid until the next lookup. After a lookup that failed, reading either is an assertion failure: the key's state is
 * unknown, and must not pass for "no record". Storing a record also updates the Merkle trees, the indexes and the accepted bound.
 */

import { assert } from '../../base/errors.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { LIVE, REMOVED, TOMBSTONE } from '../../storage/ordered/changes.ts';
import {
  COMMITTED,
  CORRUPT,
  type FindState,
  MISSING,
  type RecordStore,
} from '../../storage/records/record-store.ts';
import {
  hasExpiry,
  holdsRoot,
  isExpired,
  isTombstone,
  recordNodeIn,
  recordRoot,
  recordTimeIn,
} from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import { compareVersions, EXPIRED_BIT } from '../../version/version.ts';
import { CorruptKeys } from './corrupt-keys.ts';
import { type LapseListener, lapseBy } from './lapses.ts';
import type { ReplicaOptions } from './replica-options.ts';

export interface StoreListener {
  /** The replica has queued a record for its log. Copy the key to keep it. */
  onStored(key: KeyRef, time: number, node: number): void;
}

export interface RecordObserver {
  /** The replica has queued a record, or the key's removal. Both arguments are valid only during the call. */
  onChange(key: KeyRef, record: RecordRef | undefined): void;
}

const UNKNOWN_VERSION = 'a failed lookup does not pass for a missing record';

export class LocalRecords {
  readonly corruptKeys: CorruptKeys;
  /** Set only while a member watches keys here. */
  listener: StoreListener | undefined;
  /** Set only while a cache has a size. */
  observer: RecordObserver | undefined;
  /** Set only while `expired` events are on. */
  lapses: LapseListener | undefined;
  /** The record whose tree the page gate has just found complete. */
  completeRecord: RecordRef | undefined;
  // The result of the last lookup.
  #state: FindState = MISSING;
  #heldTime = 0;
  #heldNode = 0;
  #mayHavePages = false;
  readonly #parts: ReplicaOptions;
  readonly #store: RecordStore;

  constructor(parts: ReplicaOptions) {
    this.corruptKeys = new CorruptKeys(parts.accepted);
    this.#parts = parts;
    this.#store = parts.store;
  }

  /** With {@link heldNode}, the version that the last lookup found; 0 if the key has no record. */
  get heldTime(): number {
    assert(this.#state !== CORRUPT, UNKNOWN_VERSION);
    return this.#heldTime;
  }

  get heldNode(): number {
    assert(this.#state !== CORRUPT, UNKNOWN_VERSION);
    return this.#heldNode;
  }

  /** Finds the version and flags. The value may be left out. */
  find(key: KeyRef): FindState {
    return this.noteFound(
      key,
      this.#store.findVersion(key.hashHi, key.hashLo, key.bytes, key.start, key.length),
    );
  }

  /** Like {@link find}, if the version is in memory without its value. The state is then COMMITTED. */
  findLogged(key: KeyRef): boolean {
    return this.#store.findLogged(key) && this.noteFound(key, COMMITTED) === COMMITTED;
  }

  findWhole(key: KeyRef): FindState {
    return this.noteFound(key, this.#store.find(key.hashHi, key.hashLo, key.bytes, key.start, key.length));
  }

  /** Like {@link find}, for a caller that needs no pages. */
  findEvenIfIncomplete(key: KeyRef): FindState {
    return this.#note(this.#store.findVersion(key.hashHi, key.hashLo, key.bytes, key.start, key.length));
  }

  /** Notes the version that a lookup in the store has just found. A record with an incomplete tree counts as corrupt. */
  noteFound(key: KeyRef, state: FindState): FindState {
    const { incomplete } = this.#parts;
    return this.#note(incomplete.size > 0 && incomplete.has(key) ? CORRUPT : state);
  }

  #note(state: FindState): FindState {
    this.#state = state;
    if (state === MISSING || state === CORRUPT) {
      this.#heldTime = this.#heldNode = 0;
      this.#mayHavePages = state === CORRUPT;
      return state;
    }
    const { bytes, view, start } = this.#store;
    this.#heldTime = recordTimeIn(view, start);
    this.#heldNode = recordNodeIn(view, start);
    this.#mayHavePages = holdsRoot(bytes, start);
    return state;
  }

  /** Positive if this version is newer than the one just found, zero if it is the same. */
  compareToHeld(time: number, node: number): number {
    return compareVersions(time, node, this.heldTime, this.heldNode);
  }

  /** Whether the record just found is neither a tombstone nor expired. */
  hasValue(): boolean {
    const { bytes, start } = this.#store;
    if (isTombstone(bytes, start)) return false;
    return !hasExpiry(bytes, start) || !isExpired(bytes, start, this.#parts.clock.wallMs());
  }

  /**
   * Whether a value of this version time was deleted, and its tombstone collected. Otherwise the lookup would have found it, or a newer
   * record. An older tombstone proves no more than a missing record, because a restored replica can spread one.
   */
  isCollected({ hashHi }: KeyRef, time: number): boolean {
    const state = this.#state;
    if (state === CORRUPT || time > this.#parts.gcWatermarks.collected(slotOf(hashHi))) return false;
    return state === MISSING || isTombstone(this.#store.bytes, this.#store.start);
  }

  /**
   * Whether a repair delivered this version, or the tombstone that replaced it on expiry. Call it after a lookup of the
   * key.
   */
  wasAccepted({ hashHi, hashLo }: KeyRef, time: number, node: number): boolean {
    const expiredNode = (node | EXPIRED_BIT) >>> 0;
    if (this.heldTime === time && this.heldNode === expiredNode) return true;
    const { recentRepairs } = this.#parts;
    return (
      recentRepairs.has(hashHi, hashLo, time, node) || recentRepairs.has(hashHi, hashLo, time, expiredNode)
    );
  }

  /** Whether this replica's record of the key counts towards a quorum. */
  canVote({ hashHi, hashLo }: KeyRef): boolean {
    return this.#parts.votes.onKey(hashHi, hashLo) === 'granted';
  }

  /**
   * Queues a record that replaces the one just found.
   * @returns the batch that it commits in; 0 if the storage has failed.
   */
  put(key: KeyRef, record: RecordRef): number {
    const { bytes, view, start } = record;
    const { accepted, trees, dueIndex } = this.#parts;
    const store = this.#store;
    if (this.#mayHavePages || holdsRoot(bytes, start)) this.#replaceTree(key, record);
    accepted.raise(recordTimeIn(view, start));
    if (this.corruptKeys.size > 0) this.corruptKeys.delete(key);
    this.#parts.onStored?.(key);
    // These come first, because the put overwrites what the lookup found.
    const heldStart = this.#heldTime === 0 ? -1 : store.start;
    const heldBytes = heldStart < 0 ? bytes : store.bytes;
    // A corrupt record's share of the tree is unknown, so the tree cannot be updated in place.
    if (this.#state === CORRUPT) trees.forget(slotOf(key.hashHi));
    trees.replace(key, heldBytes, heldStart, bytes, start);
    dueIndex.replace(key, heldBytes, heldStart, bytes, start);
    const isDeleted = isTombstone(bytes, start);
    const isStateNew = heldStart < 0 || isDeleted !== isTombstone(heldBytes, heldStart);
    const endsValue = isDeleted && isStateNew && heldStart >= 0;
    const lapse = this.lapses !== undefined && heldStart >= 0 ? lapseBy(record, key, this.#parts) : undefined;
    const seq = store.put(key.hashHi, key.hashLo, key.bytes, key.start, key.length, record);
    if (seq === 0) trees.forget(slotOf(key.hashHi));
    else {
      if (isStateNew) this.#parts.orderedKeys.onChange(key, isDeleted ? TOMBSTONE : LIVE);
      this.observer?.onChange(key, record);
      this.listener?.onStored(key, recordTimeIn(view, start), recordNodeIn(view, start));
      if (endsValue) this.#onDeleted(key, record);
      if (lapse !== undefined && this.canVote(key)) this.lapses?.onLapse(key, lapse, seq);
    }
    return seq;
  }

  #onDeleted(key: KeyRef, { view, start }: RecordRef): void {
    if ((recordNodeIn(view, start) & EXPIRED_BIT) !== 0 && this.canVote(key)) this.#parts.onExpired?.(key);
  }

  /** Queues the removal of the record just found. The caller updates the trees. @returns the same as {@link put}. */
  remove(key: KeyRef): number {
    if (this.#mayHavePages) this.#replaceTree(key, undefined);
    const seq = this.#store.remove(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
    if (seq === 0) this.#parts.trees.forget(slotOf(key.hashHi));
    else {
      this.#parts.orderedKeys.onChange(key, REMOVED);
      this.observer?.onChange(key, undefined);
    }
    return seq;
  }

  #replaceTree(key: KeyRef, record: RecordRef | undefined): void {
    const root = record && recordRoot(record.bytes, record.start, record.length);
    assert(root === undefined || record === this.completeRecord, 'a root is stored only after all its pages');
    this.completeRecord = undefined;
    this.#parts.incomplete.delete(key);
    this.#parts.pages.onRecord(key, root);
  }

  /**
   * The entry on disk is unreadable. Rewrites it if the record is in memory or only its name is damaged, and otherwise starts recovery
   * from the peers.
   */
  onCorruptFound(key: KeyRef): void {
    this.#parts.trees.forget(slotOf(key.hashHi));
    const state = this.findWhole(key);
    const record = this.#intactCopy(key, state);
    if (record !== undefined) {
      this.#parts.onStored?.(key);
      this.#store.put(
        key.hashHi,
        key.hashLo,
        key.bytes,
        key.start,
        key.length,
        new RecordRef().setWhole(record),
      );
    } else if (state === CORRUPT) this.#parts.onCorrupt(key, this.corruptKeys.boundOf(key));
  }

  #intactCopy(key: KeyRef, state: FindState): Uint8Array | undefined {
    const store = this.#store;
    if (state === COMMITTED) return store.bytes.slice(store.start, store.start + store.length);
    const { storage, incomplete } = this.#parts;
    return state !== CORRUPT || storage.isFailed || incomplete.has(key) ? undefined : store.salvage(key);
  }
}
