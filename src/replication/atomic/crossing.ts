/** Decides a proposal that is *crossing*: it was in flight, and not committed, when its key's replica set changed. */
import type { Slot } from '../../ring/slot.ts';
import type { AcceptRound } from '../coordinator/accept-round.ts';
import type { RequestContext } from '../coordinator/request.ts';
import { holders } from '../peer.ts';

/**
 * Outstanding replies get a short time to arrive. If a current or previous owner has accepted the proposal, repair can deliver
 * it to the new owners at any time, so it is safe to resume with them. Without such a replica it is not, because the promises
 * that protect it may not have been transferred.
 */
export function decideCrossing(
  accept: AcceptRound,
  { clock, placement }: RequestContext,
  slot: Slot,
): 'restart' | 'wait' | 'resume' | 'indeterminate' {
  const { isNowhere, outstanding } = accept.quorum;
  if (isNowhere) return 'restart';
  if (outstanding > 0 && !accept.isCrossingOver(clock.monotonicMs())) return 'wait';
  const acceptedBy = accept.acceptedBy();
  if (holders(placement, slot).some((peer) => acceptedBy.includes(peer))) return 'resume';
  return outstanding === 0 ? 'indeterminate' : 'wait';
}
