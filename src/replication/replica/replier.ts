/**
 * Builds and sends a replica's replies. A reply that depends on a queued record waits for its commit, so that a crash
 * cannot falsify it.
 */
import { REASONS } from '../../base/error-reasons.ts';
import type { ErrorCode } from '../../base/errors.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { type FindState, QUEUED, type RecordStore } from '../../storage/records/record-store.ts';
import type { Space } from '../../storage/space/space.ts';
import { Reply } from '../reply.ts';
import { DiskBacklog } from './disk-backlog.ts';
import type { LocalRecords } from './local-records.ts';
import type { ReplicaClient } from './replica-client.ts';
import type { ReplicaOptions } from './replica-options.ts';
import { RepliesAfterCommit } from './replies-after-commit.ts';
import type { Vote } from './votes.ts';

const REFUSALS = {
  failed: [
    'STORAGE_FAILED',
    'storage has failed on this replica; it serves no requests until storage is reopened',
  ],
  corrupt: ['STORAGE_FAILED', REASONS.corruptRecord.text()],
  collected: ['STORAGE_FAILED', 'the version is below the tombstone GC watermark of this replica'],
  nonVoting: [
    'SYNCING',
    'this replica is still catching up on the slot of this key, after a slot move or data loss',
  ],
  behind: ['SYNCING', 'this replica is still resyncing the slot of this key, after a long absence'],
  unconfirmed: ['SYNCING', 'this replica has just started, and is waiting to hear from its peers'],
  lacksPages: ['SYNCING', 'this replica is still copying the pages of this collection'],
  fenced: ['EPOCH_MISMATCH', 'the cluster configuration changed while this replica read its disk'],
  readsFull: ['BUSY', 'this replica has too many large reads waiting for its disk'],
  backlogFull: ['BUSY', 'the disk of this replica is too far behind'],
  promisesFull: ['BUSY', 'this replica has too many atomic operations in flight'],
} as const satisfies Record<string, readonly [ErrorCode, string]>;

export class Replier {
  /** Reused for every reply. */
  readonly reply = new Reply();
  readonly afterCommit: RepliesAfterCommit;
  readonly backlog: DiskBacklog;
  readonly #store: RecordStore;
  readonly #space: Space;
  readonly #records: LocalRecords;

  constructor({ committer, store, space, diskBacklog }: ReplicaOptions, records: LocalRecords) {
    this.afterCommit = new RepliesAfterCommit(committer);
    this.backlog = new DiskBacklog(committer, this.afterCommit, diskBacklog);
    this.#store = store;
    this.#space = space;
    this.#records = records;
  }

  /** Replies once the record just found is in the log. Newer records queued meanwhile do not delay the reply. */
  whenDurable(state: FindState, client: ReplicaClient, id: number, reply: Reply): void {
    if (state !== QUEUED) client.onReply(id, reply);
    // As after a failed commit. A refusal could deny a record that the replica has.
    else if (this.isBacklogged(client)) client.onReply(id, this.reply.plain('lost'));
    else this.afterCommit.add(this.#store.seq, client, id, reply);
  }

  /** Whether no further request of this client may wait for the disk. */
  isBacklogged(client: ReplicaClient): boolean {
    return this.backlog.isFull && !client.isBackground;
  }

  /** The record just found, or only its version if the requester has the same or a newer one, or asked for no more. */
  held(haveTime: number, haveNode: number, versionOnly: boolean): Reply {
    const records = this.#records;
    const order = records.compareToHeld(haveTime, haveNode);
    if (order === 0) return this.reply.plain('same');
    if (order > 0 || versionOnly) return this.reply.named('version', records.heldTime, records.heldNode);
    const { bytes, view, start, length } = this.#store;
    return this.reply.found(bytes, view, start, length);
  }

  /** STALE, with the version just found. */
  stale(): Reply {
    return this.reply.named('stale', this.#records.heldTime, this.#records.heldNode);
  }

  refuse(client: ReplicaClient, id: number, reason: keyof typeof REFUSALS): void {
    const [code, message] = REFUSALS[reason];
    client.onReply(id, this.reply.refused(code, message));
  }

  refuseVote(client: ReplicaClient, id: number, vote: Exclude<Vote, 'granted'>): void {
    this.refuse(
      client,
      id,
      vote === 'failed' || vote === 'unconfirmed' || vote === 'behind' ? vote : 'nonVoting',
    );
  }

  refuseGrowth(client: ReplicaClient, id: number): void {
    client.onReply(id, this.reply.refused('NO_SPACE', this.#space.message));
  }

  /** Also starts the recovery of the record. */
  refuseCorrupt(key: KeyRef, client: ReplicaClient, id: number): void {
    this.#records.onCorruptFound(key);
    this.refuse(client, id, 'corrupt');
  }
}
