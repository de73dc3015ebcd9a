/**
 * Decides whether a store that has just been opened may lack acknowledged writes, and of what age. A start and a reopen both ask here.
 * See `src/docs/repair.md`.
 *
 * Under `fsync=always`, a batch is acknowledged, and the next one written, only after its fsync. So a power loss can tear at most one
 * batch, which was never acknowledged, and that is no loss. Anything more is damage, and damage can strike writes of any age.
 * In the other modes, a tear or an unproved end of the log is a *lost tail*.
 */
import type { StorageEngine } from '../../ports/storage-engine.ts';
import type { LostSlots } from '../../replication/recovery/recovery-quorum.ts';
import { ALL_SLOTS } from '../../ring/slot.ts';
import type { LostCommits } from '../../storage/commit/group-committer.ts';
import { combineLosses, LOST_EVERYTHING, LOST_TAIL } from './loss-marker.ts';

/** What is known of the run that wrote the end of the log, from outside the engine's files. */
export interface RunEvidence {
  /** The run fsynced each batch before it acknowledged it. */
  readonly isSynced: boolean;
  /** The worst kind of its committed batches that the store lacks. `unknown`: a reboot has taken the commit counter. */
  readonly lacks: LostCommits | 'unknown' | undefined;
}

export function classifyLoss(
  {
    hasDroppedWrites,
    droppedSlots,
    lostTail,
  }: Pick<StorageEngine, 'hasDroppedWrites' | 'droppedSlots' | 'lostTail'>,
  { isSynced, lacks }: RunEvidence,
): LostSlots | undefined {
  const isBehind = lacks === 'unsynced' || lostTail === 'several writes';
  if (lacks === 'synced' || (isSynced && isBehind)) return LOST_EVERYTHING;
  const damaged = hasDroppedWrites ? [...(droppedSlots ?? ALL_SLOTS)] : [];
  const mayLackTail = !isSynced && (lacks !== undefined || lostTail !== undefined);
  return combineLosses({ loss: 'everything', slots: damaged }, mayLackTail ? LOST_TAIL : undefined);
}
