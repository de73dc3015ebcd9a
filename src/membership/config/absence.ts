/** The mark of a member without which tombstones may have been collected (`src/docs/outages.md`). */
import * as s from '../../wire/schema.js';
import { hasPart, otherParts, PARTS } from './move.js';

export interface Absence {
  /** The epoch in which this mark last changed. */
  readonly epoch: number;
  /** For each part, the epoch since which the member has not voted on it, or 0 once it has resynced the part. */
  readonly behindSince: readonly number[];
  /** The parts that the member is resyncing. Tombstone GC waits for it there. */
  readonly returning: number;
}

const epoch = s.integer(0, 0xffffffff);

export const absenceSchema: s.Schema<Absence> = s.map({
  epoch,
  behindSince: s.where(s.array(epoch), ({ length }) => length === PARTS),
  returning: s.integer(0, otherParts(0)),
});

/** Whether the member may hold values of the part whose tombstones are gone. */
export function isBehindIn(absence: Absence | undefined, part: number): boolean {
  return absence !== undefined && absence.behindSince[part] !== 0;
}

/** Whether tombstone GC runs without the member in this part. */
export function isExcusedIn(absence: Absence | undefined, part: number): boolean {
  return isBehindIn(absence, part) && !hasPart(absence!.returning, part);
}

/** Whether it does so in all parts. */
export function isExcused(absence: Absence | undefined): boolean {
  return absence?.returning === 0 && !absence.behindSince.includes(0);
}
