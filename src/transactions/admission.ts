/**
 * Decides which transactions are large, and admits one at a time, in order of arrival (`src/docs/large-transactions.md`). One
 * that waits holds no lock and no reservation, and the admitted one never waits for the memory budget, so they cannot deadlock.
 */
import type { TransactionCounters } from '../base/counters.js';
import { definite, KvError } from '../base/errors.js';
import { PARALLEL } from '../base/key-window.js';
import { LARGE_TRANSACTIONS_LEVEL } from '../membership/config/feature-level.js';
import type { Job } from './job.js';
import { LimitError, type SizeLimits, type TransactionLimits } from './limits.js';
import type { TransactionRequest } from './request.js';

export interface AdmissionParts {
  readonly limits: TransactionLimits;
  readonly counters: TransactionCounters;
  readonly featureLevel: () => number;
}

/** A script of a job queue takes about as long as the steps for this many keys. */
const KEYS_PER_SCRIPT = 4;
const NEEDS_LEVEL = `upgrade the cluster to feature level ${LARGE_TRANSACTIONS_LEVEL}`;
const NOT_ADMITTED = 'the transaction timed out behind other large transactions, and had no effect';

export class Admission {
  readonly #parts: AdmissionParts;
  /** The admitted transaction, and those that wait. */
  #count = 0;
  /** Resolves when all of them have left. */
  #allLeft: Promise<unknown> = Promise.resolve();

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
  }

  /** The limits that a request would have as a large transaction. Undefined if it must stay small. */
  ceilingOf({ sender, staysSmall }: TransactionRequest<unknown>): SizeLimits | undefined {
    return sender === undefined && staysSmall !== true && this.#isEnabled
      ? this.#parts.limits.large
      : undefined;
  }

  /** Whether the size of its request shows that a small attempt would be in vain. */
  isLargeFromStart(job: Job<unknown>): boolean {
    if (job.isReadOnly || job.keys.size <= 1) return false;
    const { bytes, scripts = 0 } = job.inputSize;
    if (scripts * KEYS_PER_SCRIPT > job.limits.keysMax && job.mayExceed('keysMax')) return true;
    return bytes > job.limits.writtenBytesMax && job.mayExceed('writtenBytesMax');
  }

  /** Passes on the error of a small transaction, unless a large one may succeed. */
  requirePromotion(job: Job<unknown>, error: unknown): void {
    if (error instanceof LimitError) {
      if (job.mayExceed(error.limit)) return;
      const isLevelTooLow =
        !this.#isEnabled && this.#parts.limits.large[error.limit] > job.limits[error.limit];
      throw isLevelTooLow ? new LimitError(error.limit, job.limits, NEEDS_LEVEL) : error;
    }
    const isOverdue = error instanceof KvError && error.definite && error.code === 'QUORUM_TIMEOUT';
    // Among many steps, one may time out on a busy node. Only a large attempt survives that.
    const isCutShort = job.deadline.remainingMs <= 0 || job.isLong || job.keys.size > PARALLEL;
    if (!(isOverdue && isCutShort && job.mayBecomeLarge && job.isPatient && job.deadline.wasAdvancing))
      throw error;
  }

  /** Calls `run` once the job is large. The next one is admitted when this one's keys are released. @throws KvError */
  async run<T>(job: Job<unknown>, run: () => Promise<T>): Promise<T> {
    const { limits, counters } = this.#parts;
    // A new deadline would let the overdue run go on beside the next one.
    if (job.deadline.remainingMs <= 0) await job.lastDecision;
    // Wrong guesses or predictions may have added the other keys.
    if (job.declaredCount > limits.large.keysMax) throw new LimitError('keysMax', limits.large);
    const ahead = this.#count++ > 0 ? this.#allLeft : undefined;
    let leave!: () => void;
    const left = new Promise<void>((resolve) => {
      leave = resolve;
    });
    this.#allLeft = ahead?.then(() => left) ?? left;
    job.memory?.free();
    // Its client learns that the reply may take long. Only the wait for admission ends when the client leaves.
    const endWait = job.memory?.presence.beginWait(() => {});
    try {
      if (ahead !== undefined) await this.#wait(job, ahead);
      counters.large++;
      job.becomeLarge(limits);
      await this.#awaitRelease(job);
      return await run();
    } finally {
      endWait?.();
      void Promise.allSettled(job.cleanUps).then(() => {
        this.#count--;
        leave();
      });
    }
  }

  get #isEnabled(): boolean {
    return this.#parts.featureLevel() >= LARGE_TRANSACTIONS_LEVEL;
  }

  /** The intents of its small attempt would cost the large one a lock on each of those keys. */
  async #awaitRelease({ deadline, isPatient, smallCleanUp }: Job<unknown>): Promise<void> {
    if (smallCleanUp === undefined) return;
    await deadline.wait(smallCleanUp).catch(() => {});
    if (isPatient) deadline.restart();
  }

  #wait(job: Job<unknown>, ahead: Promise<unknown>): Promise<unknown> {
    // The transaction ahead often does the same work, and leaves none of it.
    job.dropUndeclaredKeys();
    job.listings?.clear();
    const waiting = job.isPatient
      ? ahead
      : job.deadline.wait(ahead).catch(() => Promise.reject(definite('QUORUM_TIMEOUT', NOT_ADMITTED)));
    return job.memory?.presence.wait(waiting) ?? waiting;
  }
}
