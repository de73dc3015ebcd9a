/** One transaction across all its attempts: its keys, which can grow, and the runs of its function. */

import { latin1, latin1Bytes } from '../base/bytes.js';
import { definite } from '../base/errors.js';
import type { FoundKey } from '../ops/key-view.js';
import type { Watch } from '../ops/sequence.js';
import type { ResultMemory } from '../scheduling/memory/result-memory.js';
import { POSTPONED, Ticket, type WorkBudget } from '../scheduling/work-budget.js';
import type { Deadline } from './deadline.js';
import type { TransactionOutcome, TransactionRequest } from './request.js';
import { NO_WRITES, type Writes } from './transaction-record.js';
import { TransactionView, type ViewAccess } from './view.js';

/** A run that counts, provided that the states it saw held at one instant. */
export interface Run<R> {
  readonly writes: Writes;
  /** @throws what the function threw. */
  outcome(): TransactionOutcome<R>;
}

export const WATCH_CHANGED: Run<never> = { writes: NO_WRITES, outcome: () => ({ isCommitted: false }) };

const NOTHING_WATCHED: ReadonlyMap<string, Watch> = new Map();
/** A rerun with more keys keeps the time of the void run, which may be part of their names, unless that is this old. */
const SAME_TIME_MS_MAX = 250;

export interface JobCaller {
  readonly access: ViewAccess;
  /** Covers the values that the transaction reads and writes, and its result. */
  readonly memory?: ResultMemory | undefined;
}

export class Job<R> {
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
  readonly #request: TransactionRequest<R>;
  readonly #access: ViewAccess;
  /**
   * - `assumed`: no lock has been refused for lack of space.
   * - `refused`: one has. A trial run on a snapshot shows whether the result needs room.
   * - `unneeded`: it needed none. Locks now pass on full replicas, and each run's result is checked instead.
   */
  room: 'assumed' | 'refused' | 'unneeded' = 'assumed';
  /** Whether the last run was postponed. */
  isPostponed = false;
  /** The time of the last run, if it missed keys. */
  #voidAtMs = Number.NEGATIVE_INFINITY;
  readonly #work: WorkBudget;
  #ticket = new Ticket('transaction');

  constructor(
    request: TransactionRequest<R>,
    { access, memory }: JobCaller,
    deadline: Deadline,
    work: WorkBudget,
  ) {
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

  /** Never throws. @returns undefined if the run is void. Then call {@link beforeRerun}, and include any new {@link keys}. */
  run(states: ReadonlyMap<string, FoundKey>, wallMs: number): Run<R> | undefined {
    const nowMs = Math.abs(wallMs - this.#voidAtMs) < SAME_TIME_MS_MAX ? this.#voidAtMs : wallMs;
    let stateBytes = 0;
    // A write to one key runs on the proposer's record, which its whole batch shares.
    if (states.size > 1 || this.isReadOnly)
      for (const { value } of states.values()) stateBytes += value?.length ?? 0;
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
    if (view.limitError !== undefined) return failedRun(view.limitError);
    this.isPostponed = run === undefined;
    // A run that finds new keys has made progress, so the next one waits for its turn like a new request.
    if (view.isVoid && !this.isPostponed) this.#ticket = new Ticket('transaction');
    this.#voidAtMs = view.missing.size > 0 ? nowMs : Number.NEGATIVE_INFINITY;
    this.#add(view.missing);
    return view.isVoid ? undefined : run;
  }

  /** @throws KvError if the time is up. */
  async beforeRerun(): Promise<void> {
    if (!this.isPostponed) return this.deadline.check();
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

function failedRun(error: unknown): Run<never> {
  return {
    writes: NO_WRITES,
    outcome() {
      throw error;
    },
  };
}
