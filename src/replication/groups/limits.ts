/** The sizes and times of groups. Each time grows with the distance between the members (`../round-trips.ts`). */
import type { RoundTrips } from '../round-trips.ts';

/** The most bytes of keys and records that a group writes, and the most that it reads. */
export const GROUP_BYTES_MAX = 1024 * 1024;
/** The read of a larger record ends the prefix. */
export const READ_BYTES_MAX = 64 * 1024;

/** How long a group may wait on a replica for older ones. Its coordinator must not take that replica for failed. */
export function holdWaitMs(roundTrips: RoundTrips): number {
  return roundTrips.waitMs(50, 2);
}

/** How long a coordinator waits for every replica. After that, a silent one counts as failed. */
export function spareWaitMs(roundTrips: RoundTrips): number {
  return roundTrips.waitMs(200, 4);
}

/** How long it waits for a majority. It decides before the replicas would suspect it. */
export function stageWaitMs(roundTrips: RoundTrips): number {
  return roundTrips.waitMs(400, 6);
}

/** How long a replica waits for the outcome before it asks the other participants. */
export function outcomeWaitMs(roundTrips: RoundTrips): number {
  return roundTrips.waitMs(500, 8);
}

/** How long it waits for their answers before it drops the group. */
export function inquiryWaitMs(roundTrips: RoundTrips): number {
  return roundTrips.waitMs(700, 8);
}
