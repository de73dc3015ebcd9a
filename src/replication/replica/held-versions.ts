/**
 * Which versions this node's replica holds, asked for many at a time: only of what is in memory and in the log, and only where the replica
 * has a vote. What it does not know at once it does not say, and whoever asks does so again in the usual way (`replica.ts`).
 */

import type { KeyRef } from '../../ring/key-ref.js';
import type { GroupCommitter } from '../../storage/group-committer.js';
import type { RecordStore } from '../../storage/record-store.js';
import type { RecordBytes } from '../../version/record-ref.js';
import type { KeyPromises } from './acceptor/key-promises.js';
import { lacksVote, type VotelessSlots } from './voteless-slots.js';

export interface HeldVersionsOptions {
  readonly committer: GroupCommitter;
  readonly store: RecordStore;
  readonly promises: KeyPromises;
  readonly unsynced: VotelessSlots;
  readonly incoming: VotelessSlots;
}

export class HeldVersions {
  readonly #options: HeldVersionsOptions;
  /** What the last question has found. Valid until the next one. */
  readonly record: RecordBytes;

  constructor(options: HeldVersionsOptions) {
    this.#options = options;
    this.record = options.store;
  }

  /** Records with these low halves of hashes are about to be asked for. */
  touch(hashes: Int32Array, from: number, to: number): void {
    this.#options.store.touch(hashes, from, to);
  }

  /** Finds the record of a key. */
  find({ hashHi, hashLo, bytes, start, length }: KeyRef): boolean {
    const { store } = this.#options;
    return (
      this.votesOn(hashHi, hashLo) && store.findCached(hashHi, hashLo, bytes, start, length) && this.isInLog()
    );
  }

  /** Finds the record of one version of a key with this hash, if that is the newest one here. */
  findVersion(hashHi: number, hashLo: number, time: number, node: number): boolean {
    const { store } = this.#options;
    return (
      this.votesOn(hashHi, hashLo) && store.findCachedVersion(hashHi, hashLo, time, node) && this.isInLog()
    );
  }

  /** Whether what this replica says of keys with this hash counts. */
  votesOn(hashHi: number, hashLo: number): boolean {
    const { committer, promises, unsynced, incoming } = this.#options;
    return (
      !committer.isFailed && !lacksVote(hashHi, unsynced, incoming) && !promises.isSilentOn(hashHi, hashLo)
    );
  }

  /** Whether what was found is in the log. */
  isInLog(): boolean {
    const { committer, store } = this.#options;
    return store.seq <= committer.committedSeq;
  }
}
