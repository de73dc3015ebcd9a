/**
 * Finds a slot's tombstones by version time, and its expiring records by expiry, so that tombstone GC and expiry read no other records.
 * A hash with field TTLs is an expiring record too.
 *
 * The index may lack keys after a restart. It knows when it does, and the caller then
 * reads the slot, which also refills the index (`replication/tombstones/slot-survey.ts`). An entry may be stale, so the
 * caller checks each record before it acts.
 */
import type { KeyRef } from '../../ring/key-ref.ts';
import { SLOT_COUNT, type Slot, slotOf } from '../../ring/slot.ts';
import {
  hasDueTime,
  hasFieldTtls,
  isTombstone,
  isTransient,
  recordDueMs,
  recordNode,
} from '../../version/record.ts';
import { EXPIRED_BIT } from '../../version/version.ts';
import { ProvisionalIndex } from '../trees/provisional-index.ts';
import type { SlotTrees } from '../trees/slot-trees.ts';
import { type DueParts, DueQueue, isDueByFields } from './due-queue.ts';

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
  readonly #engine: DueParts['engine'];

  constructor(trees: SlotTrees, parts: DueParts) {
    this.#engine = parts.engine;
    this.tombstones = new DueQueue(trees, 'tombstones', parts);
    this.expiring = new DueQueue(trees, 'expiring', parts);
  }

  /** The due marks that all searches have looked at since the engine was opened. */
  get searched(): number {
    return this.#engine.due?.searched ?? 0;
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
    if (to === undefined) return;
    const node = recordNode(newBytes, newStart);
    this.#noteFields(key, newBytes, newStart);
    to.onRecord(key);
    if (from !== to && hasFieldTtls(newBytes, newStart)) this.hashesTimed++;
    // An expired form was counted with its TTL. An evicted value may have had none.
    const isCounted = (node & EXPIRED_BIT) !== 0 && (from !== undefined || oldStart < 0);
    if (from !== to && !isCounted) this.workCaused += to === this.expiring ? 2 : 1;
  }

  /** Notes the present record of a key that was listed in vain. */
  correct(key: KeyRef, bytes: Uint8Array, start: number): void {
    this.#noteFields(key, bytes, start);
    this.#queueOf(bytes, start)?.onRecord(key);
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
