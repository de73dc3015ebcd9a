/** The tombstones of all slots, or their expiring records, and whether all of a slot's are known. */
import type { KeyHasher } from '../../ring/hash.js';
import { KeyRef } from '../../ring/key-ref.js';
import { SLOT_COUNT, slotOf } from '../../ring/slot.js';
import {
  hasFieldTtls,
  isTombstone,
  recordDueMs,
  recordExpiryMs,
  recordNode,
  recordTime,
} from '../../version/record.js';
import type { SlotTrees } from '../trees/slot-trees.js';

/** A key whose record was due when it was listed. */
export class DueKey extends KeyRef {
  due = 0;
  /** For a tombstone, the node part of its version. */
  node = 0;

  /** @param name is not copied. */
  static of(hasher: KeyHasher, name: Uint8Array, record: Uint8Array): DueKey {
    const key = new DueKey();
    hasher.hash(name);
    key.set(name, 0, name.length, hasher.hi, hasher.lo);
    key.due = dueOf(record, 0);
    key.node = recordNode(record);
    return key;
  }
}

/** Tombstones are due by version time, and expiring records by milliseconds since 1970. */
export type QueueKind = 'tombstones' | 'expiring';

export abstract class DueQueue {
  protected readonly trees: SlotTrees;
  protected readonly kind: QueueKind;
  /** Slots of which the queue has seen every record. */
  readonly #isFilled = new Uint8Array(SLOT_COUNT);

  constructor(trees: SlotTrees, kind: QueueKind) {
    this.trees = trees;
    this.kind = kind;
  }

  /** The memory that it takes beside the engine's. */
  abstract get bytes(): number;

  /**
   * About the number of the slot's keys that are due at or before `limit`; undefined if the slot must be read.
   * @param byFields counts the hashes whose fields are due before the key itself, and not the other keys.
   */
  countDue(slot: number, limit: number, byFields = false): number | undefined {
    if (this.#isNoneDue(slot, limit)) return 0;
    return this.covers(slot, limit) ? this.count(slot, limit, byFields) : undefined;
  }

  /** For each slot, the keys that are due by its limit, or undefined as above. They are chosen before the call returns. */
  async listDue(
    slots: readonly number[],
    limits: readonly number[],
    byFields = false,
  ): Promise<(DueKey[] | undefined)[]> {
    const lists = slots.map((slot, i): DueKey[] | undefined =>
      this.#isNoneDue(slot, limits[i]!) ? [] : undefined,
    );
    const known = [...slots.keys()].filter(
      (i) => lists[i] === undefined && this.covers(slots[i]!, limits[i]!),
    );
    const listed = await this.list(
      known.map((i) => slots[i]!),
      known.map((i) => limits[i]!),
      byFields,
    );
    for (const [at, i] of known.entries()) lists[i] = listed[at];
    return lists;
  }

  /** Whether the key itself has a TTL; undefined if its record must be read. It may be out of date. */
  abstract hasKeyTtl(key: KeyRef): boolean | undefined;

  /** The key has got a record of this kind. Call it after the slot's tree has been updated. */
  set(key: KeyRef, _record: Uint8Array, _start: number): void {
    const slot = slotOf(key.hashHi);
    if (this.countIn(slot) !== 1 || !this.trees.isBuilt(slot)) return;
    this.beginFilling(slot);
    this.finishFilling(slot);
  }

  delete(_key: KeyRef): void {}

  beginFilling(slot: number): void {
    this.#isFilled[slot] = 0;
  }

  /** Adds a record from a snapshot. An existing entry is at least as new. */
  abstract fill(key: KeyRef, record: Uint8Array): void;

  finishFilling(slot: number): void {
    this.#isFilled[slot] = 1;
  }

  forgetAll(): void {
    this.#isFilled.fill(0);
  }

  protected abstract count(slot: number, limit: number, byFields: boolean): number | undefined;

  protected abstract list(
    slots: readonly number[],
    limits: readonly number[],
    byFields: boolean,
  ): Promise<(DueKey[] | undefined)[]>;

  /** Whether the queue has all of the slot's keys that are due by `limit`. */
  protected covers(slot: number, _limit: number): boolean {
    return this.#isFilled[slot] === 1;
  }

  /** The number of the slot's records of this kind, from its tree. */
  protected countIn(slot: number): number {
    return this.kind === 'tombstones' ? this.trees.tombstonesIn(slot) : this.trees.expiringIn(slot);
  }

  /** Whether a key that the queue lacks has no such record. */
  protected knowsAllOf(key: KeyRef): boolean {
    const slot = slotOf(key.hashHi);
    return this.#isNoneDue(slot, Infinity) || this.covers(slot, Infinity);
  }

  #isNoneDue(slot: number, limit: number): boolean {
    if (!this.trees.isBuilt(slot)) return false;
    return this.countIn(slot) === 0 || (this.kind === 'expiring' && limit < this.trees.lowestExpiryMs(slot));
  }
}

/** The time at which a tombstone or an expiring record is due in its queue. */
export function dueOf(bytes: Uint8Array, start: number): number {
  return isTombstone(bytes, start) ? recordTime(bytes, start) : recordDueMs(bytes, start);
}

/** Whether the record is a hash whose fields are due by `untilMs`, and before the key itself. */
export function isDueByFields(bytes: Uint8Array, start: number, untilMs: number): boolean {
  if (!hasFieldTtls(bytes, start)) return false;
  const dueMs = recordDueMs(bytes, start);
  return dueMs <= untilMs && dueMs !== recordExpiryMs(bytes, start);
}
