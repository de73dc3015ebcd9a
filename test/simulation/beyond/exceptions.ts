/**
 * Decides whether an exception of `cli/docs/guarantees.md` lets a key lose its last write. The inputs come from the injected faults and
 * from the disks, never from a node's log or status.
 */
export type Exception =
  'all copies lost' | 'power outage' | 'unwitnessed rollback' | 'no cluster to join' | 'forked cluster';

/** One replica of a key since the last losses. */
export interface ReplicaFacts {
  /** Its disk had the last write before the losses. */
  readonly had: boolean;
  /** What its disk has of that write after them; `unknown` until it is opened. A `corrupt` record is evidence of the write. */
  readonly has: 'record' | 'corrupt' | 'nothing' | 'unknown';
  /**
   * `tail`: it looks like a power loss. `partial`: it may have hit only bytes that the node never reads for this key.
   * `unwitnessed`: it was rolled back, and started with no evidence of that in reach.
   */
  readonly loss: 'none' | 'tail' | 'partial' | 'outright' | 'unwitnessed';
  /** Each other replica has been reachable from it at some time. */
  readonly hasMetAll: boolean;
}

export interface KeyFacts {
  readonly replicas: readonly ReplicaFacts[];
  /** The last write may not have been fsynced. */
  readonly isUnsynced: boolean;
  /** The last write is a delete, and some replica has no tombstone, so that nothing outvotes an old value. */
  readonly isCollected: boolean;
}

export function exceptionFor({ replicas, isUnsynced, isCollected }: KeyFacts): Exception | undefined {
  const lacking = replicas.filter(({ has }) => has === 'nothing');
  const isOutage = isUnsynced && replicas.filter(({ loss }) => loss === 'tail').length >= 2;
  const trusted = lacking.filter(
    ({ loss, had }) =>
      loss === 'none' ||
      loss === 'unwitnessed' ||
      (loss === 'tail' && isOutage) ||
      (loss === 'partial' && !had),
  );
  // That many intersect every majority, so a read or a recovery may rely on them alone.
  const isOutvoted = trusted.length >= Math.ceil(replicas.length / 2);
  const isUnwitnessed = lacking.some(({ had, loss }) => had && loss === 'unwitnessed');
  const isGone = lacking.length === replicas.length;
  if (isUnwitnessed && (isOutvoted || isGone || isCollected)) return 'unwitnessed rollback';
  if (isOutvoted && trusted.some(({ had }) => had)) return 'power outage';
  if (isGone && lacking.some(({ had, hasMetAll }) => had && hasMetAll)) return 'all copies lost';
  return undefined;
}
