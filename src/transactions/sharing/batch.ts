/** The transactions that share one attempt, and those that wait for its end. */

import { assert } from '../../base/errors.ts';
import type { Deadline } from '../deadline.ts';
import type { Job } from '../job.ts';
import type { AttemptKind } from '../job-state.ts';
import { isPresent, type Participant } from './participant.ts';

export const PARTICIPANTS_MAX = 256;
/** The keys with which a shared attempt may start. */
const KEYS_MAX = 1024;

export class Batch {
  /** The keys of its turn, by key in Latin-1. A large transaction claims its keys instead. */
  readonly keys = new Map<string, Uint8Array>();
  /** The members that have forwarded a participant; undefined stands for this node. */
  readonly sources = new Set<string | undefined>();
  /** Fixed at the start, because the first job may leave and become large while the others stay. */
  readonly attemptKind: AttemptKind;
  followers: Participant[] = [];
  hasStarted = false;
  hasTurn = false;
  /** Called for each job that joins once the attempt is running. */
  onJoined: ((job: Job<unknown>) => void) | undefined;
  /** The latest of its participants' deadlines. */
  deadline: Deadline;
  readonly #participants: Participant[] = [];

  constructor(first: Participant) {
    this.attemptKind = first.job.attemptKind;
    this.deadline = first.job.deadline;
    this.add(first);
  }

  /** Those that have not left, in the order in which they run. */
  participants(): Participant[] {
    return this.#participants.filter(isPresent);
  }

  get first(): Participant {
    return this.#participants[0]!;
  }

  get isShared(): boolean {
    return this.#participants.length > 1;
  }

  /** Whether some participant could not have run as an atomic operation. */
  get needsLocks(): boolean {
    return this.#participants.some(({ job }) => job.keys.size > 1 || job.isForwarded || job.alwaysLocks);
  }

  hasRoomFor(job: Job<unknown>): boolean {
    if (job.attemptKind !== 'shared' || this.attemptKind !== 'shared') return false;
    return this.#participants.length < PARTICIPANTS_MAX && this.keys.size + job.keys.size <= KEYS_MAX;
  }

  add(participant: Participant): void {
    const { keys, deadline, sender } = participant.job;
    assert(
      this.#participants.length === 0 || this.hasRoomFor(participant.job),
      'a batch takes only jobs that fit and may share',
    );
    this.#participants.push(participant);
    this.onJoined?.(participant.job);
    this.sources.add(sender?.name);
    if (deadline.atMs > this.deadline.atMs) this.deadline = deadline;
    if (participant.job.attemptKind !== 'large') for (const [name, key] of keys) this.keys.set(name, key);
  }

  /** The participants whose clients have left give up, once their grace is over. Call it only before the commit. */
  dropAbandoned(): void {
    for (const participant of this.#participants) {
      const error = participant.hasLeft ? undefined : participant.job.problemOfClient();
      if (error !== undefined) participant.leave({ kind: 'failed', error });
    }
  }

  /** Adds the followers that need no further lock. */
  admit(isLocked: (job: Job<unknown>) => boolean): void {
    const { followers } = this;
    this.followers = [];
    for (const follower of followers.filter(isPresent)) {
      if (this.hasRoomFor(follower.job) && isLocked(follower.job)) this.add(follower);
      else this.followers.push(follower);
    }
  }
}
