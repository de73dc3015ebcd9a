/** The atomic steps of the transaction protocol (`src/docs/transactions.md`). Each reads or updates one key. */

import { latin1 } from '../../base/bytes.ts';
import { requireKvError } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { copyValue, type Value } from '../../collections/collection.ts';
import { ABSENT, type FoundKey, provisionalBytes } from '../../ops/key-view.ts';
import { MAINTENANCE_TERMS } from '../../scheduling/request-terms.ts';
import { lastingMark } from '../../version/record.ts';
import { isSameVersion, type Version } from '../../version/version.ts';
import { heldBytesOf } from '../pages/sizes.ts';
import { type CommittedWrites, FlatWrites, NOTHING_COMMITTED, PagedWrites } from './committed-writes.ts';
import { belongsTo, decodeIntent, encodeIntent, previousIn, type TransactionId } from './intent.ts';
import type { OnProgress, RecordTrees } from './record-trees.ts';
import type { Registers, StepOptions } from './registers.ts';
import {
  decodeTransactionRecord,
  encodeTransactionRecord,
  NO_WRITES,
  recordKeyOf,
  type TransactionRecord,
  type Writes,
  type WrittenState,
} from './transaction-record.ts';

/** The transaction that holds a key. */
export interface Holder {
  readonly id: TransactionId;
  readonly coordinator: string;
}

export type LockResult =
  | { readonly kind: 'locked'; readonly previous: FoundKey }
  | { readonly kind: 'held'; readonly holder: Holder };

/** The first read of a key that gets no lock. */
export interface Observation {
  readonly state: FoundKey;
  /** The version of the record itself. A renewal, for example, keeps that of the state. */
  readonly record: Version;
}

export interface CommitOptions {
  readonly onProgress?: OnProgress;
  /** Called once a paged record is uploaded. It may throw a definite KvError, and nothing commits then. */
  readonly onUploaded?: () => void;
  /** Of the atomic step; 0 or absent for the default. */
  readonly timeoutMs?: number;
}

/** A release that times out is repeated by other nodes, which only adds to the load if its value is large. */
export const SLOW_BYTES = 1024 * 1024;
/** A large attempt can make its slowest replica lag, and would then add a prepare round for each key to that replica's work. */
const RELEASE: StepOptions = { ignoresLag: true, terms: MAINTENANCE_TERMS };
const SLOW_RELEASE: StepOptions = { ...RELEASE, timeoutMs: REQUEST_TIMEOUT_MS_MAX };

const ignore = (): void => {};

export class Steps {
  readonly registers: Registers;
  readonly trees: RecordTrees;
  /** Called whenever a release has reached its key, or has uploaded some of its pages. Set when the node is composed. */
  onReleased: ((id: TransactionId) => void) | undefined;

  constructor(registers: Registers, trees: RecordTrees) {
    this.trees = trees;
    this.registers = registers;
  }

  /** Writes the record as pending, over that of the lane's previous transaction. Never repeat it. */
  begin(id: TransactionId, options: StepOptions): Promise<void> {
    const next = encodeTransactionRecord({ id, state: 'pending', writes: NO_WRITES });
    return this.registers.update(recordKeyOf(id), () => ({ next, result: undefined }), options);
  }

  /** Replaces the key with an intent, unless it holds one. Never repeat it. */
  lock(key: Uint8Array, owner: Holder, options: StepOptions): Promise<LockResult> {
    return this.registers.update<LockResult>(
      key,
      (found) => {
        const holder = holderOf(found);
        if (holder !== undefined) return { result: { kind: 'held', holder } };
        const next = encodeIntent({ id: owner.id, coordinator: owner.coordinator, previous: found });
        return { next, result: { kind: 'locked', previous: previousIn(provisionalBytes(next)) } };
      },
      options,
    );
  }

  /** Whether the key holds this transaction's intent. @param unlessFlushed an intent that a running flush deletes does not count. */
  isLocked(
    key: Uint8Array,
    id: TransactionId,
    options: StepOptions = { terms: MAINTENANCE_TERMS },
    unlessFlushed = false,
  ): Promise<boolean> {
    const { registers } = this;
    const isHeld = (found: FoundKey) =>
      belongsTo(found, id) && !(unlessFlushed && registers.isFlushed(key, found.version.time));
    return registers.read(key, isHeld, options);
  }

  /** Reads a key in place of locking it. @returns undefined if it needs a lock after all. */
  observe(key: Uint8Array, options: StepOptions): Promise<Observation | undefined> {
    const pick = (found: FoundKey, record: Version) =>
      this.isObservable(key, found, record)
        ? { state: found.value === undefined ? found : { ...found, value: copyValue(found.value) }, record }
        : undefined;
    return this.registers.read(key, pick, { ...options, wantsWatermark: true });
  }

  /** The key's value, or the one that its intent has replaced. */
  readValue(key: Uint8Array, options: StepOptions): Promise<Value | undefined> {
    const pick = (found: FoundKey) => {
      const { value } = found.isProvisional === true ? previousIn(provisionalBytes(found)) : found;
      return value && copyValue(value);
    };
    return this.registers.read(key, pick, options);
  }

  /** Whether the key has had the observed state ever since. */
  isUnchanged(key: Uint8Array, first: Observation, options: StepOptions): Promise<boolean> {
    const pick = (found: FoundKey, record: Version) =>
      this.isObservable(key, found, record) && agreesWith(first, found, record);
    return this.registers.read(key, pick, { ...options, wantsWatermark: true });
  }

  /** Without the watermark, an absent key may have been written and deleted unseen. A lock would find a flushed value absent. */
  isObservable(key: Uint8Array, found: FoundKey, record: Version): boolean {
    if (found.value === undefined) return found.watermark !== undefined;
    return found.isProvisional !== true && !this.registers.isFlushed(key, record.time);
  }

  /** Large writes are uploaded first. @returns false if the record is no longer pending. */
  commit(id: TransactionId, writes: Writes, round?: number, options?: CommitOptions): Promise<boolean> {
    if (!this.trees.needsTree(writes)) return this.storeCommit(id, writes, round, options?.timeoutMs);
    return this.trees.withRecord(recordKeyOf(id), writes, {
      onProgress: options?.onProgress ?? ignore,
      commit: (root) => {
        options?.onUploaded?.();
        return this.storeCommit(id, root, round, options?.timeoutMs);
      },
      release: (key) => this.release(key, id, writes),
    });
  }

  /** The atomic step of {@link commit}. */
  storeCommit(
    id: TransactionId,
    writes: TransactionRecord['writes'],
    round?: number,
    timeoutMs = 0,
  ): Promise<boolean> {
    const next = encodeTransactionRecord({ id, state: 'committed', writes, round });
    return this.registers.update(
      recordKeyOf(id),
      (found) => (recordIn(found, id)?.state === 'pending' ? { next, result: true } : { result: false }),
      { timeoutMs },
    );
  }

  /** The transaction's record; undefined if it is missing. */
  readRecord(id: TransactionId): Promise<TransactionRecord | undefined> {
    return this.registers.read(recordKeyOf(id), (found) => recordIn(found, id));
  }

  /** What a record has committed: nothing if it is missing, pending or aborted. */
  writesOf(record: TransactionRecord | undefined): CommittedWrites {
    if (record === undefined) return NOTHING_COMMITTED;
    const { id, writes } = record;
    if (!(writes instanceof Uint8Array)) return new FlatWrites(writes);
    const hasRecord = async () => (await this.readRecord(id)) !== undefined;
    return new PagedWrites(this.trees.open(recordKeyOf(id), writes), hasRecord);
  }

  /** Aborts the transaction if it is pending. @returns its final record; undefined if that is missing. */
  abort(id: TransactionId): Promise<TransactionRecord | undefined> {
    return this.registers.update(recordKeyOf(id), (found) => {
      const record = recordIn(found, id);
      if (record?.state !== 'pending') return { result: record };
      const aborted: TransactionRecord = { ...record, state: 'aborted' };
      return { next: encodeTransactionRecord(aborted), result: aborted };
    });
  }

  /**
   * Replaces this transaction's intent with the key's final state.
   * @param writes those that the transaction committed, or a part with this key's. A key without one gets its previous state and version back.
   * @param isSlow the previous value may be large.
   * @returns whether the intent was still there.
   */
  release(key: Uint8Array, id: TransactionId, writes: Writes, isSlow = false): Promise<boolean> {
    const written = writes.get(latin1(key));
    if (written === undefined || !this.trees.needsUpload(written))
      return this.storeRelease(key, id, written, isSlow);
    const upload = { id, isWanted: () => this.isLocked(key, id), onProgress: () => this.onReleased?.(id) };
    return this.trees
      .withPages(key, written, upload, (state) => this.storeRelease(key, id, state))
      .catch(async (error: unknown) => {
        requireKvError(error);
        // The pages of the record, and those of the intent, are freed once the intent is gone.
        if (await this.isLocked(key, id)) throw error;
        return false;
      });
  }

  /** The atomic step of {@link release}. */
  storeRelease(
    key: Uint8Array,
    id: TransactionId,
    written: WrittenState | undefined,
    isSlow = false,
  ): Promise<boolean> {
    const options = isSlow || heldBytesOf(written?.value) > SLOW_BYTES ? SLOW_RELEASE : RELEASE;
    return this.registers.update(
      key,
      (found) => {
        this.onReleased?.(id);
        if (!belongsTo(found, id)) return { result: false };
        if (written !== undefined) {
          const mark = lastingMark(found.version);
          return { next: { value: written.value, expiryMs: written.expiryMs, mark }, result: true };
        }
        const previous = previousIn(provisionalBytes(found));
        return { next: { keptVersion: previous.version, ...previous }, result: true };
      },
      options,
    );
  }

  /** Call it only when every key that the transaction committed is known to be released. */
  deleteRecord(id: TransactionId): Promise<void> {
    return this.registers.update(recordKeyOf(id), (found) => ({
      next: belongsTo(found, id) ? ABSENT : undefined,
      result: undefined,
    }));
  }
}

/** Whether a second read has found the same record, and for an absent key the same GC watermark. */
export function agreesWith(first: Observation, found: FoundKey, record: Version): boolean {
  return isSameVersion(record, first.record) && found.watermark === first.state.watermark;
}

/** Undefined if the state is no intent. */
export function holderOf(found: FoundKey): Holder | undefined {
  if (found.isProvisional !== true) return undefined;
  const { id, coordinator } = decodeIntent(provisionalBytes(found));
  return { id, coordinator };
}

function recordIn(found: FoundKey, id: TransactionId): TransactionRecord | undefined {
  return belongsTo(found, id) ? decodeTransactionRecord(provisionalBytes(found)) : undefined;
}
