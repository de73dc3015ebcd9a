/**
 * Tracks the progress of tombstone GC in each slot, as three version times. All replicas of a slot collect together
 * (see `replication/tombstones/tombstone-collector.ts` and `src/docs/expiry.md`).
 *
 * - *Proposed*: the replica accepts no more writes at or below this time. It is not persisted, because any write that
 *   was in flight before a restart was lost with its connection.
 * - *Collected*: all replicas held the same records up to this time, so its tombstones may be removed. From then on the
 *   replica refuses an older record for a key that it lacks. It is stored, under the `floor-` key, before the
 *   tombstones are removed.
 * - The *GC watermark*: the highest time ever collected in the slot, here or at a replica from which this one copied
 *   the slot. Receipts up to it may be gone, so it never decreases, even when the collected time is reset. The proposed
 *   time is never below it.
 *
 * If an intact or fully recovered replica lacks a key, any version of that key up to its collected time was deleted.
 * That is how a replica that has lost a tombstone learns to discard the old value underneath. It also holds after a lost
 * log tail, because the time is logged after the records that it covers.
 *
 * The stored times do not change while the storage has failed. The task that asks for it ends with its generation.
 */
import { encodeU64, readU64, viewOf } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import type { EngineRange, EngineReader } from '../../ports/storage-engine.ts';
import { ALL_SLOTS, isSlot, SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import { readChunks } from '../chunks.ts';
import type { CommitWriter } from '../commit/group-committer.ts';
import {
  EXCLUSION_RANGE,
  exclusionKey,
  FLOOR_RANGE,
  floorKey,
  slotOfFloorKey,
  WATERMARK_RANGE,
  watermarkKey,
} from '../keyspace.ts';
import { readMetadata } from '../read-metadata.ts';
import type { Storage } from '../storage.ts';

/**
 * A round without an excused member (`src/docs/outages.md`). The replica holds every record up to the horizon that was committed
 * before the epoch, or a newer one, unless the key was deleted.
 */
export interface Exclusion {
  readonly epoch: number;
  readonly horizon: number;
}

export const NO_EXCLUSION: Exclusion = { epoch: 0, horizon: 0 };

export class SlotWatermarks {
  /** The slots with a stored time that the last load could not read. They must recover, after a start or a reopen alike. */
  unreadable: readonly Slot[] = [];
  /** Grows whenever a watermark may have changed. While it stays the same, no newer tombstone is removed. Not persisted. */
  collections = 0;
  readonly #storage: Storage;
  readonly #committer: CommitWriter;
  readonly #proposed = new Float64Array(SLOT_COUNT);
  #proposedMax = 0;
  readonly #collected = new Float64Array(SLOT_COUNT);
  /** Watermarks that exceed the collected time and are therefore stored separately. Otherwise 0. */
  readonly #retained = new Float64Array(SLOT_COUNT);
  readonly #exclusions = new Map<number, Exclusion>();

  constructor(storage: Storage) {
    this.#storage = storage;
    this.#committer = storage.mirror(this);
  }

  /** Writes with a version time up to this one are refused. 0 means none. */
  proposed(slot: number): number {
    return this.#proposed[slot]!;
  }

  /** Whether a write with this version time is refused. A current write is above all slots' times, and so reads none of them. */
  refuses(slot: number, time: number): boolean {
    return time <= this.#proposedMax && time <= this.proposed(slot);
  }

  collected(slot: number): number {
    return this.#collected[slot]!;
  }

  watermark(slot: number): number {
    return Math.max(this.#collected[slot]!, this.#retained[slot]!);
  }

  exclusion(slot: number): Exclusion {
    return this.#exclusions.get(slot) ?? NO_EXCLUSION;
  }

  /** Stores an exclusion, unless the slot has a later one. */
  exclude(slot: Slot, exclusion: Exclusion): void {
    const { epoch, horizon } = exclusion;
    const known = this.exclusion(slot);
    if (this.#storage.isFailed) return;
    if (epoch === 0 || (epoch - known.epoch || horizon - known.horizon) < 0) return;
    this.propose(slot, horizon);
    assert(this.refuses(slot, horizon), 'a replica accepts no more writes that its exclusion covers');
    this.#exclusions.set(slot, exclusion);
    this.#committer.put(exclusionKey(slot), Uint8Array.of(...encodeU64(horizon), ...encodeU64(epoch)));
  }

  /** Adopts the watermark and the exclusion of a replica from which this one has copied the slot. */
  inherit(slot: Slot, watermark: number, exclusion = NO_EXCLUSION): void {
    this.exclude(slot, exclusion);
    if (watermark > this.watermark(slot) && !this.#storage.isFailed) this.#retain(slot, watermark);
  }

  propose(slot: number, time: number): void {
    this.#proposedMax = Math.max(this.#proposedMax, time);
    this.#proposed[slot] = Math.max(this.#proposed[slot]!, time);
  }

  /** Raises the collected time and stores it. @returns false if storage is not accepting writes. */
  collect(slot: Slot, time: number): boolean {
    if (time <= this.#collected[slot]!) return true;
    if (this.#committer.put(floorKey(slot), encodeU64(time)) === 0) return false;
    this.#raise(slot, time);
    assert(this.refuses(slot, time), 'a replica refuses writes up to its collected time');
    if (this.#retained[slot] !== 0 && this.#retained[slot]! <= time) {
      this.#retained[slot] = 0;
      this.#committer.delete(watermarkKey(slot));
    }
    return true;
  }

  /**
   * Resets the collected time after this replica has lost data in the slot, so that it accepts old records again during
   * recovery. Call it only once no request that the collected time had to block can still be in flight.
   */
  reopen(slot: Slot): void {
    if (this.#collected[slot] === 0 || this.#storage.isFailed) return;
    this.#retain(slot, this.watermark(slot));
    this.#collected[slot] = 0;
    assert(this.watermark(slot) > 0, 'a reopened slot keeps its GC watermark');
    this.#committer.delete(floorKey(slot));
  }

  /**
   * Replaces the times in memory with the stored ones. A time that only memory has would never be written again, or would cover records
   * that a failure has lost. So memory is no substitute for an unreadable entry either.
   */
  async load(): Promise<void> {
    const floors = await loadTimes(this.#storage.engine, FLOOR_RANGE, floorKey, 1);
    const watermarks = await loadTimes(this.#storage.engine, WATERMARK_RANGE, watermarkKey, 1);
    const exclusions = await loadTimes(this.#storage.engine, EXCLUSION_RANGE, exclusionKey, 2);
    const unreadable = new Set([floors, watermarks, exclusions].flatMap(({ corrupt }) => corrupt));
    for (const slot of ALL_SLOTS) {
      const [horizon = 0, epoch = 0] = exclusions.times.get(slot) ?? [];
      this.#collected[slot] = floors.times.get(slot)?.[0] ?? 0;
      this.#retained[slot] = watermarks.times.get(slot)?.[0] ?? 0;
      if (epoch === 0) this.#exclusions.delete(slot);
      else this.#exclusions.set(slot, { epoch, horizon });
      this.propose(slot, Math.max(this.watermark(slot), horizon));
    }
    this.unreadable = [...unreadable];
    this.collections++;
  }

  /** Deletes the unreadable times. By now, the loss marker has their slots. */
  resume(): void {
    for (const slot of this.unreadable) {
      if (this.#collected[slot] === 0) this.#committer.delete(floorKey(slot));
      if (this.#retained[slot] === 0) this.#committer.delete(watermarkKey(slot));
      if (!this.#exclusions.has(slot)) this.#committer.delete(exclusionKey(slot));
    }
  }

  #retain(slot: Slot, watermark: number): void {
    assert(watermark >= this.watermark(slot), 'the GC watermark never decreases');
    this.propose(slot, watermark);
    this.#retained[slot] = watermark;
    this.collections++;
    this.#committer.put(watermarkKey(slot), encodeU64(watermark));
  }

  #raise(slot: number, time: number): void {
    this.propose(slot, time);
    this.#collected[slot] = Math.max(this.#collected[slot]!, time);
    this.collections++;
  }
}

const TIME_BYTES = 8;

/** Reads the `count` numbers of each slot that has an entry in `range`, and finds the slots whose entry is corrupt. */
async function loadTimes(
  engine: EngineReader,
  range: EngineRange,
  keyOf: (slot: Slot) => Uint8Array,
  count: number,
): Promise<{ readonly times: Map<Slot, number[]>; readonly corrupt: readonly Slot[] }> {
  const times = new Map<Slot, number[]>();
  const corrupt: Slot[] = [];
  const add = (slot: Slot, value: Uint8Array): void => {
    const read = (_: unknown, i: number): number => readU64(viewOf(value), i * TIME_BYTES);
    if (value.length === count * TIME_BYTES) times.set(slot, Array.from({ length: count }, read));
    else corrupt.push(slot);
  };
  const { nameless } = await readChunks(engine.iterate(range), (entries) => {
    for (const [key, value] of entries) {
      const slot = slotOfFloorKey(key);
      if (isSlot(slot)) add(slot, value);
    }
  });
  // An entry whose key is unreadable may be that of any other slot. The engine's index still finds it by that key.
  for (const slot of nameless.length > 0 ? ALL_SLOTS : []) {
    if (times.has(slot)) continue;
    const value = readMetadata(engine, keyOf(slot));
    if (value !== undefined) add(slot, value);
  }
  return { times, corrupt };
}
