/**
 * Finds a slot's tombstones by version time, and its expiring records by expiry, so that tombstone GC and expiry read no other records.
 * A hash with field TTLs is an expiring record too.
 *
 * The index may lack keys: after a restart, and in a table beyond its memory bound. It knows when it does, and the caller then
 * reads the slot, which also refills the index (`replication/tombstones/slot-survey.ts`). An entry may be stale, so the
 * caller checks each record before it acts.
 */
import type { KeyRef } from '../../ring/key-ref.js';
import { SLOT_COUNT, type Slot, slotOf } from '../../ring/slot.js';
import {
  hasDueTime,
  hasFieldTtls,
  isTombstone,
  isTransient,
  recordDueMs,
  recordNode,
} from '../../version/record.js';
import { EXPIRED_BIT } from '../../version/version.js';
import { ProvisionalIndex } from '../trees/provisional-index.js';
import type { SlotTrees } from '../trees/slot-trees.js';
import { type DueQueue, isDueByFields, type QueueKind } from './due-queue.js';
import { type MarkedParts, MarkedQueue } from './marked-queue.js';
import { TableQueue } from './table-queue.js';

interface DueIndexOptions extends MarkedParts {
  /** The engine must be open. If it has no due marks, each queue takes about this much memory at most. */
  readonly tableBytesMax?: number;
}

export class DueIndex {
  /** Due by version time. */
  readonly tombstones: DueQueue;
  /** Due by expiry, in milliseconds since 1970. */
  readonly expiring: DueQueue;
  /** Due for the sweeper once they have stayed for a while. The tree builder refills it, not {@link fill}. */
  readonly provisional = new ProvisionalIndex();
  /** The expiries and removals that the writes so far will cause, counted since the node started. */
  workCaused = 0;
  /** The hashes that have got their first field TTL, counted likewise. */
  hashesTimed = 0;
  /** Per slot, identifies the latest fill. */
  readonly #fills = new Float64Array(SLOT_COUNT);
  #lastFill = 0;
  /** By slot, a lower bound on the due times of hash fields, including those that the queue lacks. */
  readonly #fieldsDueMs = new Map<Slot, number>();
  readonly #engine: DueIndexOptions['engine'] | undefined;

  constructor(trees: SlotTrees, options?: DueIndexOptions) {
    this.#engine = options?.engine;
    const queueOf = (kind: QueueKind) =>
      options?.engine.due === undefined
        ? new TableQueue(trees, kind, options?.tableBytesMax)
        : new MarkedQueue(trees, kind, options);
    this.tombstones = queueOf('tombstones');
    this.expiring = queueOf('expiring');
  }

  /** The due marks that all searches have looked at since the engine was opened. */
  get searched(): number {
    return this.#engine?.due?.searched ?? 0;
  }

  get bytes(): number {
    return this.tombstones.bytes + this.expiring.bytes;
  }

  /** The slots that may have due or hidden fields. After a restart, a slot appears once the expiry of keys has refilled it. */
  slotsWithDueFields(untilMs: number): Slot[] {
    return [...this.#fieldsDueMs].filter(([, dueMs]) => dueMs <= untilMs).map(([slot]) => slot);
  }

  /** Replaces one record with another, as `SlotTrees.replace` does, and after it. */
  replace(key: KeyRef, oldBytes: Uint8Array, oldStart: number, newBytes: Uint8Array, newStart: number): void {
    const isTracked =
      (oldStart >= 0 && isTransient(oldBytes, oldStart)) ||
      (newStart >= 0 && isTransient(newBytes, newStart));
    if (isTracked) this.#replaceTracked(key, oldBytes, oldStart, newBytes, newStart);
  }

  #replaceTracked(
    key: KeyRef,
    oldBytes: Uint8Array,
    oldStart: number,
    newBytes: Uint8Array,
    newStart: number,
  ): void {
    this.provisional.replace(key, oldBytes, oldStart, newBytes, newStart);
    const from = this.#queueOf(oldBytes, oldStart);
    const to = this.#queueOf(newBytes, newStart);
    if (from !== to) from?.delete(key);
    if (to === undefined) return;
    const node = recordNode(newBytes, newStart);
    this.#noteFields(key, newBytes, newStart);
    to.set(key, newBytes, newStart);
    if (from !== to && hasFieldTtls(newBytes, newStart)) this.hashesTimed++;
    // An expired form was counted with its TTL. An evicted value may have had none.
    const isCounted = (node & EXPIRED_BIT) !== 0 && (from !== undefined || oldStart < 0);
    if (from !== to && !isCounted) this.workCaused += to === this.expiring ? 2 : 1;
  }

  /** Corrects the entries of a key from its current record. `start` is −1 if it has none. */
  correct(key: KeyRef, bytes: Uint8Array, start: number): void {
    this.tombstones.delete(key);
    this.expiring.delete(key);
    if (start >= 0) this.#noteFields(key, bytes, start);
    this.#queueOf(bytes, start)?.set(key, bytes, start);
  }

  /**
   * Starts refilling a slot. Pass every record of a later snapshot to {@link fill}.
   * @returns the argument for {@link finishFilling}.
   */
  beginFilling(slot: number): number {
    this.#fieldsDueMs.delete(slot as Slot);
    this.tombstones.beginFilling(slot);
    this.expiring.beginFilling(slot);
    this.#fills[slot] = ++this.#lastFill;
    return this.#lastFill;
  }

  fill(key: KeyRef, record: Uint8Array): void {
    this.#noteFields(key, record, 0);
    this.#queueOf(record, 0)?.fill(key, record);
  }

  /** Does nothing if another fill has begun since, or the index was forgotten. */
  finishFilling(slot: number, fill: number): void {
    if (this.#fills[slot] !== fill) return;
    this.tombstones.finishFilling(slot);
    this.expiring.finishFilling(slot);
  }

  forgetMemory(): void {
    this.#fills.fill(0);
    this.tombstones.forgetAll();
    this.expiring.forgetAll();
  }

  #noteFields(key: KeyRef, bytes: Uint8Array, start: number): void {
    if (!isDueByFields(bytes, start, Infinity)) return;
    const slot = slotOf(key.hashHi);
    this.#fieldsDueMs.set(slot, Math.min(this.#fieldsDueMs.get(slot) ?? Infinity, recordDueMs(bytes, start)));
  }

  #queueOf(bytes: Uint8Array, start: number): DueQueue | undefined {
    if (start < 0) return undefined;
    if (isTombstone(bytes, start)) return this.tombstones;
    return hasDueTime(bytes, start) ? this.expiring : undefined;
  }
}
