/** One transaction across all its attempts: its keys, which can grow, and the runs of its function. */

import { latin1, latin1Bytes } from '../base/bytes.js';
import { definite } from '../base/errors.js';
import type { FoundKey } from '../ops/key-view.js';
import { isUnchanged, type Watch } from '../ops/sequence.js';
import type { RoundTrips } from '../replication/round-trips.js';
import type { ResultMemory } from '../scheduling/memory/result-memory.js';
import { POSTPONED, Ticket, type WorkBudget } from '../scheduling/work-budget.js';
import type { Deadline } from './deadline.js';
import type { Program } from './program.js';
import type { Sender, TransactionOutcome, TransactionRequest } from './request.js';
import { RunClock } from './run-clock.js';
import { TransactionView, type ViewAccess, type ViewStates, type ViewWrites } from './view.js';

/** A run counts if it is not void, and the states that it saw held at one instant. */
export interface Run<R> {
  readonly writes: ViewWrites;
  /** It missed keys, which the job now includes. */
  readonly isVoid?: boolean;
  /** @throws what the function threw. */
  outcome(): TransactionOutcome<R>;
}

export const NOTHING_WRITTEN: ViewWrites = new Map();
export const WATCH_CHANGED: Run<never> = { writes: NOTHING_WRITTEN, outcome: () => ({ isCommitted: false }) };

const NOTHING_WATCHED: ReadonlyMap<string, Watch> = new Map();

export interface JobParts {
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
  readonly deadline: Deadline;
  /** The caller's timeout for a transaction that is a single step; 0 for the default. */
  readonly timeoutMs: number;
  readonly memory: ResultMemory | undefined;
  readonly sender: Sender | undefined;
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
  /** It shares no attempt. */
  isAlone = false;
  /** Its last run took the work of a whole event-loop turn. */
  isHeavy = false;
  #isPostponed = false;
  readonly #clock: RunClock;
  readonly #work: WorkBudget;
  #ticket = new Ticket('transaction');

  constructor(
    number: number,
    request: TransactionRequest<R>,
    { access, memory }: JobCaller,
    deadline: Deadline,
    { work, roundTrips }: JobParts,
  ) {
    this.number = number;
    this.sender = request.sender;
    this.program = request.sender === undefined ? request.program : undefined;
    this.#clock = new RunClock(roundTrips);
    this.memory = memory;
    this.#work = work;
    this.#request = request;
    this.#access = access;
    this.deadline = deadline;
    this.timeoutMs = request.timeoutMs ?? 0;
    this.watched = request.watched ?? NOTHING_WATCHED;
    this.isReadOnly = request.isReadOnly === true;
    this.returnsVersions = request.returnsVersions === true;
    this.hasClaim = request.hasClaim === true;
    for (const key of request.keys) this.keys.set(latin1(key), key);
    // A snapshot checks its watches afterwards, and needs no values of those keys.
    if (!this.isReadOnly) this.#add(this.watched.keys());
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
      for (const { value } of states.values()) stateBytes += value?.length ?? 0;
    const keyCount = this.keys.size;
    const run = this.runAt(states, this.#clock.next(wallMs), stateBytes);
    if (this.keys.size > keyCount) this.#clock.keep();
    return typeof run === 'string' || run.isVoid === true ? undefined : run;
  }

  /**
   * Never throws. Without a run, call {@link beforeRerun}; a brief pause lasts until an event-loop turn has room.
   * @param stateBytes the part of the states for which this transaction pays.
   */
  runAt(states: ViewStates, nowMs: number, stateBytes: number): Run<R> | 'brief pause' | 'postponed' {
    const onKept = (bytes: number) => this.memory?.cover(stateBytes + bytes);
    const view = new TransactionView({
      states,
      nowMs,
      access: this.#access,
      isReadOnly: this.isReadOnly,
      onKept,
    });
    let run: Run<R> | undefined;
    try {
      const result = this.#work.attempt(this.#ticket, () => this.#request.run(view));
      if (result !== POSTPONED) run = { writes: view.writes, outcome: () => ({ isCommitted: true, result }) };
    } catch (error) {
      run = failedRun(error);
    }
    this.isHeavy = this.#ticket.steps > this.#work.limits.turnSteps;
    if (view.limitError !== undefined) return failedRun(view.limitError);
    this.#isPostponed = run === undefined;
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
