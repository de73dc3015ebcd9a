/** A delete that runs as an atomic operation, so that exactly one of several concurrent ones finds the key. */
import { hasReason, KvError } from '../../base/errors.ts';
import { majority, quorumOf } from '../../membership/config/cluster-config.ts';
import type { Placement } from '../../replication/peer.ts';

/**
 * An atomic operation is acknowledged by a majority. A lower W asks for fewer replicas, and a lower R may rely on a higher W.
 * @param w the request's own; 0 for the default.
 */
export function mayDeleteExactly(w: number, placement: Placement): boolean {
  const replicas = placement.owners(0).length;
  const surplusOf = (quorum: number) => quorumOf(quorum, replicas) - majority(replicas);
  const surplus = surplusOf(placement.writeQuorum);
  return w === 0 && (surplus === 0 || (surplus > 0 && surplusOf(placement.readQuorum) >= 0));
}

/**
 * Whether only a plain write can delete the key: it is corrupt on most replicas, its pages are lost, or the replicas have no room for
 * its write-back. A plain write cannot tell whether the key existed, so a missing quorum is no reason for one.
 */
export function isUnreadable(error: unknown): boolean {
  if (!(error instanceof KvError && error.definite)) return false;
  return error.code === 'NO_SPACE' || hasReason(error, 'corruptRecord') || hasReason(error, 'pagesGone');
}
