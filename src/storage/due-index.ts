/**
 * Finds a slot's tombstones by version time, and its expiring records by expiry, so that tombstone GC and expiry read no
 * other records. The index is in memory, and every write updates it. This file does no I/O.
 *
 * The index may lack keys: after a restart, and beyond its memory bound. It knows when it does, and the caller then
 * reads the slot, which also refills the index (`replication/tombstones/slot-survey.ts`). An entry may be stale, so the
 * caller checks each record before it acts.
 *
 * A hash with field TTLs is an expiring record too. Its entry is *marked* while its fields are due before the key itself.
 */
import type { KeyRef } from '../ring/key-ref.js';
import { SLOT_COUNT, type Slot, slotOf } from '../ring/slot.js';
import {
  hasDueTime,
  hasFieldTtls,
  isTombstone,
  isTransient,
  recordDueMs,
  recordExpiryMs,
  recordNode,
  recordTime,
} from '../version/record.js';
import { EXPIRED_BIT } from '../version/version.js';
import { type DueKey, DueTable } from './due-table.js';
import { ProvisionalIndex } from './provisional-index.js';
import type { SlotTrees } from './slot-trees.js';
import { TableMemory } from './table-memory.js';

/**
 * A slot's table holds this many bytes, which is about 350 keys of 20 bytes, or a share of a larger slot's keys. A refill
 * therefore reads a bounded number of records per key that becomes due, at any size of the store.
 */
const TABLE_BYTES_MIN = 16 * 1024;
const TABLE_BYTES_PER_RECORD = 8;
/** The bound once a queue has used up its budget, so that deletes do not cause a shortage of memory or make one worse. */
const TABLE_BYTES_SHORT = 1024;
/** Marks an entry's node. Only the version of a tombstone has this bit. */
const FIELDS_MARK = EXPIRED_BIT;

/** One kind of record, in all slots. */
export class DueQueue {
  /** From this much memory on, the tables stay small. */
  budgetBytes = Infinity;
  #tableBytesMin = TABLE_BYTES_MIN;
  readonly #trees: SlotTrees;
  readonly #countIn: (slot: number) => number;
  readonly #earliestIn: (slot: number) => number;
  readonly #tables: (DueTable | undefined)[] = new Array(SLOT_COUNT).fill(undefined);
  #memory = new TableMemory();
  readonly #compact = () => this.#memory.compact(this.#tables);
  /** Slots whose table has seen every record. */
  readonly #isFilled = new Uint8Array(SLOT_COUNT);

  /**
   * @param countIn the number of such records in a slot, from its tree.
   * @param earliestIn a lower bound on their due times.
   */
  constructor(trees: SlotTrees, countIn: (slot: number) => number, earliestIn: (slot: number) => number) {
    this.#trees = trees;
    this.#countIn = countIn;
    this.#earliestIn = earliestIn;
  }

  /** Lowers the bound of the tables, so that those of a small store hold about this much together. Infinity restores it. */
  fitInto(bytes: number): void {
    this.#tableBytesMin = Math.max(TABLE_BYTES_SHORT, Math.min(TABLE_BYTES_MIN, bytes / SLOT_COUNT));
  }

  /** The memory that the tables hold, including the unused parts of their slabs. */
  get slabBytes(): number {
    return this.#memory.bytes;
  }

  get bytes(): number {
    return this.#tables.reduce((sum, table) => sum + (table?.bytes ?? 0), 0);
  }

  get liveBytes(): number {
    return this.#tables.reduce((sum, table) => sum + (table?.liveBytes ?? 0), 0);
  }

  /** Whether the key's record is of this kind; undefined if it must be read, as when its node has one of `unsureBits`. */
  has(key: KeyRef, unsureBits: number): boolean | undefined {
    const slot = slotOf(key.hashHi);
    const node = this.#tables[slot]?.nodeOf(key);
    if (node !== undefined) return (node & unsureBits) === 0 ? true : undefined;
    return this.#covers(slot, Infinity) ? false : undefined;
  }

  /** The number of the slot's keys that are due at or before `limit`; undefined if the slot must be read. */
  countDue(slot: number, limit: number, skippedBits = 0): number | undefined {
    return this.#covers(slot, limit) ? (this.#tables[slot]?.countDue(limit, skippedBits) ?? 0) : undefined;
  }

  /** The keys that {@link countDue} counts. */
  listDue(slot: number, limit: number): DueKey[] | undefined {
    return this.#covers(slot, limit) ? (this.#tables[slot]?.listDue(limit) ?? []) : undefined;
  }

  /** Whether keys due by `limit` were left out while the tables stay small. A refill would then gain only a few keys. */
  lacksRoomFor(slot: number, limit: number): boolean {
    return this.#isOverBudget && this.#isFilled[slot] === 1 && limit >= this.#table(slot).cutoff;
  }

  get #isOverBudget(): boolean {
    return this.#memory.bytes >= this.budgetBytes;
  }

  #covers(slot: number, limit: number): boolean {
    if (!this.#trees.isBuilt(slot)) return this.#isFilled[slot] === 1 && limit < this.#table(slot).cutoff;
    const count = this.#countIn(slot);
    if (count === 0 || limit < this.#earliestIn(slot)) return true;
    if (this.#isFilled[slot] === 0) return false;
    const { cutoff, size } = this.#table(slot);
    // Comparing the counts catches a record that was stored without an update of the index.
    return cutoff === Infinity ? size >= count : limit < cutoff;
  }

  /** Call it after the slot's tree has been updated. */
  set(key: KeyRef, due: number, node: number): void {
    const slot = slotOf(key.hashHi);
    if (this.#countIn(slot) === 1 && this.#trees.isBuilt(slot)) {
      this.#isFilled[slot] = 1;
      this.#table(slot).cutoff = Infinity;
    }
    this.#table(slot).set(key, due, node, this.#bytesMax(slot));
  }

  /** Adds a record from a snapshot. An existing entry is at least as new. */
  fill(key: KeyRef, due: number, node: number): void {
    const slot = slotOf(key.hashHi);
    const table = this.#table(slot);
    if (due < table.cutoff && !table.has(key)) table.set(key, due, node, this.#bytesMax(slot));
  }

  delete(key: KeyRef): void {
    this.#tables[slotOf(key.hashHi)]?.delete(key);
  }

  beginFilling(slot: number): void {
    this.#isFilled[slot] = 0;
    this.#table(slot).cutoff = Infinity;
  }

  finishFilling(slot: number): void {
    this.#isFilled[slot] = 1;
  }

  forgetAll(): void {
    this.#tables.fill(undefined);
    this.#memory = new TableMemory();
    this.#isFilled.fill(0);
  }

  #table(slot: number): DueTable {
    this.#tables[slot] ??= new DueTable(this.#memory, this.#compact);
    return this.#tables[slot];
  }

  #bytesMax(slot: number): number {
    if (this.#isOverBudget) return TABLE_BYTES_SHORT;
    return Math.max(this.#tableBytesMin, TABLE_BYTES_PER_RECORD * this.#trees.recordsIn(slot));
  }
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
  /** By slot, a lower bound on the due times of marked entries, including those that the table has left out. */
  readonly #fieldsDueMs = new Map<Slot, number>();

  constructor(trees: SlotTrees) {
    this.tombstones = new DueQueue(
      trees,
      (slot) => trees.tombstonesIn(slot),
      () => 0,
    );
    this.expiring = new DueQueue(
      trees,
      (slot) => trees.expiringIn(slot),
      (slot) => trees.lowestExpiryMs(slot),
    );
  }

  get bytes(): number {
    return this.tombstones.bytes + this.expiring.bytes;
  }

  /** Whether the key itself has a TTL; undefined if its record must be read. */
  hasKeyTtl(key: KeyRef): boolean | undefined {
    return this.expiring.has(key, FIELDS_MARK);
  }

  /** The number of keys that expire by `untilMs`, without the marked ones; undefined if the slot must be read. */
  countExpired(slot: number, untilMs: number): number | undefined {
    return this.expiring.countDue(slot, untilMs, FIELDS_MARK);
  }

  /** The keys that {@link countExpired} counts. */
  listExpired(slot: number, untilMs: number): DueKey[] | undefined {
    return this.expiring.listDue(slot, untilMs)?.filter(({ node }) => (node & FIELDS_MARK) === 0);
  }

  /** The slots that may have due or hidden fields. After a restart, a slot appears once the expiry of keys has refilled it. */
  slotsWithDueFields(untilMs: number): Slot[] {
    return [...this.#fieldsDueMs].filter(([, dueMs]) => dueMs <= untilMs).map(([slot]) => slot);
  }

  /** The hashes with due or hidden fields; undefined if the slot must be read. */
  listDueFields(slot: Slot, untilMs: number): DueKey[] | undefined {
    const all = this.expiring.countDue(slot, untilMs);
    if (all === undefined) return undefined;
    if (all === this.countExpired(slot, untilMs)) return [];
    return this.expiring.listDue(slot, untilMs)!.filter(({ node }) => (node & FIELDS_MARK) !== 0);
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
    to.set(key, dueOf(newBytes, newStart), this.#markedNode(key, newBytes, newStart));
    if (from !== to && hasFieldTtls(newBytes, newStart)) this.hashesTimed++;
    // An expired form was counted with its TTL. An evicted value may have had none.
    const isCounted = (node & EXPIRED_BIT) !== 0 && (from !== undefined || oldStart < 0);
    if (from !== to && !isCounted) this.workCaused += to === this.expiring ? 2 : 1;
  }

  /** Corrects the entries of a key from its current record. `start` is −1 if it has none. */
  correct(key: KeyRef, bytes: Uint8Array, start: number): void {
    this.tombstones.delete(key);
    this.expiring.delete(key);
    this.#queueOf(bytes, start)?.set(key, dueOf(bytes, start), this.#markedNode(key, bytes, start));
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
    this.#queueOf(record, 0)?.fill(key, dueOf(record, 0), this.#markedNode(key, record, 0));
  }

  /** Does nothing if another fill has begun since, or the index was forgotten. */
  finishFilling(slot: number, fill: number): void {
    if (this.#fills[slot] !== fill) return;
    this.tombstones.finishFilling(slot);
    this.expiring.finishFilling(slot);
  }

  /** Call it when queued writes may have been lost, or to free the tables. */
  forgetAll(): void {
    this.#fills.fill(0);
    this.tombstones.forgetAll();
    this.expiring.forgetAll();
  }

  /** The node for the record's entry. A mark also lowers the slot's bound. */
  #markedNode(key: KeyRef, bytes: Uint8Array, start: number): number {
    const node = recordNode(bytes, start);
    if (!isDueByFields(bytes, start, Infinity)) return node;
    const slot = slotOf(key.hashHi);
    this.#fieldsDueMs.set(slot, Math.min(this.#fieldsDueMs.get(slot) ?? Infinity, recordDueMs(bytes, start)));
    return (node | FIELDS_MARK) >>> 0;
  }

  #queueOf(bytes: Uint8Array, start: number): DueQueue | undefined {
    if (start < 0) return undefined;
    if (isTombstone(bytes, start)) return this.tombstones;
    return hasDueTime(bytes, start) ? this.expiring : undefined;
  }
}

/** The time at which a tombstone or an expiring record is due in its queue. */
export function dueOf(bytes: Uint8Array, start: number): number {
  return isTombstone(bytes, start) ? recordTime(bytes, start) : recordDueMs(bytes, start);
}

/** Whether the record's entry is marked, and due by `untilMs`. */
export function isDueByFields(bytes: Uint8Array, start: number, untilMs: number): boolean {
  if (!hasFieldTtls(bytes, start)) return false;
  const dueMs = recordDueMs(bytes, start);
  return dueMs <= untilMs && dueMs !== recordExpiryMs(bytes, start);
}
