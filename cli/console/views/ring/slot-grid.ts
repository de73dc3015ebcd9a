/** The geometry of the slot map: slots run in rows from the top left, and keys move a cursor over them. */
import { SLOT_COUNT } from '../../../../src/ring/slot.ts';

export const SIDE = Math.sqrt(SLOT_COUNT);
const PAGE_ROWS = 8;

export function cellOf(slot: number): { readonly column: number; readonly row: number } {
  return { column: slot % SIDE, row: Math.floor(slot / SIDE) };
}

/** The slot at a point, given as fractions of the map's width and height. */
export function slotAt(x: number, y: number): number {
  return slotIn(Math.floor(x * SIDE), Math.floor(y * SIDE));
}

/** The slot to which a key moves the cursor. Undefined for a key that does not move it. */
export function slotAfterKey(slot: number, key: string): number | undefined {
  const { column, row } = cellOf(slot);
  switch (key) {
    case 'ArrowLeft':
      return Math.max(0, slot - 1);
    case 'ArrowRight':
      return Math.min(SLOT_COUNT - 1, slot + 1);
    case 'ArrowUp':
      return slotIn(column, row - 1);
    case 'ArrowDown':
      return slotIn(column, row + 1);
    case 'PageUp':
      return slotIn(column, row - PAGE_ROWS);
    case 'PageDown':
      return slotIn(column, row + PAGE_ROWS);
    case 'Home':
      return slotIn(0, row);
    case 'End':
      return slotIn(SIDE - 1, row);
    default:
      return undefined;
  }
}

function slotIn(column: number, row: number): number {
  const clamp = (index: number) => Math.min(SIDE - 1, Math.max(0, index));
  return clamp(row) * SIDE + clamp(column);
}
