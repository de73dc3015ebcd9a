/** A node's long runs. They take the worker one by one, in the order of their arrival, and SCRIPT KILL ends them. */
import { type KvError, stoppingError } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Worker } from '../../ports/worker.ts';
import type { MemoryBudget } from '../../scheduling/memory/budget.ts';
import type { ResultMemory } from '../../scheduling/result-memory.ts';
import type { Deadline } from '../deadline.ts';
import type { AttemptKind } from '../job-state.ts';
import { killedError } from './allowance.ts';
import { PAGE_CACHE_BYTES } from './blocking-pages.ts';
import { STATE_CACHE_BYTES } from './blocking-states.ts';

/** A transaction from its first long run until a run counts or it ends. */
export interface LongJob {
  /** Empty for a read, which cannot be killed. */
  readonly user: string;
  readonly isScript: boolean;
  readonly functionName?: string | undefined;
  readonly owner: {
    readonly deadline: Deadline;
    /** Absent for a read. */
    readonly attemptKind?: AttemptKind;
    readonly memory: ResultMemory | undefined;
  };
  /** Only the queue sets it. All further runs fail with it. */
  stoppedBy: KvError | undefined;
}

export type KillOutcome = 'killed' | 'denied' | 'none';

export interface Turn {
  readonly task: unknown;
  answer(question: unknown): unknown;
}

interface Entry {
  readonly job: LongJob;
  readonly turn: Turn;
  readonly resolve: (report: unknown) => void;
  readonly reject: (error: unknown) => void;
  onStart?: (() => void) | undefined;
  /** The last run that ended during its wait has exhausted its steps, or failed otherwise. */
  isBehindFailure?: boolean;
}

const PROGRESS_MS = 100;

export class LongQueue {
  readonly #worker: Worker;
  readonly #clock: Clock;
  readonly #memory: MemoryBudget;
  readonly #jobs = new Set<LongJob>();
  /** The first is on the worker. */
  readonly #entries: Entry[] = [];
  #isClosed = false;

  constructor(worker: Worker, clock: Clock, memory: MemoryBudget) {
    this.#worker = worker;
    this.#clock = clock;
    this.#memory = memory;
  }

  /** Call {@link forget} when the job needs no further run. @throws KvError, definite. */
  async run(job: LongJob, turn: Turn): Promise<unknown> {
    if (this.#isClosed) throw stoppingError();
    if (job.stoppedBy !== undefined) throw job.stoppedBy;
    const { deadline, memory } = job.owner;
    const interrupt = (error: KvError): void => this.#interrupt(job, error);
    this.#jobs.add(job);
    let entry!: Entry;
    const report = new Promise((resolve, reject) => {
      entry = { job, turn, resolve, reject };
    });
    if (this.#entries.push(entry) === 1) void this.#serve();
    // A read that has the worker watches its client itself. A transaction may hold locks, so it ends on the worker too.
    const isRead = job.owner.attemptKind === undefined;
    const endWait =
      isRead && this.#entries[0] === entry
        ? undefined
        : memory?.presence.continueWait(this.#clock, deadline.elapsedMs, interrupt);
    if (isRead) entry.onStart = endWait;
    const cancel = deadline.whenPassed(() => interrupt(deadline.error));
    try {
      return await report;
    } finally {
      endWait?.();
      cancel();
    }
  }

  /** A run has ended within its steps. Behind endless scripts there is no progress, so a flood of them times out. */
  onProgress(): void {
    for (const entry of this.#entries) {
      entry.isBehindFailure = false;
      entry.job.owner.deadline.onProgress();
    }
  }

  forget(job: LongJob): void {
    this.#jobs.delete(job);
  }

  /** Ends the script that has the worker, or else the oldest that needs it, if `mayKill` accepts its user. */
  killScript(onlyFunction: boolean, mayKill: (user: string) => boolean): KillOutcome {
    const job = this.#firstScript(onlyFunction);
    if (job === undefined) return 'none';
    if (!mayKill(job.user)) return 'denied';
    job.stoppedBy = killedError();
    this.#interrupt(job, job.stoppedBy);
    return 'killed';
  }

  /** The call that FUNCTION KILL would end. */
  get runningFunction(): { readonly name: string; readonly elapsedMs: number } | undefined {
    const job = this.#firstScript(true);
    return job && { name: job.functionName!, elapsedMs: job.owner.deadline.elapsedMs };
  }

  #firstScript(onlyFunction: boolean): LongJob | undefined {
    return [this.#entries[0]?.job, ...this.#jobs].find(
      (job) => job?.isScript && !job.stoppedBy && (!onlyFunction || job.functionName !== undefined),
    );
  }

  close(): void {
    this.#isClosed = true;
    for (const { reject } of this.#entries.splice(1)) reject(stoppingError());
    this.#worker.stop(stoppingError());
  }

  #interrupt(job: LongJob, error: KvError): void {
    const at = this.#entries.findIndex((entry) => entry.job === job);
    if (at === 0) this.#worker.stop(error);
    else if (at > 0) this.#entries.splice(at, 1)[0]!.reject(error);
  }

  async #serve(): Promise<void> {
    // The caches are full only for large data, so they take no more than a share of a small budget.
    const cacheBytes = Math.min(
      PAGE_CACHE_BYTES + STATE_CACHE_BYTES,
      Math.floor(this.#memory.ledger.limitBytes / 4),
    );
    const tick = (): void => {
      this.#onTick();
      timer = this.#clock.setTimer(PROGRESS_MS, tick);
    };
    let timer = this.#clock.setTimer(0, tick);
    this.#memory.addKept(cacheBytes);
    for (; this.#entries.length > 0; this.#entries.shift()) {
      const { turn, resolve, reject, onStart } = this.#entries[0]!;
      onStart?.();
      const onReport = (report: unknown): void => {
        // Its owner calls `onProgress` if that is wrong.
        for (const entry of this.#entries) entry.isBehindFailure = true;
        resolve(report);
      };
      await this.#worker.run(turn.task, turn.answer).then(onReport, reject);
    }
    this.#memory.addKept(-cacheBytes);
    this.#clock.clearTimer(timer);
  }

  /**
   * The steps of a run are bounded, so it counts as progress while it lasts, also for those that wait. After a run that has failed, only a
   * wait of, or behind, the large transaction does.
   */
  #onTick(): void {
    const running = this.#entries[0]!.job.owner;
    for (const { job, isBehindFailure } of this.#entries) {
      const isLarge = job.owner.attemptKind === 'large' || running.attemptKind === 'large';
      if (job.owner === running || !isBehindFailure || isLarge) job.owner.deadline.onProgress();
    }
  }
}
