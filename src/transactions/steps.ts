/** The atomic steps of the transaction protocol (`src/docs/transactions.md`). Each reads or updates one key. */
import { latin1 } from '../base/bytes.js';
import { LASTING_MARKS_LEVEL } from '../membership/config/feature-level.js';
import { ABSENT, type FoundKey, provisionalBytes } from '../ops/key-view.js';
import { lastingMark } from '../version/record.js';
import { belongsTo, decodeIntent, encodeIntent, type TransactionId } from './intent.js';
import type { Registers, StepOptions } from './registers.js';
import {
  decodeTransactionRecord,
  encodeTransactionRecord,
  NO_WRITES,
  recordKeyOf,
  type TransactionRecord,
  type Writes,
} from './transaction-record.js';

/** The transaction that holds a key. */
export interface Holder {
  readonly id: TransactionId;
  readonly coordinator: string;
}

export type LockResult =
  | { readonly kind: 'locked'; readonly previous: FoundKey }
  | { readonly kind: 'held'; readonly holder: Holder };

export class Steps {
  readonly registers: Registers;

  constructor(registers: Registers) {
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
        return { next, result: { kind: 'locked', previous: decodeIntent(provisionalBytes(next)).previous } };
      },
      options,
    );
  }

  /** Whether the key holds this transaction's intent. @param unlessFlushed an intent that a running flush deletes does not count. */
  isLocked(
    key: Uint8Array,
    id: TransactionId,
    options?: StepOptions,
    unlessFlushed = false,
  ): Promise<boolean> {
    const { registers } = this;
    const isHeld = (found: FoundKey) =>
      belongsTo(found, id) && !(unlessFlushed && registers.isFlushed(key, found.version.time));
    return registers.read(key, isHeld, options);
  }

  /** @returns false if the record is no longer pending. */
  commit(id: TransactionId, writes: Writes, round?: number): Promise<boolean> {
    const next = encodeTransactionRecord({ id, state: 'committed', writes, round });
    return this.registers.update(recordKeyOf(id), (found) =>
      recordIn(found, id)?.state === 'pending' ? { next, result: true } : { result: false },
    );
  }

  /** The transaction's record; undefined if it is missing. */
  readRecord(id: TransactionId): Promise<TransactionRecord | undefined> {
    return this.registers.read(recordKeyOf(id), (found) => recordIn(found, id));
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
   * @param writes those that the transaction committed. Any other key gets its previous state and version back.
   * @returns whether the intent was still there.
   */
  release(key: Uint8Array, id: TransactionId, writes: Writes): Promise<boolean> {
    const written = writes.get(latin1(key));
    return this.registers.update(key, (found) => {
      if (!belongsTo(found, id)) return { result: false };
      if (written !== undefined) {
        const mark =
          this.registers.featureLevel >= LASTING_MARKS_LEVEL ? lastingMark(found.version) : found.version;
        return { next: { value: written.value, expiryMs: written.expiryMs, mark }, result: true };
      }
      const { previous } = decodeIntent(provisionalBytes(found));
      return { next: { keptVersion: previous.version, ...previous }, result: true };
    });
  }

  /** Call it only when every key that the transaction committed is known to be released. */
  deleteRecord(id: TransactionId): Promise<void> {
    return this.registers.update(recordKeyOf(id), (found) => ({
      next: belongsTo(found, id) ? ABSENT : undefined,
      result: undefined,
    }));
  }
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
