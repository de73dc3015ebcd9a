/**
 * The time limits of RESTORE, on which the node and its client must agree. They let a client fence a request whose
 * reply it never got, so that the request cannot overwrite a key after the restore has finished.
 */
import { COUNTER_LIMIT } from '../version/version.ts';

/** A node starts writes only this long after it began to read the marker that allows them. */
export const RESTORE_LEASE_MS = 3000;

/** The timeout of each write. It is above the default, because a value may have 16 MiB. */
export const RESTORE_WRITE_MS = 5000;

/** This long after the marker has stopped allowing a write, that write has ended, unless its node has paused. */
export const RESTORE_SETTLE_MS = RESTORE_LEASE_MS + RESTORE_WRITE_MS;

/** The highest version time of a write that a marker with this version time, or any earlier marker, has allowed. */
export function restoreTimeMax(markerTime: number): number {
  return markerTime + RESTORE_SETTLE_MS * COUNTER_LIMIT;
}
