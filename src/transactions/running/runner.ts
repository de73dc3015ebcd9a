/**
 * Runs one transaction's function, on the event loop within the work budget or on the worker, and reports why the run has ended.
 * It never repeats a run.
 */
import { assert, definite, requireKvError } from '../../base/errors.ts';
import { PagesMissing } from '../../collections/tree/page-source.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import { PagesGone } from '../../replication/pages/page-scope.ts';
import type { RoundTrips } from '../../replication/round-trips.ts';
import { POSTPONED, Ticket, TOO_LONG, type WorkBudget } from '../../scheduling/work-budget.ts';
import { hasRepeatedTooOften } from '../next-run.ts';
import { RunPages } from '../pages/run-pages.ts';
import { heldBytesOf } from '../pages/sizes.ts';
import type { TransactionRequest } from '../request.ts';
import { RunClock } from '../run-clock.ts';
import {
  failedRun,
  LACKS_PAGES,
  lacksListings,
  NEEDS_WORKER,
  type PagesLost,
  READY,
  type Run,
  type RunEnd,
  withPublication,
} from '../run-end.ts';
import { MISSING_MIN, manyMissing, TransactionView, type ViewAccess, type ViewStates } from '../view.ts';
import { WaitedWrites } from '../yielding.ts';
import { type LongRunParts, LongRuns } from './long-runs.ts';
import type { RunInput, RunOwner } from './run.ts';

/** Enough for one path in a large tree. */
const PREFETCH_LOADS_MAX = 4;

/** A void run is *poor* if it adds less than this share of the keys, as when each key names the next. */
const POOR_SHARE = 1 / 4;
/** After this many poor runs in a row, a long run peeks at the keys that it lacks. */
const PEEK_AFTER = 2;

/** While a reader's values are this small, a needless key probably costs it only two reads. */
const LIGHT_STATE_BYTES = 128 * 1024;

export interface RunnerParts extends LongRunParts {
  readonly roundTrips: RoundTrips;
}

export class Runner<R> {
  readonly pages: RunPages;
  readonly #job: RunOwner;
  readonly #request: TransactionRequest<R>;
  readonly #access: ViewAccess;
  readonly #clock: RunClock;
  readonly #work: WorkBudget;
  readonly #parts: RunnerParts;
  #long: LongRuns<R> | undefined;
  #poorRuns = 0;
  #wasPostponed = false;
  #tookWholeTurn = false;
  #ticket = new Ticket('transaction');

  constructor(job: RunOwner, request: TransactionRequest<R>, access: ViewAccess, parts: RunnerParts) {
    this.pages = new RunPages(parts.pages);
    this.#job = job;
    this.#request = request;
    this.#access = access;
    this.#clock = new RunClock(parts.roundTrips);
    this.#work = parts.work;
    this.#parts = parts;
  }

  /** Whether the work budget has postponed the last run. */
  get wasPostponed(): boolean {
    return this.#wasPostponed;
  }

  /** Whether the last run took the work of a whole event-loop turn. */
  get tookWholeTurn(): boolean {
    return this.#tookWholeTurn;
  }

  /** Runs the function on the event loop, and adds the keys that it lacked to the job. Never throws. */
  runAt(input: RunInput): RunEnd {
    const job = this.#job;
    if (job.mayLeaveEventLoop && hasRepeatedTooOften(this.pages.loads, this.#poorRuns)) job.moveToWorker();
    this.#wasPostponed = false;
    const end = job.runsOnWorker ? NEEDS_WORKER : this.#runOnEventLoop(input);
    if (end.kind === 'needs worker') this.pages.release();
    // The next run queues like a new request, because this one has made progress.
    if (end.kind === 'lacks keys' || end.kind === 'lacks listings') this.#ticket = new Ticket('transaction');
    return end;
  }

  /** {@link runAt} outside an attempt. */
  runUnlocked(states: ReadonlyMap<string, FoundKey>, wallMs: number): RunEnd {
    const keyCount = this.#job.keys.size;
    const end = this.runAt(this.#inputOf(states, wallMs));
    if (end.kind !== 'lacks pages') this.pages.release();
    if (this.#job.keys.size > keyCount || end.kind === 'lacks pages') this.#clock.keep();
    return end;
  }

  /** The states must not change meanwhile. @throws KvError, definite. */
  async runOnWorker(input: RunInput): Promise<RunEnd> {
    const { program } = this.#request;
    assert(
      program !== undefined && this.#job.runsOnWorker,
      'the worker runs only programs that have moved there',
    );
    this.#long ??= new LongRuns(this.#job, program.forWorker(), this.#parts);
    const keyCount = this.#job.keys.size;
    try {
      const end = await this.#long.run(input, this.#poorRuns >= PEEK_AFTER);
      this.#onEnd(end.kind === 'lacks keys' || this.#job.keys.size > keyCount, keyCount);
      return end.kind === 'finished' ? withPublication(end, this.#request.publisher) : end;
    } catch (error) {
      return this.#requirePagesLost(error);
    }
  }

  /** {@link runOnWorker} outside an attempt. */
  async runUnlockedOnWorker(states: ReadonlyMap<string, FoundKey>, wallMs: number): Promise<RunEnd> {
    const end = await this.runOnWorker(this.#inputOf(states, wallMs));
    if (end.kind === 'lacks keys') this.#clock.keep();
    return end;
  }

  /** The transaction has ended. */
  end(): void {
    this.#long?.end();
  }

  /** @throws KvError if the time is up, or the client has left. */
  async waitForBudget(): Promise<typeof READY> {
    assert(this.#wasPostponed, 'only a postponed run waits for the work budget');
    const turn = new Promise<void>((resolve) => this.#work.wait(this.#ticket, resolve));
    const { deadline, memory } = this.#job;
    const leftMs = deadline.remainingMs;
    await deadline.wait(turn).catch(() => {
      this.#work.cancel(this.#ticket);
      throw definite('BUSY', 'this node is busy with other long requests; try again after a pause');
    });
    const dropped = memory?.presence.problemAfter(leftMs - deadline.remainingMs);
    if (dropped === undefined) return READY;
    this.#work.cancel(this.#ticket);
    throw dropped;
  }

  /** Loads the pages that the last run lacked. @throws KvError, definite. */
  async loadPages(): Promise<typeof READY | PagesLost> {
    try {
      this.#job.deadline.check();
      // Such a job waits for a new event-loop turn. In this one its next run would be postponed, and would lose these pages each time.
      if (this.#tookWholeTurn)
        await new Promise<void>((resolve) => this.#work.wait(new Ticket('transaction'), resolve));
      await this.#job.deadline.wait(this.pages.load(this.#job.memory));
      this.#job.deadline.onProgress();
      return READY;
    } catch (error) {
      return this.#requirePagesLost(error);
    }
  }

  /** Brings the pages that a run on similar states will need into the node's cache. That run reports any failure. */
  async prefetch({ states, ...rest }: RunInput): Promise<void> {
    // A run out of order must add no keys.
    const input = { ...rest, states: { size: states.size, get: (name: string) => states.get(name) } };
    try {
      for (let loads = 0; loads < PREFETCH_LOADS_MAX; loads++) {
        if (!this.#evaluate(new Ticket('transaction'), input).view.lacksPages) return;
        await this.#job.deadline.wait(this.pages.load(this.#job.memory));
      }
    } catch (error) {
      requireKvError(error);
    } finally {
      this.pages.release();
    }
  }

  #runOnEventLoop(input: RunInput): RunEnd {
    const job = this.#job;
    const { loopSteps, turnSteps } = this.#work.limits;
    const keyCount = job.keys.size;
    const { view, run } = this.#evaluate(this.#ticket, input);
    const { wantedListings, limitError } = view;
    if (wantedListings !== undefined) return lacksListings(wantedListings);
    // Lacked bytes count as steps, because each will cost about one.
    if (run === TOO_LONG || (job.mayLeaveEventLoop && this.pages.lackedBytes > loopSteps)) {
      job.moveToWorker();
      job.addKeys(view.missing);
      return NEEDS_WORKER;
    }
    this.#tookWholeTurn = this.#ticket.steps > turnSteps;
    // A missing page outranks the reasons below, because made-up results may have caused them.
    if (view.lacksPages) return LACKS_PAGES;
    this.#wasPostponed = run === POSTPONED;
    if (limitError !== undefined) return failedRun(limitError);
    job.addKeys(view.missing);
    if (run === POSTPONED) return { kind: 'postponed', isBrief: this.#ticket.state === 'short' };
    this.#onEnd(view.isVoid, keyCount);
    if (view.isVoid) return { kind: 'lacks keys', writes: view.writes };
    return run.kind === 'finished' ? withPublication(run, this.#request.publisher) : run;
  }

  #onEnd(isVoid: boolean, keyCountBefore: number): void {
    const isPoor = isVoid && this.#job.keys.size - keyCountBefore < keyCountBefore * POOR_SHARE;
    this.#poorRuns = isPoor ? this.#poorRuns + 1 : 0;
  }

  #requirePagesLost(error: unknown): PagesLost {
    if (!(error instanceof PagesGone)) throw error;
    this.#job.onPagesLost();
    return { kind: 'pages lost', error };
  }

  #evaluate(
    ticket: Ticket,
    { states, nowMs, stateBytes, valueBytes }: RunInput,
  ): { view: TransactionView; run: Run<R> | typeof TOO_LONG | typeof POSTPONED } {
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
    let run: Run<R> | typeof TOO_LONG | typeof POSTPONED;
    try {
      const evaluate = () => this.#request.run(view);
      const result = this.#job.mayLeaveEventLoop
        ? this.#work.attemptIfShort(ticket, evaluate, 'early', valueBytes)
        : this.#work.attempt(ticket, evaluate);
      if (result === TOO_LONG) run = TOO_LONG;
      else if (result === POSTPONED) run = POSTPONED;
      else
        run = {
          kind: 'finished',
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
    return {
      states: this.#widened(states, stateBytes),
      nowMs: this.#clock.next(wallMs),
      stateBytes,
      valueBytes,
    };
  }

  /** A reader takes a new snapshot of all its keys after each void run, so one that has already found many may add more at once. */
  #widened(states: ViewStates, stateBytes: number): ViewStates {
    const { isReadOnly, declaredCount, limits } = this.#job;
    const { size } = states;
    if (!isReadOnly || size - declaredCount < MISSING_MIN || stateBytes > LIGHT_STATE_BYTES) return states;
    return { size, get: (name) => states.get(name), missingMin: manyMissing(size, limits) };
  }
}
