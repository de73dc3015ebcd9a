/** Tracks the read latency of replicas, which decides the order in which they are asked and when a read is hedged. */
import { isFarther } from '../../base/distance.ts';
import type { ReplicaPeer } from '../peer.ts';

/** Weight of a new observation in the smoothed latency. */
const SMOOTHING = 0.1;

/** A read is hedged after this multiple of the usual latency of the slowest replica asked. */
const HEDGE_FACTOR = 8;
/** The minimum tolerates a busy event loop; the maximum bounds the delay that a user sees. */
const HEDGE_MS_MIN = 20;
const HEDGE_MS_MAX = 250;
/** A distant replica gets this many of its round trips, even beyond the maximum. */
const HEDGE_ROUND_TRIPS = 2;

export function observeLatency(peer: ReplicaPeer, milliseconds: number): void {
  peer.latencyMs += (milliseconds - peer.latencyMs) * SMOOTHING;
}

/** A non-voting replica refuses quickly. Counting that as a slow reply makes reads prefer the replicas that can answer. */
export function observeNonVoting(peer: ReplicaPeer): void {
  observeLatency(peer, Math.max(peer.latencyMs, HEDGE_MS_MIN));
}

/**
 * Whether a read should ask `peer` rather than `other`. Between regions, the round trip stands in for the latency of a peer that
 * was seldom asked.
 * @param isExploring ignore latency, but not distance, lag or a stall: a read that explored such a peer would be slow for certain.
 */
export function isBetterToAsk(peer: ReplicaPeer, other: ReplicaPeer, isExploring: boolean): boolean {
  if (isExploring && !peer.replyTimes.isSlow && !other.replyTimes.isSlow) return !isFarther(peer, other);
  if (isFarther(peer, other) || isFarther(other, peer))
    return Math.max(peer.latencyMs, peer.roundTripMs) < Math.max(other.latencyMs, other.roundTripMs);
  // The latency of a peer that is seldom asked may still show a fault that has ended. Its lag is current.
  const { isLagging } = peer.replyTimes.lag;
  if (isLagging === other.replyTimes.lag.isLagging) return peer.latencyMs < other.latencyMs;
  return isLagging ? isOverdue(other, peer) : !isOverdue(peer, other);
}

/** Whether a peer has owed a reply for as long as a read would wait for the lagging one. It may have frozen, while that one still replies. */
function isOverdue(peer: ReplicaPeer, lagging: ReplicaPeer): boolean {
  return peer.replyTimes.unansweredMs >= hedgeDelayMs(lagging);
}

/** How long to wait for this peer before asking another replica. */
export function hedgeDelayMs(peer: Pick<ReplicaPeer, 'latencyMs' | 'roundTripMs'>): number {
  const usualMs = Math.min(HEDGE_MS_MAX, peer.latencyMs * HEDGE_FACTOR);
  return Math.max(HEDGE_MS_MIN, usualMs, peer.roundTripMs * HEDGE_ROUND_TRIPS);
}
