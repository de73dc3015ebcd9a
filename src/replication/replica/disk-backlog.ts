/**
 * Bounds what waits for a replica's disk. A quorum goes on without a slow replica, so its disk slows no sender down, and every request would
 * stay in memory until the disk caught up.
 */
import { REQUEST_TIMEOUT_MS_DEFAULT } from '../../base/limits.ts';
import type { Commits } from '../../storage/commit/group-committer.ts';
import type { RepliesAfterCommit } from './replies-after-commit.ts';

/** The backlog is full while it exceeds both limits. The size alone would refuse bursts, and the wait alone a few patient requests. */
export interface BacklogLimits {
  /** The size of the queued operations and of the replies that wait for them. */
  readonly bytes: number;
  /** How long the oldest operation has been queued. */
  readonly waitMs: number;
}

const DEFAULT_LIMITS: BacklogLimits = { bytes: 32 * 1024 * 1024, waitMs: REQUEST_TIMEOUT_MS_DEFAULT };

export class DiskBacklog {
  readonly #committer: Commits;
  readonly #replies: RepliesAfterCommit;
  readonly #limits: BacklogLimits;

  constructor(committer: Commits, replies: RepliesAfterCommit, limits = DEFAULT_LIMITS) {
    this.#committer = committer;
    this.#replies = replies;
    this.#limits = limits;
  }

  /** While true, the replica refuses what coordinators would add. Background work waits for its own commits, and is exempt. */
  get isFull(): boolean {
    const committer = this.#committer;
    const bytes = committer.queuedBytes - committer.writtenBytes + this.#replies.bytes;
    return bytes > this.#limits.bytes && committer.longestWaitMs > this.#limits.waitMs;
  }
}
