/**
 * Groups the transactions that wait on this node. Those that arrive in one event-loop turn and meet no obstacle form one
 * batch. One that needs a key of a running batch follows it, and is grouped again when that batch ends.
 *
 * That wait counts against a transaction's deadline, so none follows a batch that needs the worker. It leaves instead, and waits for that
 * batch as for any holder of its key (`contention/holder-waits.ts`).
 */

import { assert } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import { DEFERRED } from '../run-end.ts';
import { Batch } from './batch.ts';
import { isPresent, type Participant } from './participant.ts';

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
  /** The batches that have not ended. */
  readonly #all = new Set<Batch>();
  /** Those of them that need the worker, each with its end. */
  readonly #long = new Map<Batch, PromiseWithResolvers<void>>();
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
    if (this.#long.size > 0 && this.#deferBehindLong(participant)) return;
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
    this.#all.add(batch);
    first.onLongRun = () => this.#onLong(batch);
    if (first.job.runsOnWorker) this.#long.set(batch, Promise.withResolvers());
    this.#options.clock.defer(() => void this.#run(batch));
    return batch;
  }

  /** The batch has its turn, so whatever waits on its keys is behind it. */
  #onLong(batch: Batch): void {
    if (!this.#long.has(batch)) this.#long.set(batch, Promise.withResolvers());
    const waiting = [...this.#all].flatMap((each) => [
      ...(each.hasTurn ? [] : each.participants()),
      ...each.followers,
    ]);
    for (const participant of waiting.sort(byAge)) this.#deferBehindLong(participant, [batch]);
  }

  /** @returns whether it needs a key of one of these batches, and has left. */
  #deferBehindLong(participant: Participant, batches: Iterable<Batch> = this.#long.keys()): boolean {
    for (const batch of batches) {
      for (const name of participant.job.keys.keys()) {
        if (!batch.keys.has(name)) continue;
        participant.leave({ kind: 'deferred', until: this.#long.get(batch)!.promise });
        return true;
      }
    }
    return false;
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
    this.#all.delete(batch);
    this.#long.get(batch)?.resolve();
    this.#long.delete(batch);
    // The oldest goes first, so one that was deferred cannot starve.
    for (const follower of batch.followers.filter(isPresent).sort(byAge)) {
      if (this.#options.isMisplaced(follower)) follower.leave(DEFERRED);
      else this.add(follower);
    }
  }
}

function byAge(a: Participant, b: Participant): number {
  return a.job.number - b.job.number;
}

function follow(batch: Batch, participant: Participant): void {
  participant.waits++;
  batch.followers.push(participant);
}
