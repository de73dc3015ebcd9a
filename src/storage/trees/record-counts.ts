/**
 * The record counts of each slot, and their totals, which the Merkle trees keep up to date. They are stored apart from the trees,
 * where a pass over all slots would miss the CPU's caches at each one.
 */
import { copyBytes, viewOf } from '../../base/bytes.ts';
import { SLOT_COUNT } from '../../ring/slot.ts';
import { COUNT_TABLE_BYTES, SLOT_COUNTS_BYTES } from './database-counts.ts';

/** While a slot is being built, a record may be subtracted before it is added, so a count can be negative for a moment. */
export class RecordCounts {
  readonly #table = new Uint8Array(COUNT_TABLE_BYTES);
  readonly #view = viewOf(this.#table);
  readonly #tombstones = new Int32Array(SLOT_COUNT);
  #liveTotal = 0;
  #tombstoneTotal = 0;

  get bytes(): number {
    return this.#table.byteLength + this.#tombstones.byteLength;
  }

  get totals(): RecordTotals {
    return { live: Math.max(0, this.#liveTotal), tombstones: Math.max(0, this.#tombstoneTotal) };
  }

  liveIn(slot: number): number {
    return this.#view.getInt32(slot * SLOT_COUNTS_BYTES);
  }

  tombstonesIn(slot: number): number {
    return this.#tombstones[slot]!;
  }

  expiringIn(slot: number): number {
    return this.#view.getInt32(slot * SLOT_COUNTS_BYTES + 4);
  }

  addLive(slot: number, change: number): void {
    this.#view.setInt32(slot * SLOT_COUNTS_BYTES, this.liveIn(slot) + change);
    this.#liveTotal += change;
  }

  addTombstones(slot: number, change: number): void {
    this.#tombstones[slot]! += change;
    this.#tombstoneTotal += change;
  }

  addExpiring(slot: number, change: number): void {
    this.#view.setInt32(slot * SLOT_COUNTS_BYTES + 4, this.expiringIn(slot) + change);
  }

  set(slot: number, records: number, tombstones: number, expiring: number): void {
    this.addLive(slot, records - tombstones - this.liveIn(slot));
    this.addTombstones(slot, tombstones - this.tombstonesIn(slot));
    this.addExpiring(slot, expiring - this.expiringIn(slot));
  }

  /** A copy, in the format of `database-counts.ts`. */
  table(): Uint8Array {
    return copyBytes(this.#table);
  }
}

export interface RecordTotals {
  /** The records that are not tombstones. */
  readonly live: number;
  readonly tombstones: number;
}
