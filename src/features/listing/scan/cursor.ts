/**
 * Scan cursors, which are valid on any node. A *slot cursor* is the engine key to resume at: a slot, then a key or the position just
 * after one. A scan that began in key order has a *key cursor*, whose first byte starts no slot:
 *
 *     0xfe · u32 keysLeft · u32 length of the boundary · boundary · optional slot cursor
 */
import { latin1, latin1Bytes, setU32At, u32At } from '../../../base/bytes.ts';
import { KEY_BYTES_MAX } from '../../../base/limits.ts';
import { SLOT_COUNT, type Slot } from '../../../ring/slot.ts';
import { engineKey, SLOT_BYTES, slotOfEngineKey } from '../../../storage/keyspace.ts';

const KEY_CURSOR = 0xfe;
const HEADER_BYTES = 9;
/** A database, and the position just after a key. */
const BOUNDARY_BYTES_MAX = 1 + KEY_BYTES_MAX + 1;

export interface ScanProgress {
  /** The keys before this boundary have been returned in key order. Empty if there are none. */
  readonly boundary: string;
  /** How many more keys may follow in key order. */
  readonly keysLeft: number;
  /** The slot cursor for the other keys; undefined while the scan is in key order. */
  readonly slots: Uint8Array | undefined;
}

export function slotCursor(slot: number): Uint8Array {
  return engineKey(slot as Slot, new Uint8Array(0));
}

export function encodeCursor({ boundary, keysLeft, slots = new Uint8Array(0) }: ScanProgress): Uint8Array {
  if (boundary === '') return slots;
  const bytes = new Uint8Array(HEADER_BYTES + boundary.length + slots.length);
  bytes[0] = KEY_CURSOR;
  setU32At(bytes, 1, Math.max(0, Math.min(keysLeft, 0xffff_ffff)));
  setU32At(bytes, 5, boundary.length);
  bytes.set(latin1Bytes(boundary), HEADER_BYTES);
  bytes.set(slots, HEADER_BYTES + boundary.length);
  return bytes;
}

/** Undefined if the bytes are no cursor. */
export function decodeCursor(bytes: Uint8Array): ScanProgress | undefined {
  if (isSlotCursor(bytes)) return { boundary: '', keysLeft: 0, slots: bytes };
  if (bytes[0] !== KEY_CURSOR || bytes.length < HEADER_BYTES) return undefined;
  const length = u32At(bytes, 5);
  const end = HEADER_BYTES + length;
  if (length === 0 || length > BOUNDARY_BYTES_MAX || end > bytes.length) return undefined;
  const slots = end < bytes.length ? bytes.subarray(end) : undefined;
  if (slots !== undefined && !isSlotCursor(slots)) return undefined;
  return { boundary: latin1(bytes, HEADER_BYTES, length), keysLeft: u32At(bytes, 1), slots };
}

export function isCursor(bytes: Uint8Array): boolean {
  return decodeCursor(bytes) !== undefined;
}

function isSlotCursor(bytes: Uint8Array): boolean {
  const { length } = bytes;
  return (
    length >= SLOT_BYTES && length <= SLOT_BYTES + KEY_BYTES_MAX + 1 && slotOfEngineKey(bytes) < SLOT_COUNT
  );
}
