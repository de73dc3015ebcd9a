/** A queue for the engines without an index in memory. Each slot has a bounded table with the names of the keys that are due first. */
import type { KeyRef } from '../../ring/key-ref.js';
import { SLOT_COUNT, slotOf } from '../../ring/slot.js';
import { recordNode } from '../../version/record.js';
import { EXPIRED_BIT } from '../../version/version.js';
import { TableMemory } from '../tables/table-memory.js';
import type { SlotTrees } from '../trees/slot-trees.js';
import { type DueKey, DueQueue, dueOf, isDueByFields, type QueueKind } from './due-queue.js';
import { DueTable } from './due-table.js';

/**
 * A slot's table holds about 350 keys of 20 bytes, or a share of a larger slot's keys. A refill therefore reads a bounded number of
 * records per key that becomes due, at any size of the store. A queue that must fit into less memory gets down to the lower figures.
 */
const TABLE_BYTES = { min: 1024, max: 16 * 1024 };
const BYTES_PER_RECORD = { min: 2, max: 8 };
/** A table's block is up to this many times as large as its entries and keys. */
const BLOCK_RATIO = 2;
/** Marks the node of an expiring entry that is due by its fields. Only the version of a tombstone has this bit. */
const FIELDS_BIT = EXPIRED_BIT;

export class TableQueue extends DueQueue {
  readonly #tableBytes: number;
  readonly #tables: (DueTable | undefined)[] = new Array(SLOT_COUNT).fill(undefined);
  #memory = new TableMemory();
  readonly #compact = () => this.#memory.compact(this.#tables);

  /** @param bytesMax about the memory that all tables may take together. */
  constructor(trees: SlotTrees, kind: QueueKind, bytesMax = Infinity) {
    super(trees, kind);
    this.#tableBytes = bytesMax / BLOCK_RATIO / SLOT_COUNT;
  }

  /** The memory that the tables hold, including the unused parts of their slabs. */
  get slabBytes(): number {
    return this.#memory.bytes;
  }

  override get bytes(): number {
    return this.#tables.reduce((sum, table) => sum + (table?.bytes ?? 0), 0);
  }

  override hasKeyTtl(key: KeyRef): boolean | undefined {
    const node = this.#tables[slotOf(key.hashHi)]?.nodeOf(key);
    if (node !== undefined) return this.#isByFields(node) ? undefined : true;
    return this.knowsAllOf(key) ? false : undefined;
  }

  override set(key: KeyRef, record: Uint8Array, start: number): void {
    super.set(key, record, start);
    this.#add(key, record, start);
  }

  override fill(key: KeyRef, record: Uint8Array): void {
    const table = this.#table(slotOf(key.hashHi));
    if (dueOf(record, 0) < table.cutoff && !table.has(key)) this.#add(key, record, 0);
  }

  override delete(key: KeyRef): void {
    this.#tables[slotOf(key.hashHi)]?.delete(key);
  }

  override beginFilling(slot: number): void {
    super.beginFilling(slot);
    this.#table(slot).cutoff = Infinity;
  }

  override forgetAll(): void {
    super.forgetAll();
    this.#tables.fill(undefined);
    this.#memory = new TableMemory();
  }

  protected override count(slot: number, limit: number, byFields: boolean): number {
    return this.#table(slot).countDue(limit, (node) => this.#isByFields(node) === byFields);
  }

  protected override async list(
    slots: readonly number[],
    limits: readonly number[],
    byFields: boolean,
  ): Promise<DueKey[][]> {
    const isWanted = ({ node }: DueKey) => this.#isByFields(node) === byFields;
    return slots.map((slot, i) => this.#table(slot).listDue(limits[i]!).filter(isWanted));
  }

  protected override covers(slot: number, limit: number): boolean {
    if (!super.covers(slot, limit)) return false;
    const { cutoff, size } = this.#table(slot);
    // Comparing the counts catches a record that was stored without an update of the index.
    return cutoff === Infinity && this.trees.isBuilt(slot) ? size >= this.countIn(slot) : limit < cutoff;
  }

  #isByFields(node: number): boolean {
    return this.kind === 'expiring' && (node & FIELDS_BIT) !== 0;
  }

  #add(key: KeyRef, record: Uint8Array, start: number): void {
    const slot = slotOf(key.hashHi);
    const node = recordNode(record, start) | (isDueByFields(record, start, Infinity) ? FIELDS_BIT : 0);
    const records = this.trees.recordsIn(slot);
    const least = Math.max(TABLE_BYTES.min, records * BYTES_PER_RECORD.min);
    const most = Math.max(TABLE_BYTES.max, records * BYTES_PER_RECORD.max);
    this.#table(slot).set(
      key,
      dueOf(record, start),
      node >>> 0,
      Math.max(least, Math.min(most, this.#tableBytes)),
    );
  }

  #table(slot: number): DueTable {
    this.#tables[slot] ??= new DueTable(this.#memory, this.#compact);
    return this.#tables[slot];
  }
}
