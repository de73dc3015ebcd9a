/** One transaction across all its attempts: its keys, which can grow, and the runs of its function. */

import { latin1, latin1Bytes } from '../base/bytes.js';
import { definite, requireKvError } from '../base/errors.js';
import { PagesMissing } from '../collections/tree/page-source.js';
import type { FoundKey } from '../ops/key-view.js';
import { isUnchanged, type Watch } from '../ops/sequence.js';
import type { PageLoader } from '../replication/pages/page-loader.js';
import { PagesGone } from '../replication/pages/page-scope.js';
import type { RoundTrips } from '../replication/round-trips.js';
import type { ResultMemory } from '../scheduling/memory/result-memory.js';
import { POSTPONED, Ticket, type WorkBudget } from '../scheduling/work-budget.js';
import type { Deadline } from './deadline.js';
import { RunPages } from './pages/run-pages.js';
import { heldBytesOf } from './pages/sizes.js';
import type { Program, Sender, TransactionOutcome, TransactionRequest } from './request.js';
import { RunClock } from './run-clock.js';
import { TOO_MANY_KEYS, TransactionView, type ViewAccess, type ViewStates, type ViewWrites } from './view.js';

/** A run counts if it is not void, and the states that it saw held at one instant. */
export interface Run<R> {
  readonly writes: ViewWrites;
  /** It missed keys, which the job now includes. */
  readonly isVoid?: boolean;
  readonly hasTooManyKeys?: boolean;
  /** @throws what the function threw. */
  outcome(): TransactionOutcome<R>;
}

export const NOTHING_WRITTEN: ViewWrites = new Map();
export const WATCH_CHANGED: Run<never> = { writes: NOTHING_WRITTEN, outcome: () => ({ isCommitted: false }) };

const NOTHING_WATCHED: ReadonlyMap<string, Watch> = new Map();

/** How often a transaction starts over because the pages of a root that it had read were gone. */
const RESTARTS_MAX = 4;
/** A chain of wrong predictions finds one key per run, whereas void runs can double their keys. */
const MISPREDICTIONS_MAX = 3;
/** Enough for one path in a large tree. */
const PREFETCH_LOADS_MAX = 4;

export interface RunInput {
  readonly states: ViewStates;
  readonly nowMs: number;
  /** The part of the states for which this transaction pays. */
  readonly stateBytes: number;
}

export interface JobParts {
  readonly pages: PageLoader;
  readonly work: WorkBudget;
  readonly roundTrips: RoundTrips;
}

export interface JobCaller {
  readonly access: ViewAccess;
  /** Covers the values that the transaction reads and writes, and its result. */
  readonly memory?: ResultMemory | undefined;
}

export class Job<R> {
  /** Its place in the order of arrival on this node. */
  readonly number: number;
  /** By key in Latin-1. */
  readonly keys = new Map<string, Uint8Array>();
  readonly watched: ReadonlyMap<string, Watch>;
  readonly isReadOnly: boolean;
  readonly returnsVersions: boolean;
  readonly hasClaim: boolean;
  readonly settles: boolean;
  readonly deadline: Deadline;
  /** The caller's timeout for a transaction that is a single step; 0 for the default. */
  readonly timeoutMs: number;
  readonly memory: ResultMemory | undefined;
  readonly sender: Sender | undefined;
  readonly pages: RunPages;
  /** Undefined if the transaction must run on this node. */
  program: Program<R> | undefined;
  readonly #request: TransactionRequest<R>;
  readonly #access: ViewAccess;
  /**
   * - `assumed`: no lock has been refused for lack of space.
   * - `refused`: one has. A trial run on a snapshot shows whether the result needs room.
   * - `unneeded`: it needed none. Locks now pass on full replicas, and each run's result is checked instead.
   */
  room: 'assumed' | 'refused' | 'unneeded' = 'assumed';
  conflicts = 0;
  /** Its series whose predictions the locks did not confirm. */
  mispredictions = 0;
  /** It shares no attempt. */
  isAlone = false;
  /** Its last run took the work of a whole event-loop turn. */
  isHeavy = false;
  /** Its last run was void for lack of pages. Call {@link loadPages}, and repeat it on the same states. */
  lacksPages = false;
  readonly #declaredCount: number;
  #restarts = 0;
  #hasDroppedKeys = false;
  #isPostponed = false;
  readonly #clock: RunClock;
  readonly #work: WorkBudget;
  #ticket = new Ticket('transaction');

  constructor(
    number: number,
    request: TransactionRequest<R>,
    { access, memory }: JobCaller,
    deadline: Deadline,
    { work, roundTrips, pages }: JobParts,
  ) {
    this.number = number;
    this.sender = request.sender;
    this.program = request.sender === undefined ? request.program : undefined;
    this.#clock = new RunClock(roundTrips);
    this.memory = memory;
    this.pages = new RunPages(pages);
    this.#work = work;
    this.#request = request;
    this.#access = access;
    this.deadline = deadline;
    this.timeoutMs = request.timeoutMs ?? 0;
    this.watched = request.watched ?? NOTHING_WATCHED;
    this.isReadOnly = request.isReadOnly === true;
    this.returnsVersions = request.returnsVersions === true;
    this.hasClaim = request.hasClaim === true;
    this.settles = request.settles === true;
    for (const key of request.keys) this.keys.set(latin1(key), key);
    // A snapshot checks its watches afterwards, and needs no values of those keys.
    if (!this.isReadOnly) this.#add(this.watched.keys());
    this.#declaredCount = this.keys.size;
  }

  get hasUndeclaredKeys(): boolean {
    return this.keys.size > this.#declaredCount;
  }

  /** Not after a restart, because it would predict the same root, whose pages are gone. */
  get mayPredict(): boolean {
    return this.mispredictions < MISPREDICTIONS_MAX && this.#restarts === 0 && !this.#hasDroppedKeys;
  }

  /**
   * Call it at a limit, to which the needless keys of a wrong prediction may have led.
   * @returns whether the job starts again with its declared keys, and without predictions.
   */
  dropPredictedKeys(): boolean {
    if (this.mispredictions === 0 || !this.hasUndeclaredKeys || this.#hasDroppedKeys) return false;
    for (const name of [...this.keys.keys()].slice(this.#declaredCount)) this.keys.delete(name);
    this.#hasDroppedKeys = true;
    return true;
  }

  /** Whether one of these states differs from its watch. */
  hasWatchChanged(states: ViewStates): boolean {
    for (const [name, watch] of this.watched) {
      const state = states.get(name);
      if (state !== undefined && !isUnchanged(state, watch)) return true;
    }
    return false;
  }

  /** Never throws. @returns undefined if the run is void. Then call {@link beforeRerun}, and include any new {@link keys}. */
  run(states: ReadonlyMap<string, FoundKey>, wallMs: number): Run<R> | undefined {
    let stateBytes = 0;
    // A write to one key runs on the proposer's record, which its whole batch shares.
    if (states.size > 1 || this.isReadOnly)
      for (const { value } of states.values()) stateBytes += heldBytesOf(value);
    const keyCount = this.keys.size;
    const run = this.runAt({ states, nowMs: this.#clock.next(wallMs), stateBytes });
    if (!this.lacksPages) this.pages.release();
    if (this.keys.size > keyCount || this.lacksPages) this.#clock.keep();
    return typeof run === 'string' || run.isVoid === true ? undefined : run;
  }

  /** Never throws. After a pause or a postponement, call {@link beforeRerun}; a brief pause lasts until an event-loop turn has room. */
  runAt(input: RunInput): Run<R> | 'lacks pages' | 'brief pause' | 'postponed' {
    const { view, run } = this.#evaluate(this.#ticket, input);
    this.isHeavy = this.#ticket.steps > this.#work.limits.turnSteps;
    this.lacksPages = view.lacksPages;
    this.#isPostponed = run === undefined && !this.lacksPages;
    // Made-up results may have caused whatever else has happened to the run.
    if (this.lacksPages) return 'lacks pages';
    const { limitError } = view;
    if (limitError !== undefined)
      return { ...failedRun(limitError), hasTooManyKeys: limitError.message === TOO_MANY_KEYS };
    this.#add(view.missing);
    if (run === undefined) return this.#ticket.state === 'short' ? 'brief pause' : 'postponed';
    if (!view.isVoid) return run;
    // A run that finds new keys has made progress, so the next one waits for its turn like a new request.
    this.#ticket = new Ticket('transaction');
    return { ...run, writes: view.writes, isVoid: true };
  }

  /** @throws KvError if the time is up. */
  async beforeRerun(): Promise<void> {
    if (!this.#isPostponed) return this.deadline.check();
    const turn = new Promise<void>((resolve) => this.#work.wait(this.#ticket, resolve));
    await this.deadline.wait(turn).catch(() => {
      this.#work.cancel(this.#ticket);
      throw definite('BUSY', 'this node is busy with other long requests; try again after a pause');
    });
  }

  /** @returns false if the pages are gone, so that the keys must be read again. @throws KvError, definite. */
  async loadPages(): Promise<boolean> {
    this.lacksPages = false;
    try {
      this.deadline.check();
      // In the same event-loop turn the next run would be postponed, and would lose these pages each time.
      if (this.isHeavy)
        await new Promise<void>((resolve) => this.#work.wait(new Ticket('transaction'), resolve));
      await this.deadline.wait(this.pages.load());
      return true;
    } catch (error) {
      if (error instanceof PagesGone && this.#restarts++ < RESTARTS_MAX) return false;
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
        await this.deadline.wait(this.pages.load());
      }
    } catch (error) {
      requireKvError(error);
    } finally {
      this.pages.release();
    }
  }

  /** There is no run if it was postponed. */
  #evaluate(ticket: Ticket, { states, nowMs, stateBytes }: RunInput) {
    this.pages.onRun();
    const onKept = (bytes: number) => this.memory?.cover(stateBytes + bytes);
    const view = new TransactionView({
      states,
      nowMs,
      pages: this.pages,
      access: this.#access,
      isReadOnly: this.isReadOnly,
      onKept,
    });
    let run: Run<R> | undefined;
    try {
      const result = this.#work.attempt(ticket, () => this.#request.run(view));
      if (result !== POSTPONED) run = { writes: view.writes, outcome: () => ({ isCommitted: true, result }) };
    } catch (error) {
      if (error instanceof PagesMissing) this.pages.onMissing(error);
      run = failedRun(error);
    }
    return { view, run };
  }

  #add(names: Iterable<string>): void {
    for (const name of names) if (!this.keys.has(name)) this.keys.set(name, latin1Bytes(name));
  }
}

export function failedRun(error: unknown): Run<never> {
  return {
    writes: NOTHING_WRITTEN,
    outcome() {
      throw error;
    },
  };
}
