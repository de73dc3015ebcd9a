/**
 * Up to which version each slot's tombstones are being collected, and have been.
 *
 * Collecting is agreed on by all replicas of a slot (see `replication/tombstones/tombstone-collector.ts`). First each *promises*: no write
 * of a version up to the floor is accepted any more. When all then hold the same up to there, its tombstones go: the floor is
 * *collected*, and an old record of a key that is missing is refused from then on. A floor is the time of a version.
 *
 * So of a replica that has lost nothing, or has got back what it lost, a collected floor says: whatever it has nothing for, up to
 * there, was deleted. That is how a replica that has lost a tombstone learns what to do with the old value under it.
 *
 * Promises need no log: what could still arrive from before a restart was under way on connections that are gone. Collected floors
 * are stored, before the tombstones go.
 *
 * The *watermark* is the highest floor that was ever collected in the slot, here or at a replica from which this one got the slot. Receipts
 * up to it may be gone, so it never falls, even when the collected floor is given up. The promised floor is never below it.
 */
import { readU64, viewOf, writeU64 } from '../base/bytes.js';
import type { EngineRange, StorageEngine } from '../ports/storage-engine.js';
import { isSlot, SLOT_COUNT, type Slot } from '../ring/slot.js';
import type { GroupCommitter } from './group-committer.js';
import { FLOOR_RANGE, floorKey, slotOfFloorKey, WATERMARK_RANGE, watermarkKey } from './keyspace.js';

export class SlotFloors {
  readonly #committer: GroupCommitter;
  readonly #promised = new Float64Array(SLOT_COUNT);
  readonly #collected = new Float64Array(SLOT_COUNT);
  /** The watermarks that are stored by themselves, because no collected floor reaches them; otherwise 0. */
  readonly #retained = new Float64Array(SLOT_COUNT);

  constructor(committer: GroupCommitter) {
    this.#committer = committer;
  }

  /** Time of the newest version that no write may have any more; 0: none. */
  promised(slot: number): number {
    return this.#promised[slot]!;
  }

  collected(slot: number): number {
    return this.#collected[slot]!;
  }

  watermark(slot: number): number {
    return Math.max(this.#collected[slot]!, this.#retained[slot]!);
  }

  /** Takes over the watermark of another replica. */
  inherit(slot: Slot, watermark: number): void {
    if (watermark > this.watermark(slot)) this.#retain(slot, watermark);
  }

  promise(slot: number, time: number): void {
    this.#promised[slot] = Math.max(this.#promised[slot]!, time);
  }

  /** Raises a collected floor, and stores it. @returns false when the storage takes nothing. */
  collect(slot: Slot, time: number): boolean {
    if (time <= this.#collected[slot]!) return true;
    if (this.#committer.put(floorKey(slot), encodeFloor(time)) === 0) return false;
    this.#raise(slot, time);
    if (this.#retained[slot] !== 0 && this.#retained[slot]! <= time) {
      this.#retained[slot] = 0;
      this.#committer.delete(watermarkKey(slot));
    }
    return true;
  }

  /**
   * What has been collected in a slot does not matter any more, because this replica has lost some of what it held there:
   * it takes back old records, too. To be called when nothing is under way any more that the floor was there to stop.
   */
  reopen(slot: Slot): void {
    if (this.#collected[slot] === 0) return;
    this.#retain(slot, this.watermark(slot));
    this.#collected[slot] = 0;
    this.#committer.delete(floorKey(slot));
  }

  /**
   * Takes over what an earlier run has stored.
   * @returns slots whose floor is damaged: it stood between them and old records, so they must be synced; see {@link drop}.
   */
  async load(engine: StorageEngine): Promise<Slot[]> {
    const damagedFloors = await loadTimes(engine, FLOOR_RANGE, (slot, time) => this.#raise(slot, time));
    const damagedWatermarks = await loadTimes(engine, WATERMARK_RANGE, (slot, time) => {
      this.promise(slot, time);
      this.#retained[slot] = time;
    });
    return [...new Set([...damagedFloors, ...damagedWatermarks])];
  }

  /** Forgets damaged floors, once it is noted that their slots lack something. */
  drop(damaged: readonly Slot[]): void {
    for (const slot of damaged) {
      if (this.#collected[slot] === 0) this.#committer.delete(floorKey(slot));
      if (this.#retained[slot] === 0) this.#committer.delete(watermarkKey(slot));
    }
  }

  #retain(slot: Slot, watermark: number): void {
    this.promise(slot, watermark);
    this.#retained[slot] = watermark;
    this.#committer.put(watermarkKey(slot), encodeFloor(watermark));
  }

  #raise(slot: number, time: number): void {
    this.promise(slot, time);
    this.#collected[slot] = Math.max(this.#collected[slot]!, time);
  }
}

const FLOOR_BYTES = 8;

/** Reads a time for each slot that has one in `range`. @returns the slots whose time is damaged. */
async function loadTimes(
  engine: StorageEngine,
  range: EngineRange,
  take: (slot: Slot, time: number) => void,
): Promise<Slot[]> {
  const damaged: Slot[] = [];
  const iterator = engine.iterate(range);
  try {
    for (const [key, value] of await iterator.next(SLOT_COUNT)) {
      const slot = slotOfFloorKey(key);
      if (!isSlot(slot)) continue;
      if (value.length === FLOOR_BYTES) take(slot, readU64(viewOf(value), 0));
      else damaged.push(slot);
    }
  } finally {
    await iterator.close();
  }
  return damaged;
}

function encodeFloor(time: number): Uint8Array {
  const bytes = new Uint8Array(FLOOR_BYTES);
  writeU64(viewOf(bytes), 0, time);
  return bytes;
}
