/** Asks whether a node that has lost its files could get its data back. */
import { KvError } from '../../base/errors.ts';
import { ALL_SLOTS, type Slot } from '../../ring/slot.ts';
import { holders, isReplicaOf, type Placement, type RemotePeer } from '../peer.ts';
import { requestReports } from './recovery-reports.ts';

/**
 * Whether each slot of this node has another replica that has not lost it. If all replicas of a slot lose their files, the last one to
 * notice therefore stays failed, and the others cannot end their recovery without its report.
 */
export async function hasIntactSources(placement: Placement, peers: Iterable<RemotePeer>): Promise<boolean> {
  if (placement.epoch === 0) return false;
  const own = ALL_SLOTS.filter((slot) => isReplicaOf(placement, slot));
  const live = [...peers].filter(({ isLive }) => isLive);
  const kept = await Promise.all(
    live.map((peer) => {
      const shared = own.filter((slot) => holders(placement, slot).includes(peer));
      return slotsKeptBy(peer, placement.epoch, shared);
    }),
  );
  return new Set(kept.flat()).size === own.length;
}

async function slotsKeptBy(
  peer: RemotePeer,
  epoch: number,
  slots: readonly Slot[],
): Promise<readonly Slot[]> {
  try {
    const { reports } = await requestReports(peer, epoch, slots);
    return slots.filter((slot) => !reports.isLost(slot));
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    // The slots have moved on. Failed storage cannot store the configuration that says where, so the node must reopen first.
    return error.code === 'EPOCH_MISMATCH' ? slots : [];
  }
}
