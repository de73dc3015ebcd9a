/** Runs one transaction's function: on the event loop within the work budget, or on the worker once it has proved long. */
import { definite, requireKvError } from '../../base/errors.js';
import { PagesMissing } from '../../collections/tree/page-source.js';
import type { FoundKey } from '../../ops/key-view.js';
import { PagesGone } from '../../replication/pages/page-scope.js';
import type { RoundTrips } from '../../replication/round-trips.js';
import { POSTPONED, Ticket, TOO_LONG, type WorkBudget } from '../../scheduling/work-budget.js';
import { RunPages } from '../pages/run-pages.js';
import { heldBytesOf } from '../pages/sizes.js';
import type { TransactionRequest } from '../request.js';
import { RunClock } from '../run-clock.js';
import { TransactionView, type ViewAccess } from '../view.js';
import { WaitedWrites } from '../yielding.js';
import { type LongRunParts, LongRuns } from './long-runs.js';
import { failedRun, type Run, type RunInput, type RunOwner } from './run.js';

/** How often a transaction starts over because the pages of a root that it had read were gone. */
const RESTARTS_MAX = 4;
/** Enough for one path in a large tree. */
const PREFETCH_LOADS_MAX = 4;

/** A void run is *poor* if it adds less than this share of the keys, as when each key names the next. */
const POOR_SHARE = 1 / 4;
/** After this many poor runs in a row, a long run peeks at the keys that it lacks. */
const PEEK_AFTER = 2;
/** After this many poor runs in a row, or this many loads, repeating the run costs more than the worker, which waits instead. */
const REPEATS_MAX = 32;

/** The time that even a short script takes. A trial run of many would hold the event loop in vain. */
const SCRIPT_STEPS = 4000;

export interface RunnerParts extends LongRunParts {
  readonly roundTrips: RoundTrips;
}

export class Runner<R> {
  readonly pages: RunPages;
  /** A run has needed more steps than the event loop allows, so all further ones go to the worker. */
  isLong: boolean;
  /** Its last run took the work of a whole event-loop turn. */
  isHeavy = false;
  /** Its last run was void for lack of pages. Call {@link loadPages}, and repeat it on the same states. */
  lacksPages = false;
  /** How often the pages of a root that it had read were gone. */
  restarts = 0;
  readonly #job: RunOwner;
  readonly #request: TransactionRequest<R>;
  readonly #access: ViewAccess;
  readonly #clock: RunClock;
  readonly #work: WorkBudget;
  readonly #parts: RunnerParts;
  #long: LongRuns<R> | undefined;
  #poorRuns = 0;
  #isPostponed = false;
  #ticket = new Ticket('transaction');

  constructor(job: RunOwner, request: TransactionRequest<R>, access: ViewAccess, parts: RunnerParts) {
    this.pages = new RunPages(parts.pages);
    const scripts = request.program === undefined ? 0 : (request.inputSize?.scripts ?? 0);
    this.isLong = request.isLong === true || scripts * SCRIPT_STEPS > parts.work.limits.loopSteps;
    this.#job = job;
    this.#request = request;
    this.#access = access;
    this.#clock = new RunClock(parts.roundTrips);
    this.#work = parts.work;
    this.#parts = parts;
  }

  /** Whether this node's worker can run it. */
  get hasProgram(): boolean {
    return this.#request.program !== undefined;
  }

  /** Never throws. @returns undefined if the run is void. Then call {@link beforeRerun}, and include any new keys. */
  run(states: ReadonlyMap<string, FoundKey>, wallMs: number): Run<R> | undefined {
    const keyCount = this.#job.keys.size;
    const run = this.runAt(this.#inputOf(states, wallMs));
    if (!this.lacksPages) this.pages.release();
    if (this.#job.keys.size > keyCount || this.lacksPages) this.#clock.keep();
    return typeof run === 'string' || run.isVoid === true ? undefined : run;
  }

  /** {@link run} for states that stay valid while it loads pages or waits for the worker. @throws KvError, definite. */
  async runOnSnapshot(states: ReadonlyMap<string, FoundKey>, wallMs: number): Promise<Run<R> | undefined> {
    try {
      let run: Run<R> | undefined;
      do run = this.run(states, wallMs);
      while (this.lacksPages && (await this.loadPages()));
      if (!this.isLong) return run;
      run = await this.runLong(this.#inputOf(states, wallMs));
      if (run?.isVoid !== true) return run;
      this.#clock.keep();
      return undefined;
    } finally {
      this.pages.release();
    }
  }

  /**
   * Runs the function on the worker. The states must not change meanwhile.
   * @returns undefined if pages are gone, so that the keys must be read again.
   * @throws KvError, definite.
   */
  async runLong(input: RunInput): Promise<Run<R> | undefined> {
    const { program } = this.#request;
    if (program === undefined) throw definite('TOO_LARGE', 'only its sender may run a long transaction');
    this.#long ??= new LongRuns(this.#job, program.forWorker(), this.#parts);
    const keyCount = this.#job.keys.size;
    try {
      const run = await this.#long.run(input, this.#poorRuns >= PEEK_AFTER);
      this.#onEnd(run.isVoid === true || this.#job.keys.size > keyCount, keyCount);
      return run;
    } catch (error) {
      if (this.#mayRestart(error)) return undefined;
      throw error;
    }
  }

  /** The transaction has ended. */
  end(): void {
    this.#long?.end();
  }

  /**
   * Never throws. After a pause or a postponement, call {@link beforeRerun}; a brief pause lasts until an event-loop turn has room.
   * After `long`, call {@link runLong}.
   */
  runAt(input: RunInput): Run<R> | 'lacks pages' | 'brief pause' | 'postponed' | 'long' {
    if (this.#mayLeave && Math.max(this.#poorRuns, this.pages.loads) >= REPEATS_MAX) this.isLong = true;
    if (this.isLong) return this.#leave();
    const keyCount = this.#job.keys.size;
    const { view, run } = this.#evaluate(this.#ticket, input);
    const wanted = view.wantedListings;
    if (wanted !== undefined) {
      this.lacksPages = this.#isPostponed = false;
      this.#ticket = new Ticket('transaction');
      return { ...failedRun(undefined), wanted };
    }
    // Each byte will cost about a step, so loading more would be in vain.
    if (run === TOO_LONG || (this.#mayLeave && this.pages.lackedBytes > this.#work.limits.loopSteps)) {
      this.isLong = true;
      this.#job.addKeys(view.missing);
      return this.#leave();
    }
    this.isHeavy = this.#ticket.steps > this.#work.limits.turnSteps;
    this.lacksPages = view.lacksPages;
    this.#isPostponed = run === undefined && !this.lacksPages;
    // Made-up results may have caused whatever else has happened to the run.
    if (this.lacksPages) return 'lacks pages';
    const { limitError } = view;
    if (limitError !== undefined) return failedRun(limitError);
    this.#job.addKeys(view.missing);
    if (run === undefined) return this.#ticket.state === 'short' ? 'brief pause' : 'postponed';
    this.#onEnd(view.isVoid, keyCount);
    if (!view.isVoid) return run;
    // A run that finds new keys has made progress, so the next one waits for its turn like a new request.
    this.#ticket = new Ticket('transaction');
    return { ...run, writes: view.writes, isVoid: true };
  }

  /** @throws KvError if the time is up. */
  async beforeRerun(): Promise<void> {
    if (!this.#isPostponed) return this.#job.deadline.check();
    const turn = new Promise<void>((resolve) => this.#work.wait(this.#ticket, resolve));
    const { deadline, memory } = this.#job;
    const leftMs = deadline.remainingMs;
    await deadline.wait(turn).catch(() => {
      this.#work.cancel(this.#ticket);
      throw definite('BUSY', 'this node is busy with other long requests; try again after a pause');
    });
    const dropped = memory?.presence.problemAfter(leftMs - deadline.remainingMs);
    if (dropped === undefined) return;
    this.#work.cancel(this.#ticket);
    throw dropped;
  }

  /** @returns false if the pages are gone, so that the keys must be read again. @throws KvError, definite. */
  async loadPages(): Promise<boolean> {
    this.lacksPages = false;
    try {
      this.#job.deadline.check();
      // In the same event-loop turn the next run would be postponed, and would lose these pages each time.
      if (this.isHeavy)
        await new Promise<void>((resolve) => this.#work.wait(new Ticket('transaction'), resolve));
      await this.#job.deadline.wait(this.pages.load());
      this.#job.deadline.onProgress();
      return true;
    } catch (error) {
      if (this.#mayRestart(error)) return false;
      throw error;
    }
  }

  /** Brings the pages that a run on similar states will need into the node's cache. That run reports any failure. */
  async prefetch({ states, ...rest }: RunInput): Promise<void> {
    // A run out of order must add no keys.
    const input = { ...rest, states: { size: states.size, get: (name: string) => states.get(name) } };
    try {
      for (let loads = 0; loads < PREFETCH_LOADS_MAX; loads++) {
        if (!this.#evaluate(new Ticket('transaction'), input).view.lacksPages) return;
        await this.#job.deadline.wait(this.pages.load());
      }
    } catch (error) {
      requireKvError(error);
    } finally {
      this.pages.release();
    }
  }

  /** A forwarded transaction leaves for its sender. */
  get #mayLeave(): boolean {
    return this.hasProgram || this.#request.sender !== undefined;
  }

  #leave(): 'long' {
    this.lacksPages = this.#isPostponed = false;
    this.pages.release();
    return 'long';
  }

  #onEnd(isVoid: boolean, keyCountBefore: number): void {
    const isPoor = isVoid && this.#job.keys.size - keyCountBefore < keyCountBefore * POOR_SHARE;
    this.#poorRuns = isPoor ? this.#poorRuns + 1 : 0;
  }

  #mayRestart(error: unknown): boolean {
    return error instanceof PagesGone && this.restarts++ < RESTARTS_MAX;
  }

  /** There is no run if it was postponed. */
  #evaluate(
    ticket: Ticket,
    { states, nowMs, stateBytes, valueBytes }: RunInput,
  ): { view: TransactionView; run: Run<R> | typeof TOO_LONG | undefined } {
    this.pages.onRun();
    const onKept = (bytes: number) => this.#job.memory?.cover(stateBytes + this.#job.listedBytes + bytes);
    const view = new TransactionView({
      states,
      nowMs,
      pages: this.pages,
      listings: this.#job,
      access: this.#access,
      isReadOnly: this.#job.isReadOnly,
      limits: this.#job.limits,
      onKept,
      enabledEvents: this.#parts.enabledEvents(),
      waited: this.#job.yielding && new WaitedWrites(this.#job.yielding.waiters),
    });
    let run: Run<R> | typeof TOO_LONG | undefined;
    try {
      const evaluate = () => this.#request.run(view);
      const result = this.#mayLeave
        ? this.#work.attemptIfShort(ticket, evaluate, 'early', valueBytes)
        : this.#work.attempt(ticket, evaluate);
      if (result === TOO_LONG) run = TOO_LONG;
      else if (result !== POSTPONED)
        run = {
          writes: view.writes,
          events: view.events,
          taken: view.waited?.taken,
          outcome: () => ({ isCommitted: true, result }),
        };
    } catch (error) {
      if (error instanceof PagesMissing) this.pages.onMissing(error);
      run = failedRun(error);
    }
    return { view, run };
  }

  #inputOf(states: ReadonlyMap<string, FoundKey>, wallMs: number): RunInput {
    let stateBytes = 0;
    let valueBytes = 0;
    // A write to one key runs on the proposer's record, which its whole batch shares.
    const paysForStates = states.size > 1 || this.#job.isReadOnly;
    for (const { value } of states.values()) {
      if (paysForStates) stateBytes += heldBytesOf(value);
      if (value instanceof Uint8Array) valueBytes = Math.max(valueBytes, value.length);
    }
    return { states, nowMs: this.#clock.next(wallMs), stateBytes, valueBytes };
  }
}
