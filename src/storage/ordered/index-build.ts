/**
 * The progress of a build, which reads the records of a few slots at a time from a snapshot. A key that changes in the meantime
 * reaches the index through the journal, and the snapshot's older state must not replace that.
 */
import { latin1 } from '../../base/bytes.js';
import type { EngineRange } from '../../ports/storage-engine.js';
import type { KeyRef } from '../../ring/key-ref.js';
import { type Slot, slotOf } from '../../ring/slot.js';
import { slotRange } from '../keyspace.js';

const SNAPSHOT_SLOTS = 64;

export class IndexBuild {
  slotsRead = 0;
  /** The keys that have changed in the slots that are being read. */
  #changed: Set<string> | undefined;

  /** Returns the records to read next. Their snapshot must include all that has been queued so far. */
  beginSlots(): EngineRange {
    this.#changed = new Set();
    const last = this.slotsRead + SNAPSHOT_SLOTS - 1;
    return { from: slotRange(this.slotsRead as Slot).from, to: slotRange(last as Slot).to };
  }

  endSlots(areRead: boolean): void {
    this.#changed = undefined;
    if (areRead) this.slotsRead += SNAPSHOT_SLOTS;
  }

  onChange({ hashHi, bytes, start, length }: KeyRef): void {
    const offset = slotOf(hashHi) - this.slotsRead;
    if (offset >= 0 && offset < SNAPSHOT_SLOTS) this.#changed?.add(latin1(bytes, start, length));
  }

  hasChanged(key: Uint8Array): boolean {
    return this.#changed!.size > 0 && this.#changed!.has(latin1(key));
  }
}
