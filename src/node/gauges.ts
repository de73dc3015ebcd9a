/** The current sizes of a node's queues and tables, all of which must stay bounded. For tests and diagnostics. */
import { SLOT_COUNT } from '../ring/slot.ts';
import type { NodeParts } from './node-parts.ts';

/** @param inboundBytes the bytes queued for sending on inbound connections. */
export function gaugesOf(parts: NodeParts, inboundBytes: number): Readonly<Record<string, number>> {
  const { coordinator, replica, committer, peers, state, votes } = parts;
  let [outboxBytes, pendingCalls] = [inboundBytes, 0];
  for (const link of peers.links()) {
    pendingCalls += link.rpcs.waiting;
    // `inboundBytes` already includes accepted links.
    if (link.isUp && !link.isAccepted) outboxBytes += link.outbox.pendingBytes;
  }
  return {
    requestsInFlight: coordinator.inFlight,
    requestBytes: coordinator.bytesInFlight,
    clientsWaiting: coordinator.admission.line.size,
    rememberedVersions: replica.rememberedVersions,
    answersWaiting: replica.answersWaiting,
    heldKeys: parts.holds.size,
    heldGroups: coordinator.groups.holder.openGroups,
    commitsQueued: committer.queuedOperations,
    outboxBytes,
    pendingCalls,
    // A node that has not joined yet votes on nothing.
    slotsWithoutVote: state.config === undefined || !votes.isConfirmed ? SLOT_COUNT : votes.syncingCount,
  };
}
