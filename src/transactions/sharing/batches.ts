/**
 * Groups the transactions that wait on this node. Those that arrive in one event-loop turn and meet no obstacle form one
 * batch. One that needs a key of a running batch follows it, and is grouped again when that batch ends.
 */

import { assert } from '../../base/errors.js';
import type { Clock } from '../../ports/clock.js';
import { DEFERRED } from '../run-end.js';
import { Batch } from './batch.js';
import { isPresent, type Participant } from './participant.js';

/** A transaction on two busy keys could follow their batches in alternation. After this many, it queues for a turn. */
const WAITS_MAX = 2;

export interface BatchesOptions {
  readonly clock: Clock;
  /** Never rejects. */
  readonly run: (batch: Batch) => Promise<void>;
  /** Whether a turn for these keys may take a while. */
  readonly mayWait: (hashes: readonly number[]) => boolean;
  /** Whether the transaction should now go to another node. */
  readonly isMisplaced: (participant: Participant) => boolean;
}

export class Batches {
  readonly #options: BatchesOptions;
  /** The latest batch of each key, by key in Latin-1. */
  readonly #byKey = new Map<string, Batch>();
  /** This turn's batch for transactions that meet no obstacle. */
  #common: Batch | undefined;

  constructor(options: BatchesOptions) {
    this.#options = options;
  }

  latestOn(name: string): Batch | undefined {
    return this.#byKey.get(name);
  }

  add(participant: Participant): void {
    assert(!participant.hasLeft, 'a participant that has its result enters no batch');
    const { job } = participant;
    if (job.attemptKind === 'large') return void this.#options.run(new Batch(participant));
    let running: Batch | undefined;
    let forming: Batch | undefined;
    for (const name of job.keys.keys()) {
      const batch = this.#byKey.get(name);
      if (batch === undefined) continue;
      job.sender?.onMet(batch.sources);
      if (batch.hasStarted) running = batch;
      else forming = batch;
    }
    if (running !== undefined && participant.waits < WAITS_MAX) return follow(running, participant);
    if (job.attemptKind !== 'shared') return void this.#open(participant);
    if (forming?.hasRoomFor(job) === false) return follow(forming, participant);
    if (forming !== undefined && forming !== this.#common) return this.#join(forming, participant);
    if (running !== undefined || this.#options.mayWait(participant.hashes)) this.#open(participant);
    else if (this.#common?.hasRoomFor(job)) this.#join(this.#common, participant);
    else this.#common = this.#open(participant);
  }

  #open(first: Participant): Batch {
    const batch = new Batch(first);
    this.#index(batch, first);
    this.#options.clock.defer(() => void this.#run(batch));
    return batch;
  }

  #join(batch: Batch, participant: Participant): void {
    assert(!batch.hasStarted, 'a batch gains no keys after it has asked for its turn');
    batch.add(participant);
    this.#index(batch, participant);
  }

  #index(batch: Batch, { job }: Participant): void {
    for (const name of job.keys.keys()) this.#byKey.set(name, batch);
  }

  async #run(batch: Batch): Promise<void> {
    assert(!batch.hasStarted, 'a batch makes one attempt');
    batch.hasStarted = true;
    if (this.#common === batch) this.#common = undefined;
    await this.#options.run(batch);
    assert(batch.participants().length === 0, 'every participant has its result when its batch ends');
    for (const name of batch.keys.keys()) if (this.#byKey.get(name) === batch) this.#byKey.delete(name);
    // The oldest goes first, so one that was deferred cannot starve.
    for (const follower of batch.followers.filter(isPresent).sort((a, b) => a.job.number - b.job.number)) {
      if (this.#options.isMisplaced(follower)) follower.leave(DEFERRED);
      else this.add(follower);
    }
  }
}

function follow(batch: Batch, participant: Participant): void {
  participant.waits++;
  batch.followers.push(participant);
}
