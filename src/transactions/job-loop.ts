/** Takes a job from its arrival to its reply: chooses the cheapest way to run it, and takes the steps that `next-run.ts` decides. */

import { latin1Bytes } from '../base/bytes.ts';
import { assert, definite, KvError, requireKvError } from '../base/errors.ts';
import { allOf } from '../base/key-window.ts';
import { CLAIMED_KEYS_MAX } from '../base/limits.ts';
import { areFieldsDue, nextFieldMs } from '../ops/field-expiry.ts';
import type { FoundKey } from '../ops/key-view.ts';
import { isUnchanged } from '../ops/sequence.ts';
import { crashOnAssertion } from '../ports/fatal-assertion.ts';
import type { LargeAdmission } from './admission.ts';
import type { Job } from './job.ts';
import { mayExceed } from './job-state.ts';
import type { TransactionLimits } from './limits.ts';
import type { ListingQuery } from './listings/listing.ts';
import {
  type JobStep,
  type LastStep,
  LIST_AGAIN,
  mustLockSingleKey,
  nextRun,
  RUN,
  type StartOver,
} from './next-run.ts';
import { heldBytesOf } from './pages/sizes.ts';
import { ReadingScripts } from './reading-scripts.ts';
import { type NoSnapshot, OVERTAKES_WAITERS, publishes, type RunEnd, WATCH_CHANGED } from './run-end.ts';
import type { SettledUpdates } from './settled-updates.ts';
import { copyOf, readWatched, Snapshot, type SnapshotParts, type TimedStates } from './snapshot.ts';
import type { Writer } from './writer.ts';

export interface JobLoopParts extends SnapshotParts {
  readonly limits: TransactionLimits;
  readonly settled: SettledUpdates;
  readonly writer: Writer;
  readonly admission: LargeAdmission;
}

export class JobLoop {
  readonly #parts: JobLoopParts;
  readonly #readingScripts = new ReadingScripts();

  constructor(parts: JobLoopParts) {
    this.#parts = parts;
  }

  /** Runs a new job until it ends, or must become large. */
  async runSmall(job: Job<unknown>): Promise<LastStep> {
    const step = await this.#repeat(job);
    this.#readingScripts.note(job, step);
    return step;
  }

  /** Waits for the job's admission, and runs it until it ends. @throws KvError if it is not admitted. */
  runLarge(job: Job<unknown>): Promise<LastStep> {
    return this.#parts.admission.run(job, () => this.#repeat(job));
  }

  async #repeat(job: Job<unknown>): Promise<LastStep> {
    // Most jobs yield to blocked clients after a run has shown what it takes from them. Two kinds yield in advance: a reader,
    // whose run has no writes to inspect, and a large job, whose attempt is too costly to repeat.
    const yieldsFirst = job.isReadOnly || job.attemptKind === 'large';
    const served = yieldsFirst && job.yielding?.waitFor(job.keys.keys(), job.isReadOnly ? 'read' : 'write');
    if (served) await served;
    let step: JobStep = job.attemptKind === 'large' && job.listings !== undefined ? LIST_AGAIN : RUN;
    if (job.listings === undefined && job.declaredListings !== undefined)
      step = { kind: 'load listings', queries: job.declaredListings };
    for (;;) {
      try {
        if (step.kind === 'run') step = await this.#runOnce(job);
        else if (step.kind === 'start over') step = await this.#startOver(job, step);
        else if (step.kind === 'load listings') step = await this.#list(job, step.queries);
        else if (step.kind === 'list again') step = await this.#list(job);
        else break;
      } catch (error) {
        crashOnAssertion(this.#parts.clock, error);
        step = nextRun(job, 'at start', { kind: 'interrupted', error });
      }
    }
    job.endPatternClaim();
    return step;
  }

  async #startOver(job: Job<unknown>, { change, waitsForBudget }: StartOver): Promise<JobStep> {
    job.startOver(change);
    if (job.yielding !== undefined) await job.yielding.wait();
    if (waitsForBudget) await job.runner.waitForBudget();
    else job.deadline.check();
    return RUN;
  }

  /** The job holds no key meanwhile. @param wanted without it, the job's listings are loaded again. */
  async #list(job: Job<unknown>, wanted?: readonly ListingQuery[]): Promise<JobStep> {
    // It runs alone, because in a shared attempt it could use the keys of others, which would not correct its listings.
    job.startOver('run alone');
    const listings = job.listingSource();
    await definitely(wanted === undefined ? listings.reload() : listings.load(wanted));
    return nextRun(job, 'at start', { kind: 'listed', keyCount: listings.keyCount });
  }

  #runOnce(job: Job<unknown>): Promise<JobStep> {
    // A forwarded job always locks, because only an attempt makes the offer that its sender relies on.
    if (job.isForwarded) return this.#parts.writer.run(job);
    if (job.alwaysLocks && job.keys.size > 0) return this.#write(job);
    if (job.isReadOnly || job.keys.size === 0) return definitely(this.#read(job));
    // An atomic operation cannot validate listings.
    if (job.keys.size === 1 && job.listings === undefined) return this.#updateOneKey(job);
    return this.#readingScripts.suits(job) ? this.#readOrWrite(job) : this.#write(job);
  }

  /**
   * Tries a script that probably only reads on a snapshot. It falls back to an attempt if the script writes, or if the values
   * are too large for a snapshot, because a large attempt can drop values.
   */
  async #readOrWrite(job: Job<unknown>): Promise<JobStep> {
    try {
      const step = await this.#trialRun(job);
      if (step !== undefined) return step;
    } catch (error) {
      if (requireKvError(error).code !== 'TOO_LARGE' || job.memory?.mayRetry(error)) throw error;
    }
    this.#readingScripts.exclude(job);
    job.memory?.free();
    return await this.#write(job);
  }

  /** On full replicas a job locks only after a trial run, because the lock of an absent key leaves a tombstone. */
  async #write(job: Job<unknown>): Promise<JobStep> {
    // A large attempt makes the trial itself, with far less memory than a snapshot. Any attempt checks the writes before its commit.
    if (job.room === 'refused' && job.alwaysLocks) job.waiveRoom();
    if (job.room === 'refused') {
      const step = await this.#trialRun(job);
      if (step !== undefined) return step;
      job.waiveRoom();
    }
    return await this.#parts.writer.run(job);
  }

  /** Runs on a snapshot a job that may write. @returns undefined if it does, and so needs an attempt. */
  async #trialRun(job: Job<unknown>): Promise<JobStep | undefined> {
    const step = await definitely(this.#read(job, true));
    return step.kind === 'reply' && step.run.writes.size > 0 ? undefined : step;
  }

  /** The watches are checked after the reads, so they held at the snapshot's instant too. */
  async #read(job: Job<unknown>, isTrial = false): Promise<JobStep> {
    const { registers } = this.#parts;
    const names = [...job.keys.keys()];
    const snapshot = await this.#snapshotOf(job);
    if ('kind' in snapshot) return nextRun(job, 'at start', snapshot);
    const { states, wallMs } = snapshot;
    const startMs = this.#parts.clock.monotonicMs();
    const areUnchanged = await allOf([...job.watched], ([name, watch]) =>
      readWatched(registers, latin1Bytes(name), watch, { terms: job.terms, waitsForIntents: true }, (found) =>
        isUnchanged(found, watch),
      ),
    );
    this.#excuseWait(job, startMs);
    if (areUnchanged.includes(false)) return { kind: 'reply', run: WATCH_CHANGED };
    const byName = new Map(names.map((name, i) => [name, states[i]!]));
    job.listings?.expire(wallMs);
    const step = await this.#runOnSnapshot(job, byName, wallMs);
    if (step.kind !== 'reply') return step;
    if (job.room === 'refused') registers.requireRoom(byName, step.run.writes);
    assert(isTrial || step.run.writes.size === 0, 'only a trial run writes on a snapshot');
    // A run that writes is repeated in an attempt, which validates for itself.
    if (job.listings === undefined || step.run.writes.size > 0) return step;
    return (await job.listings.validate()) ? step : LIST_AGAIN;
  }

  async #runOnSnapshot(
    job: Job<unknown>,
    states: ReadonlyMap<string, FoundKey>,
    wallMs: number,
  ): Promise<JobStep> {
    const { runner } = job;
    try {
      let end = runner.runUnlocked(states, wallMs);
      for (;;) {
        const step = nextRun(job, 'on snapshot', end);
        if (step.kind === 'run') end = runner.runUnlocked(states, wallMs);
        else if (step.kind === 'load pages') end = await runner.loadPages();
        else if (step.kind === 'run on worker') end = await runner.runUnlockedOnWorker(states, wallMs);
        else return step;
      }
    } finally {
      runner.pages.release();
    }
  }

  /**
   * Reads the job's keys at one instant, after any transactions that hold them. It gives up only on changes that a claim cannot
   * stop.
   */
  async #snapshotOf(job: Job<unknown>): Promise<TimedStates | NoSnapshot> {
    const keys = [...job.keys.values()];
    const timed = (states: FoundKey[]): TimedStates => ({ states, wallMs: this.#parts.clock.wallMs() });
    if (keys.length === 0) return timed([]);
    // One key needs only a single read. A job that has claimed a pattern still uses `Snapshot`, which gives up that claim during
    // a long wait.
    if (keys.length === 1 && job.listings?.hasClaim !== true) {
      const copy = (found: FoundKey): TimedStates => {
        job.memory?.cover(heldBytesOf(found.value));
        const read = timed([copyOf(found)]);
        // More fields may have fallen due while the read committed the expiry of others. The run then gets a time just before
        // their deadline.
        return areFieldsDue(found, read.wallMs) ? { ...read, wallMs: nextFieldMs(found) - 1 } : read;
      };
      const options = {
        waitsForIntents: true,
        timeoutMs: job.timeoutMs,
        terms: job.memory?.readTerms,
      };
      const startMs = this.#parts.clock.monotonicMs();
      const states = await this.#parts.registers.read(keys[0]!, copy, options);
      this.#excuseWait(job, startMs);
      return states;
    }
    const mayLock = mayExceed(job, 'keysMax') && keys.length <= this.#parts.limits.large.keysMax;
    const keysMax = Math.min(CLAIMED_KEYS_MAX, mayLock ? job.limits.keysMax : Infinity);
    const snapshot = new Snapshot(this.#parts, keys, job.deadline, { memory: job.memory });
    // A claim covers only so many keys. With more, writers could starve the snapshot, so it may give up.
    const mayGiveUp = keys.length > keysMax;
    const states = await snapshot.atOneInstant(mayGiveUp);
    return states ?? { kind: mayGiveUp ? 'keys keep changing' : 'fields keep expiring' };
  }

  /** The job's deadline starts afresh after a long single-key step, which has waited for a holder under a deadline of its own. */
  #excuseWait(job: Job<unknown>, sinceMs: number): void {
    const hasWaitedLong = this.#parts.clock.monotonicMs() - sinceMs >= this.#parts.contention.waits.longMs;
    if (hasWaitedLong && !job.terms.counts('held key')) job.deadline.restart();
  }

  /** Runs the function within one atomic operation, which waits for any holder of the key. */
  async #updateOneKey(job: Job<unknown>): Promise<JobStep> {
    const { registers } = this.#parts;
    const { claims } = this.#parts.contention;
    const [name, key] = job.firstKey;
    const startMs = this.#parts.clock.monotonicMs();
    if (!claims.isEmpty && !job.hasClaim) {
      const ref = registers.keyRef(key);
      if (claims.holdsWrite(ref, key.length))
        await claims.released(ref, key.length, job.timeoutMs, job.terms);
      this.#excuseWait(job, startMs);
    }
    if (mustLockSingleKey(job) || this.#parts.writer.attracts(job)) return this.#write(job);
    const watch = job.watched.get(name);
    const updating = (job.settles ? this.#parts.settled : registers).update<RunEnd>(
      key,
      (found, nowMs) => {
        // A blocked command checks its client itself, and a failure would enter its receipt.
        const dropped = job.settles ? undefined : job.problemOfClient();
        if (dropped !== undefined) throw dropped;
        if (watch !== undefined && !isUnchanged(found, watch)) return { result: WATCH_CHANGED };
        const end = job.runner.runUnlocked(new Map([[name, found]]), nowMs);
        if (job.mustYield(end, () => found)) return { result: OVERTAKES_WAITERS };
        const counts = end.kind === 'finished' && !publishes(end);
        return { next: counts ? end.writes.get(name) : undefined, result: end };
      },
      {
        waitsForIntents: true,
        timeoutMs: job.timeoutMs,
        wantsFoundVersion: job.returnsVersions,
        terms: job.terms,
      },
    );
    try {
      let end = await updating;
      this.#excuseWait(job, startMs);
      for (;;) {
        const step = nextRun(job, 'after atomic operation', end);
        if (step.kind !== 'load pages') return step;
        end = await job.runner.loadPages();
      }
    } finally {
      job.runner.pages.release();
    }
  }
}

/** Makes a reader's error definite. It changes nothing, even if one of its steps may have rewritten a key or resolved an intent. */
export async function definitely<T>(reading: Promise<T>): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    throw error instanceof KvError && !error.definite ? definite(error.code, error.message, error) : error;
  }
}
