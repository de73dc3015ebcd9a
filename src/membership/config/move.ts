/**
 * The state of a slot move, which takes the cluster from one layout to the next. The slots are divided into {@link
 * PARTS} equal parts, and each part goes through these steps on its own:
 *
 * 1. Copy. The future owners copy their slots, while the current owners keep serving.
 * 2. Cutover, a new configuration. The part has its new owners, which are non-voting.
 * 3. Catch-up. The new owners fetch the remaining writes from enough previous owners (`replication/moving/`), and then
 *    vote.
 * 4. Finalization, a new configuration. The previous owners may delete the part.
 *
 * A request is fenced by the epoch of its own part, so a cutover does not disturb the other parts. See
 * `src/docs/membership.md`.
 */

import * as s from '../../wire/schema.ts';
import { type Layout, layoutSchema } from './layout.ts';

/** The number of parts into which the slots are divided. A set of parts is a bit mask. */
export const PARTS = 16;
const ALL_PARTS = 2 ** PARTS - 1;
const ALL_NUMBERS = Array.from({ length: PARTS }, (_, part) => part);
const SLOT_BITS_IN_PART = 8;

export interface Move {
  readonly to: Layout;
  /** The parts that have been cut over to the owners in `to`. */
  readonly moved: number;
  /** The subset of `moved` that is not finalized: its new owners may still be catching up. */
  readonly settling: number;
}

export function partOf(slot: number): number {
  return slot >>> SLOT_BITS_IN_PART;
}

/** With {@link PARTS}, the end of the last part. */
export function firstSlotOf(part: number): number {
  return part << SLOT_BITS_IN_PART;
}

export function hasPart(parts: number, part: number): boolean {
  return (parts & (1 << part)) !== 0;
}

export function isAllParts(parts: number): boolean {
  return parts === ALL_PARTS;
}

/** The complement of a set of parts. */
export function otherParts(parts: number): number {
  return ALL_PARTS & ~parts;
}

/** The part numbers in a set, in ascending order. */
export function partsOf(parts: number): readonly number[] {
  return ALL_NUMBERS.filter((part) => hasPart(parts, part));
}

export const moveSchema: s.Schema<Move> = s.where(
  s.map({ to: layoutSchema, moved: s.integer(0, ALL_PARTS), settling: s.integer(0, ALL_PARTS) }),
  ({ moved, settling }) => (settling & ~moved) === 0,
);

/** The bit mask of these parts. */
export function maskOf(parts: readonly number[]): number {
  return parts.reduce((mask, part) => mask | (1 << part), 0);
}
