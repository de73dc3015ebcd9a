/** A delete that runs as an atomic operation, so that exactly one of several concurrent ones finds the key. */
import { KvError } from '../../base/errors.ts';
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
 * Whether the key may be unreadable: it is corrupt on most replicas, or they have no room for its write-back. A plain write
 * can still delete it.
 */
export function isUnreadable(error: unknown): boolean {
  return (
    error instanceof KvError &&
    error.definite &&
    (error.code === 'STORAGE_FAILED' || error.code === 'QUORUM_UNAVAILABLE' || error.code === 'NO_SPACE')
  );
}
