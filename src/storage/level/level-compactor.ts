/**
 * Makes LevelDB give back the space of deleted records and pages while the disk is full. LevelDB compacts only as writes arrive,
 * and a full node refuses them. One sweep compacts the slots a few at a time, so that closing the store never waits long.
 */
import type { DiskRoom } from '../../ports/storage-engine.js';
import { SLOT_COUNT, type Slot } from '../../ring/slot.js';
import { pageRange, slotRange } from '../keyspace.js';

const SLOTS_PER_STEP = 64;
const PAUSE_MS = 10_000;
/** A compaction can rewrite all of levels 0 and 1 before it frees anything. One that fills the disk fails the store. */
const FREE_BYTES_MIN = 64 * 1024 * 1024;

export class LevelCompactor {
  readonly #compact: (from: Uint8Array, to: Uint8Array) => Promise<void>;
  room: DiskRoom | undefined;
  /** A record has been written since the last sweep began. An earlier run may have written one too. */
  hasChanges = true;
  #nextSlot = SLOT_COUNT;
  #isBusy = false;
  #pausedUntilMs = 0;

  constructor(compact: (from: Uint8Array, to: Uint8Array) => Promise<void>) {
    this.#compact = compact;
  }

  onTick(nowMs: number): void {
    const { room } = this;
    if (this.#isBusy || room === undefined) return;
    if (room.freeBytes >= room.wantedBytes || room.freeBytes < FREE_BYTES_MIN) return;
    if (this.#nextSlot === SLOT_COUNT) {
      if (!this.hasChanges || nowMs < this.#pausedUntilMs) return;
      this.hasChanges = false;
      this.#nextSlot = 0;
    }
    const [first, last] = [this.#nextSlot as Slot, (this.#nextSlot + SLOTS_PER_STEP - 1) as Slot];
    this.#nextSlot += SLOTS_PER_STEP;
    this.#pausedUntilMs = nowMs + PAUSE_MS;
    this.#isBusy = true;
    // LevelDB reports a failed compaction to the next write.
    void this.#compact(slotRange(first).from, slotRange(last).to)
      .then(() => this.#compact(pageRange(first).from, pageRange(last).to))
      .catch(() => {})
      .finally(() => {
        this.#isBusy = false;
      });
  }
}
