/** One transaction across all its attempts: its keys, which can grow. */

import { latin1, latin1Bytes } from '../base/bytes.js';
import { isUnchanged, type Watch } from '../ops/sequence.js';
import type { Requester } from '../scheduling/memory/account.js';
import type { ResultMemory } from '../scheduling/memory/result-memory.js';
import type { TransactionClient } from './contention/wait-graph.js';
import type { Deadline } from './deadline.js';
import { type JobKeys, NamedKeys } from './job-keys.js';
import { JobListings } from './job-listings.js';
import type { SizeLimits, TransactionLimits } from './limits.js';
import type { Lister } from './listings/listing.js';
import type { InputSize, Program, Sender, TransactionRequest } from './request.js';
import type { Run } from './running/run.js';
import { Runner, type RunnerParts } from './running/runner.js';
import type { ViewAccess, ViewStates } from './view.js';
import type { Yielding } from './yielding.js';

const NOTHING_WATCHED: ReadonlyMap<string, Watch> = new Map();
const NO_INPUT: InputSize = { bytes: 0, heldBytes: 0 };

/** A chain of wrong predictions finds one key per run, whereas void runs can double their keys. */
const MISPREDICTIONS_MAX = 3;

export interface JobParts extends RunnerParts {
  /** Those of a small transaction. */
  readonly limits: SizeLimits;
  /** The limits that the request would have as a large transaction. Undefined if it must stay small. */
  ceilingOf(request: TransactionRequest<unknown>): SizeLimits | undefined;
}

export interface JobCaller {
  readonly access: ViewAccess;
  readonly client?: TransactionClient;
  /** Required if a run lists keys. */
  readonly lister?: () => Lister;
  /** Covers the values that the transaction reads and writes, and its result. */
  readonly memory?: ResultMemory | undefined;
}

export class Job<R> {
  /** Its place in the order of arrival on this node. */
  readonly number: number;
  keys: JobKeys = new Map<string, Uint8Array>();
  readonly watched: ReadonlyMap<string, Watch>;
  readonly isReadOnly: boolean;
  readonly returnsVersions: boolean;
  readonly hasClaim: boolean;
  readonly settles: boolean;
  readonly isSplittableDelete: boolean;
  readonly deadline: Deadline;
  /** The caller's timeout for a transaction that is a single step; 0 for the default. */
  readonly timeoutMs: number;
  /** No client has chosen a timeout. */
  readonly isPatient: boolean;
  readonly inputSize: InputSize;
  readonly memory: ResultMemory | undefined;
  readonly sender: Sender | undefined;
  /** These two name it in reports. */
  readonly client: TransactionClient | undefined;
  readonly script: string | undefined;
  readonly runner: Runner<R>;
  /** Undefined if the transaction must run on this node. */
  program: Program<R> | undefined;
  /**
   * - `assumed`: no lock has been refused for lack of space.
   * - `refused`: one has. A trial run on a snapshot shows whether the result needs room.
   * - `unneeded`: it needed none. Locks now pass on full replicas, and each run's result is checked instead.
   */
  room: 'assumed' | 'refused' | 'unneeded' = 'assumed';
  /** Set if the cluster had blocked clients when it arrived. */
  yielding: Yielding | undefined;
  conflicts = 0;
  /** Its series whose predictions the locks did not confirm. */
  mispredictions = 0;
  /** It shares no attempt. */
  isAlone = false;
  /** It has been admitted as the node's large transaction. It is alone, and its deadline follows its progress. */
  isLarge = false;
  limits: SizeLimits;
  declaredCount: number;
  /** Of a large job: each resolves when an attempt has released its keys, or has given up. */
  readonly cleanUps: Promise<unknown>[] = [];
  /** The same for its last attempt as a small job. */
  smallCleanUp: Promise<unknown> | undefined;
  /** Until then its last attempt may still be running it, even if it has left. */
  lastDecision: Promise<unknown> | undefined;
  /** Set once a run has asked for a listing. */
  listings: JobListings | undefined;
  readonly #lister: JobCaller['lister'];
  readonly #parts: JobParts;
  #ceiling: SizeLimits | undefined;
  #hasDroppedKeys = false;

  constructor(
    number: number,
    request: TransactionRequest<R>,
    { access, memory, lister, client }: JobCaller,
    deadline: Deadline,
    parts: JobParts,
  ) {
    this.number = number;
    this.sender = request.sender;
    this.client = client;
    this.script = request.script?.functionName ?? request.script?.sha;
    this.program = request.sender === undefined ? request.program : undefined;
    this.memory = memory;
    this.#lister = lister;
    this.#parts = parts;
    this.limits = parts.limits;
    this.runner = new Runner(this, request, access, parts);
    this.deadline = deadline;
    this.timeoutMs = request.timeoutMs ?? 0;
    this.isPatient = isPatient(request, memory);
    this.inputSize = request.inputSize ?? NO_INPUT;
    this.#ceiling = parts.ceilingOf(request);
    this.watched = request.watched ?? NOTHING_WATCHED;
    this.isReadOnly = request.isReadOnly === true;
    this.returnsVersions = request.returnsVersions === true;
    this.hasClaim = request.hasClaim === true;
    this.settles = request.settles === true;
    this.isSplittableDelete = request.isSplittableDelete === true;
    if (request.keyNames !== undefined) this.keys = new NamedKeys(request.keyNames);
    for (const key of request.keys) this.keys.set(latin1(key), key);
    this.declaredCount = this.keys.size;
    // A snapshot checks its watches afterwards, and needs no values of those keys.
    if (!this.isReadOnly) this.#declareWatched();
  }

  /** Its function runs on the worker. It shares no attempt, and locks even a single key. */
  get isLong(): boolean {
    return this.runner.isLong;
  }

  get requester(): Requester {
    return this.sender === undefined ? (this.memory?.requester ?? {}) : { isForwarded: true };
  }

  /** Call it only if the job has a key. */
  get firstKey(): [name: string, key: Uint8Array] {
    return this.keys[Symbol.iterator]().next().value;
  }

  get hasUndeclaredKeys(): boolean {
    return this.keys.size > this.declaredCount;
  }

  get listedBytes(): number {
    return this.listings?.bytes ?? 0;
  }

  listingSource(): JobListings {
    this.listings ??= new JobListings(this, this.#lister!(), this.#parts.random);
    return this.listings;
  }

  /** Not after a restart, because it would predict the same root, whose pages are gone. */
  get mayPredict(): boolean {
    // A listing is corrected only by the keys that the job has when the run begins.
    if (this.listings !== undefined) return false;
    return this.mispredictions < MISPREDICTIONS_MAX && this.runner.restarts === 0 && !this.#hasDroppedKeys;
  }

  /**
   * Call it at a limit, to which the needless keys of a wrong prediction may have led.
   * @returns whether the job starts again with its declared keys, and without predictions.
   */
  dropPredictedKeys(): boolean {
    if (this.mispredictions === 0 || !this.hasUndeclaredKeys || this.#hasDroppedKeys) return false;
    this.dropUndeclaredKeys();
    this.#hasDroppedKeys = true;
    return true;
  }

  dropUndeclaredKeys(): void {
    let index = 0;
    for (const name of this.keys.keys()) if (index++ >= this.declaredCount) this.keys.delete(name);
  }

  get mayBecomeLarge(): boolean {
    return this.#ceiling !== undefined;
  }

  /** Whether reaching this limit only makes the job large. Locks would not help a reader to hold more values. */
  mayExceed(limit: keyof SizeLimits): boolean {
    if (this.isReadOnly && limit === 'copiedBytesMax') return false;
    if (limit === 'heldBytesMax') return this.mayBecomeLarge && this.runner.hasProgram;
    return this.#ceiling !== undefined && this.#ceiling[limit] > this.limits[limit];
  }

  /** It starts again, with the keys that it has found. */
  becomeLarge({ large, stallMs, totalMs }: TransactionLimits): void {
    this.isLarge = this.isAlone = true;
    this.limits = large;
    if (!(this.keys instanceof NamedKeys)) this.keys = new NamedKeys(this.keys.keys());
    this.#ceiling = undefined;
    this.conflicts = this.mispredictions = 0;
    this.#hasDroppedKeys = false;
    if (this.isReadOnly) this.#declareWatched();
    this.memory?.leaveBudget(this.inputSize.heldBytes);
    const overdue = `the transaction had no effect, because it took over ${totalMs / 1000} s; split it, or raise kvd --max-transaction-time`;
    if (this.isPatient) this.deadline.followProgress(stallMs, totalMs, overdue);
  }

  /** It takes part in an attempt. */
  onAttempt(decided: Promise<unknown>, released: Promise<unknown>): void {
    this.lastDecision = decided;
    if (this.isLarge) this.cleanUps.push(released);
    else this.smallCleanUp = released;
  }

  /** Whether one of these states differs from its watch. */
  hasWatchChanged(states: ViewStates): boolean {
    for (const [name, watch] of this.watched) {
      const state = states.get(name);
      if (state !== undefined && !isUnchanged(state, watch)) return true;
    }
    return false;
  }

  /** See {@link Yielding.rejects}. */
  mustYield({ taken, writes }: Run<unknown>, stateOf: ViewStates['get']): boolean {
    return this.yielding?.rejects(taken ?? writes.keys(), stateOf) === true;
  }

  addKeys(names: Iterable<string>): void {
    for (const name of names) if (!this.keys.has(name)) this.keys.set(name, latin1Bytes(name));
  }

  #declareWatched(): void {
    if (this.watched.size === 0) return;
    this.dropUndeclaredKeys();
    this.addKeys(this.watched.keys());
    this.declaredCount = this.keys.size;
  }
}

/** Whether no client has chosen the request's timeout. */
export function isPatient(
  { timeoutMs }: TransactionRequest<unknown>,
  memory: ResultMemory | undefined,
): boolean {
  return !timeoutMs || memory?.isPatient === true;
}
