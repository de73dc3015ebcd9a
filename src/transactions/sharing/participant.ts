/** One transaction's part in one attempt, from its wait for a batch to its result. */

import type { Precedence } from '../contention/precedence.ts';
import type { Job } from '../job.ts';
import type { Run, Setback, Unknown } from '../run-end.ts';

export type AttemptResult<R> = { readonly kind: 'done'; readonly run: Run<R> } | Setback | Unknown;

export class Participant {
  readonly job: Job<unknown>;
  /** The hashes of the keys that it had on arrival. */
  readonly hashes: readonly number[];
  /** Set if it must claim its keys before the attempt. */
  readonly claimant: Precedence | undefined;
  readonly result: Promise<AttemptResult<unknown>>;
  hasLeft = false;
  /** The batches that it has waited for. */
  waits = 0;
  /** The locked values for which its reservation pays. */
  lockedBytes = 0;
  /** Called before it runs on the worker, which it does only if it is alone in its attempt. */
  onLongRun: (() => void) | undefined;
  readonly #stopTimer: () => void;
  #resolve!: (result: AttemptResult<unknown>) => void;
  #isBound = false;
  #isOverdue = false;

  constructor(job: Job<unknown>, hashes: readonly number[], claimant: Precedence | undefined) {
    this.claimant = claimant;
    this.job = job;
    this.hashes = hashes;
    this.result = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#stopTimer = job.deadline.whenPassed(() => {
      this.#isOverdue = true;
      this.#leaveIfOverdue();
    });
  }

  /** Its run is about to commit, so it stays beyond its deadline. */
  bind(): void {
    this.#isBound = true;
  }

  unbind(): void {
    this.#isBound = false;
    this.#leaveIfOverdue();
  }

  /** Only the first call counts. */
  leave(result: AttemptResult<unknown>): void {
    if (this.hasLeft) return;
    this.hasLeft = true;
    this.#stopTimer();
    this.#resolve(result);
  }

  #leaveIfOverdue(): void {
    if (this.#isOverdue && !this.#isBound) this.leave({ kind: 'failed', error: this.job.deadline.error });
  }
}

export function isPresent({ hasLeft }: Participant): boolean {
  return !hasLeft;
}
