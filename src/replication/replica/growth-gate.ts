/**
 * Decides which records a replica still stores while it is short of disk or memory (`storage/space/space.ts`). A refusal
 * denies nothing, so the quorum protocols treat it like a replica that is down, and anti-entropy repairs it later.
 */

import { isSystemKey } from '../../base/system-keys.ts';
import { lengthOfTree } from '../../collections/tree/root.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { CORRUPT, MISSING } from '../../storage/records/record-store.ts';
import {
  holdsRoot,
  isProvisional,
  isTombstone,
  recordNode,
  recordRoot,
  recordTime,
  recordValue,
} from '../../version/record.ts';
import type { RecordBytes, RecordRef } from '../../version/record-ref.ts';
import type { LocalRecords } from './local-records.ts';
import type { ReplicaOptions } from './replica-options.ts';

/**
 * - `write`: the coordinator of a write or proposal.
 * - `write-back`: a read or a prepare round, which must commit the record before it can continue.
 * - `background`: a hint, anti-entropy or a slot move. No request waits for it.
 */
export type RecordSource = 'write' | 'write-back' | 'background';

export class GrowthGate {
  readonly #parts: ReplicaOptions;
  readonly #records: LocalRecords;

  constructor(parts: ReplicaOptions, records: LocalRecords) {
    this.#parts = parts;
    this.#records = records;
  }

  /** Call it only during a shortage. It may look the key up, so call it before the lookup that the caller relies on. */
  admits(key: KeyRef, record: RecordRef, source: RecordSource): boolean {
    const { space, trees, votes, hasQuorumWithRoom } = this.#parts;
    if (isSystemKey(key.bytes, key.start, key.length) || (source !== 'write' && !space.refusesCopies))
      return true;
    // No delete depends on a replica without a vote on the slot, and tombstone GC may leave that replica out. But a withheld key
    // that is absent gets its vote back only through a tombstone.
    if (isTombstone(record.bytes, record.start)) {
      const isVoting = votes.onSlot(slotOf(key.hashHi)) === 'granted';
      return source !== 'write' || isVoting || this.#records.find(key) !== MISSING;
    }
    if (this.#holds(key, record)) return true;
    // A proposal that does not grow must pass: its promise is already stored, and would stay outstanding.
    if (space.levelOf('disk') === 'exhausted' && source === 'background') return false;
    if (!this.#grows(key, record)) return true;
    if (source !== 'background' && this.#isCheckedIntent(key, record)) return true;
    if (space.isExhausted) return false;
    // Tombstones hold their memory until the replicas of their slot are equal, so a refusal could keep the node full for good.
    if (source === 'background')
      return space.shortage === 'memory' && trees.tombstonesIn(slotOf(key.hashHi)) > 0;
    // If only some replicas refused a write in flight, its outcome would be indeterminate.
    if (source === 'write') return space.isShortageNew;
    return !hasQuorumWithRoom(slotOf(key.hashHi));
  }

  /**
   * If no majority has room for an intent, a coordinator sends it only for a transaction that will not grow the key. Any
   * other intent must be refused, because its release always passes.
   */
  #isCheckedIntent(key: KeyRef, { bytes, start }: RecordRef): boolean {
    if (!isProvisional(bytes, start)) return false;
    const state = this.#records.find(key);
    const isNew = state === MISSING || (state !== CORRUPT && !this.#records.hasValue());
    return !this.#parts.hasMajorityWithRoom(key, isNew ? 'key' : 'bytes');
  }

  /** Whether it has this version or a newer one, so that nothing would be stored. */
  #holds(key: KeyRef, { bytes, start }: RecordRef): boolean {
    if (this.#records.find(key) === CORRUPT) return false;
    return this.#records.compareToHeld(recordTime(bytes, start), recordNode(bytes, start)) <= 0;
  }

  /** Memory grows with each key and page. The disk also grows with a value; a merge reclaims the one that it replaces. */
  #grows(key: KeyRef, record: RecordRef): boolean {
    const { space, store } = this.#parts;
    const isTree = holdsRoot(record.bytes, record.start) && !isProvisional(record.bytes, record.start);
    if (space.shortage === 'memory' && !isTree) return this.#records.find(key) === MISSING;
    const state = this.#records.findWhole(key);
    if (state === MISSING || state === CORRUPT) return state === MISSING;
    if (isTombstone(store.bytes, store.start)) return true;
    // The transaction was admitted when it locked the key.
    if (isProvisional(store.bytes, store.start)) return false;
    return valueBytes(record) > valueBytes(store);
  }
}

/** A root counts as the collection that it stands for, as it does for the coordinator. */
function valueBytes({ bytes, start, length }: RecordBytes): number {
  const root = recordRoot(bytes, start, length);
  return (
    recordValue(bytes, start, length).length + (root === undefined ? 0 : lengthOfTree(root) - root.length)
  );
}
