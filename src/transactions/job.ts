/** One transaction across all its attempts: its keys, which can grow, and the runs of its function. */
import { latin1, latin1Bytes } from '../base/bytes.js';
import { definite } from '../base/errors.js';
import type { FoundKey } from '../ops/key-view.js';
import type { Watch } from '../ops/sequence.js';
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
const POSTPONED_MS = 1;
/** A rerun with more keys keeps the time of the void run, which may be part of their names, unless that is this old. */
const SAME_TIME_MS_MAX = 250;

export class Job<R> {
  /** By key in Latin-1. */
  readonly keys = new Map<string, Uint8Array>();
  readonly watched: ReadonlyMap<string, Watch>;
  readonly isReadOnly: boolean;
  readonly returnsVersions: boolean;
  readonly deadline: Deadline;
  /** The caller's timeout for a transaction that is a single step; 0 for the default. */
  readonly timeoutMs: number;
  readonly #request: TransactionRequest<R>;
  readonly #access: ViewAccess;
  /** Whether the last run was postponed. */
  isPostponed = false;
  /** The time of the last run, if it missed keys. */
  #voidAtMs = Number.NEGATIVE_INFINITY;
  #postponedUntil: Promise<unknown> | undefined;

  constructor(request: TransactionRequest<R>, access: ViewAccess, deadline: Deadline) {
    this.#request = request;
    this.#access = access;
    this.deadline = deadline;
    this.timeoutMs = request.timeoutMs ?? 0;
    this.watched = request.watched ?? NOTHING_WATCHED;
    this.isReadOnly = request.isReadOnly === true;
    this.returnsVersions = request.returnsVersions === true;
    for (const key of request.keys) this.keys.set(latin1(key), key);
    // A snapshot checks its watches afterwards, and needs no values of those keys.
    if (!this.isReadOnly) this.#add(this.watched.keys());
  }

  /** Never throws. @returns undefined if the run is void. Then call {@link beforeRerun}, and include any new {@link keys}. */
  run(states: ReadonlyMap<string, FoundKey>, wallMs: number): Run<R> | undefined {
    const nowMs = Math.abs(wallMs - this.#voidAtMs) < SAME_TIME_MS_MAX ? this.#voidAtMs : wallMs;
    const view = new TransactionView({ states, nowMs, access: this.#access, isReadOnly: this.isReadOnly });
    let run: Run<R>;
    try {
      const result = this.#request.run(view);
      run = { writes: view.writes, outcome: () => ({ isCommitted: true, result }) };
    } catch (error) {
      run = failedRun(error);
    }
    if (view.limitError !== undefined) return failedRun(view.limitError);
    this.isPostponed = view.isPostponed;
    this.#postponedUntil = view.postponedUntil;
    this.#voidAtMs = view.missing.size > 0 ? nowMs : Number.NEGATIVE_INFINITY;
    this.#add(view.missing);
    return view.isVoid ? undefined : run;
  }

  /** @throws KvError if the time is up. */
  async beforeRerun(): Promise<void> {
    if (!this.isPostponed) return this.deadline.check();
    const until = this.#postponedUntil;
    await (until === undefined ? this.deadline.sleep(POSTPONED_MS) : this.deadline.wait(until)).catch(() => {
      throw definite('BUSY', 'this node is busy with other scripts; try again after a pause');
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
