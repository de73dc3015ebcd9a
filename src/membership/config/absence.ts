/** The mark of a member without which tombstones may have been collected (`src/docs/outages.md`). */
import { SLOT_COUNT } from '../../ring/slot.ts';
import * as s from '../../wire/schema.ts';
import { hasPart, maskOf, otherParts, PARTS, partOf } from './move.ts';

export interface Absence {
  /** The epoch in which this mark last changed. */
  readonly epoch: number;
  /** For each part, the epoch since which the member has not voted on it, or 0 once it has resynced the part. */
  readonly behindSince: readonly number[];
  /** The parts that the member is resyncing. Tombstone GC waits for it there. */
  readonly returning: number;
  /** The slots that were left when the rest of their part was resynced. Each keeps the epoch that the part had then. */
  readonly slotsLeft?: readonly SlotLeft[] | undefined;
}

export type SlotLeft = readonly [slot: number, behindSince: number];

/** With more slots left than this, their whole parts stay behind. */
export const SLOTS_LEFT_MAX = 256;

const epoch = s.integer(0, 0xffffffff);

export const absenceSchema: s.Schema<Absence> = s.map({
  epoch,
  behindSince: s.where(s.array(epoch), ({ length }) => length === PARTS),
  returning: s.integer(0, otherParts(0)),
  slotsLeft: s.optional(s.array(s.tuple(s.integer(0, SLOT_COUNT - 1), epoch), SLOTS_LEFT_MAX)),
});

/** The epoch since which the member has not voted on the slot; 0 if it is not behind there. */
export function behindSinceOf(absence: Absence | undefined, slot: number): number {
  return absence?.slotsLeft?.find(([left]) => left === slot)?.[1] ?? absence?.behindSince[partOf(slot)] ?? 0;
}

/** Whether the member may hold values of the slot whose tombstones are gone. */
export function isBehindIn(absence: Absence | undefined, slot: number): boolean {
  return behindSinceOf(absence, slot) !== 0;
}

/** A bit mask of the parts in which it is behind in any slot. */
export function partsBehind({ behindSince, slotsLeft = [] }: Absence): number {
  const whole = behindSince.flatMap((since, part) => (since === 0 ? [] : [part]));
  return maskOf([...whole, ...slotsLeft.map(([slot]) => partOf(slot))]);
}

/** Whether tombstone GC runs without the member in this slot. */
export function isExcusedIn(absence: Absence | undefined, slot: number): boolean {
  return isBehindIn(absence, slot) && !hasPart(absence!.returning, partOf(slot));
}

/** Whether it does so in all parts. */
export function isExcused(absence: Absence | undefined): boolean {
  return absence?.returning === 0 && !absence.behindSince.includes(0);
}
