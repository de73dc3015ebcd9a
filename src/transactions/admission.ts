/**
 * Admits one large transaction at a time, in order of arrival (`src/docs/large-transactions.md`). One
 * that waits holds no lock and no reservation, and the admitted one never waits for the memory budget, so they cannot deadlock.
 */
import type { TransactionCounters } from '../base/counters.ts';
import { assert, definite } from '../base/errors.ts';
import type { Clock } from '../ports/clock.ts';
import type { Job } from './job.ts';
import { LimitError } from './limits.ts';

const NOT_ADMITTED = 'the transaction timed out behind other large transactions, and had no effect';

export class LargeAdmission {
  readonly #clock: Clock;
  readonly #counters: TransactionCounters;
  /** The admitted transaction, and those that wait. */
  #count = 0;
  #admitted: Job<unknown> | undefined;
  /** Resolves when all of them have left. */
  #allLeft: Promise<unknown> = Promise.resolve();

  constructor(clock: Clock, counters: TransactionCounters) {
    this.#clock = clock;
    this.#counters = counters;
  }

  /** Calls `run` once the job is large. The next one is admitted when this one's keys are released. @throws KvError */
  async run<T>(job: Job<unknown>, run: () => Promise<T>): Promise<T> {
    // An overdue attempt must end first. A new deadline would let its run go on beside the next one.
    if (job.deadline.remainingMs <= 0) await job.lastDecision;
    // Only the declared keys count, because wrong guesses or predictions may have added the others.
    if (job.declaredCount > job.largeLimits.keysMax) throw new LimitError('keysMax', job.largeLimits);
    const ahead = this.#count++ > 0 ? this.#allLeft : undefined;
    let leave!: () => void;
    const left = new Promise<void>((resolve) => {
      leave = resolve;
    });
    this.#allLeft = ahead?.then(() => left) ?? left;
    job.memory?.free();
    // This tells the client that the reply may take long.
    const endWait = job.memory?.presence.beginWait(() => {});
    try {
      if (ahead !== undefined) await this.#wait(job, ahead);
      assert(this.#admitted === undefined, 'a node runs one large transaction at a time');
      this.#admitted = job;
      this.#counters.large++;
      job.becomeLarge();
      await this.#awaitRelease(job);
      return await run();
    } finally {
      endWait?.();
      void Promise.allSettled(job.cleanUps).then(() => {
        if (this.#admitted === job) this.#admitted = undefined;
        this.#count--;
        leave();
      });
    }
  }

  /** Waits for the cleanup of its small attempt, whose intents would cost the large one a lock on each of those keys. */
  async #awaitRelease({ deadline, terms, smallCleanUp }: Job<unknown>): Promise<void> {
    if (smallCleanUp === undefined) return;
    await deadline.wait(smallCleanUp).catch(() => {});
    if (!terms.counts('long work')) deadline.restart();
  }

  #wait(job: Job<unknown>, ahead: Promise<unknown>): Promise<unknown> {
    // The job forgets its undeclared keys and finds them again later, because the transaction ahead often does the same work
    // first.
    job.forgetDiscoveries();
    const waiting = job.terms.counts('long work')
      ? job.deadline.wait(ahead).catch(() => Promise.reject(definite('QUORUM_TIMEOUT', NOT_ADMITTED)))
      : ahead;
    return job.memory?.presence.wait(this.#clock, job.deadline.elapsedMs, waiting) ?? waiting;
  }
}
