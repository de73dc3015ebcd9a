/** A scan cursor is the engine key to resume at: a slot, then a key or the position just after one. It is valid on any node. */
import { KEY_BYTES_MAX } from '../../base/limits.js';
import { SLOT_COUNT, type Slot } from '../../ring/slot.js';
import { engineKey, SLOT_BYTES, slotOfEngineKey } from '../../storage/keyspace.js';

export function slotCursor(slot: number): Uint8Array {
  return engineKey(slot as Slot, new Uint8Array(0));
}

export function hasCursorLength({ length }: Uint8Array): boolean {
  return length >= SLOT_BYTES && length <= SLOT_BYTES + KEY_BYTES_MAX + 1;
}

/** Whether the bytes are a position in one of the slots. */
export function isCursor(bytes: Uint8Array): boolean {
  return hasCursorLength(bytes) && slotOfEngineKey(bytes) < SLOT_COUNT;
}
