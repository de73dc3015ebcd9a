/** One transaction across all its runs and attempts. Only its own methods change its state, which `job-state.ts` describes. */

import { latin1, latin1Bytes } from '../base/bytes.ts';
import type { DeletedKeys } from '../base/deleted-keys.ts';
import { assert, type KvError } from '../base/errors.ts';
import type { EventOnKey, PublicationId } from '../ops/key-events.ts';
import { isUnchanged, type Watch } from '../ops/sequence.ts';
import type { RequestTerms } from '../scheduling/request-terms.ts';
import type { ResultMemory } from '../scheduling/result-memory.ts';
import type { TransactionClient } from './contention/wait-graph.ts';
import type { Deadline } from './deadline.ts';
import { type JobKeys, NamedKeys } from './job-keys.ts';
import { JobListings, type ListingParts } from './job-listings.ts';
import type { AttemptKind, JobChange, JobState, Room } from './job-state.ts';
import type { SizeLimits } from './limits.ts';
import type { Lister, ListingQuery } from './listings/listing.ts';
import type { InputSize, Program, Publisher, Sender, TransactionRequest } from './request.ts';
import { type Finished, isRun, type RunEnd } from './run-end.ts';
import { Runner, type RunnerParts } from './running/runner.ts';
import type { ViewAccess, ViewStates } from './view.ts';
import { type Waiters, Yielding } from './yielding.ts';

const NOTHING_WATCHED: ReadonlyMap<string, Watch> = new Map();
const NO_INPUT: InputSize = { bytes: 0, heldBytes: 0 };

/** After this many, a job stops predicting. A chain of wrong predictions finds one key per run, whereas void runs can double their keys. */
const MISPREDICTIONS_MAX = 3;
/** Each script counts as this many steps in advance. A trial run of many would hold the event loop in vain. */
const SCRIPT_STEPS = 4000;

export interface JobParts extends RunnerParts, ListingParts {
  readonly publishEvents: (events: readonly EventOnKey[], id?: PublicationId) => Promise<unknown> | undefined;
}

export interface JobCaller {
  readonly terms: RequestTerms;
  readonly access: ViewAccess;
  readonly client?: TransactionClient;
  /** Learns what a committed run has deleted, unless another member has forwarded the transaction. */
  readonly deleter?: { onDeleted(deleted: DeletedKeys, elapsedMs: number): void };
  /** Required if a run lists keys. */
  readonly lister?: () => Lister;
  /** Covers the values that the transaction reads and writes, and its result. */
  readonly memory?: ResultMemory | undefined;
}

export class Job<R> implements JobState {
  /** Its place in the order of arrival on this node. */
  readonly number: number;
  readonly watched: ReadonlyMap<string, Watch>;
  readonly isReadOnly: boolean;
  readonly returnsVersions: boolean;
  readonly hasClaim: boolean;
  readonly declaredListings: readonly ListingQuery[] | undefined;
  readonly settles: boolean;
  readonly isSplittableDelete: boolean;
  /** It consists of several requests of a pipeline. */
  readonly isPipelined: boolean;
  readonly deadline: Deadline;
  /** The caller's timeout for a transaction that is a single step; 0 for the default. */
  readonly timeoutMs: number;
  readonly terms: RequestTerms;
  readonly hasProgram: boolean;
  readonly inputSize: InputSize;
  readonly memory: ResultMemory | undefined;
  readonly sender: Sender | undefined;
  readonly publisher: Publisher<R> | undefined;
  /** These two name it in reports. */
  readonly client: TransactionClient | undefined;
  readonly script: string | undefined;
  readonly runner: Runner<R>;
  readonly #lister: JobCaller['lister'];
  readonly #parts: JobParts;
  readonly #cleanUps: Promise<unknown>[] = [];
  #smallCleanUp: Promise<unknown> | undefined;
  #lastDecision: Promise<unknown> | undefined;
  #attemptKind: AttemptKind = 'shared';
  #room: Room = 'assumed';
  #runsOnWorker: boolean;
  #keys: JobKeys;
  #declaredCount: number;
  /** Undefined if the transaction must run on this node. */
  #programToForward: Program<R> | undefined;
  #yielding: Yielding | undefined;
  /** Set once a run has asked for a listing. */
  #listings: JobListings | undefined;
  #conflicts = 0;
  #failures = 0;
  #pageLosses = 0;
  #mispredictions = 0;
  #hasDroppedKeys = false;
  #hasAwaitedPattern = false;
  #alwaysLocks: boolean;
  #hasPublished = false;
  #dropped: KvError | undefined;
  #delivered: Promise<unknown> | undefined;

  constructor(
    number: number,
    request: TransactionRequest<R>,
    { terms, access, memory, lister, client }: JobCaller,
    deadline: Deadline,
    parts: JobParts,
  ) {
    this.number = number;
    this.sender = request.sender;
    this.publisher = request.publisher;
    this.#alwaysLocks = request.publishes === true;
    this.client = client;
    this.script = request.script?.functionName ?? request.script?.sha;
    this.hasProgram = request.program !== undefined;
    this.#programToForward = request.sender === undefined ? request.program : undefined;
    this.memory = memory;
    this.#lister = lister;
    this.#parts = parts;
    this.runner = new Runner(this, request, access, parts);
    this.deadline = deadline;
    this.timeoutMs = request.timeoutMs ?? 0;
    this.terms = jobTermsOf(request, terms);
    this.inputSize = request.inputSize ?? NO_INPUT;
    this.isPipelined = request.staysSmall === true;
    const scripts = this.hasProgram ? (this.inputSize.scripts ?? 0) : 0;
    this.#runsOnWorker =
      request.startsOnWorker === true || scripts * SCRIPT_STEPS > parts.work.limits.loopSteps;
    this.watched = request.watched ?? NOTHING_WATCHED;
    this.isReadOnly = request.isReadOnly === true;
    this.returnsVersions = request.returnsVersions === true;
    this.hasClaim = request.hasClaim === true;
    this.declaredListings = request.listings;
    this.settles = request.settles === true;
    this.isSplittableDelete = request.isSplittableDelete === true;
    this.#keys = request.keyNames === undefined ? new Map() : new NamedKeys(request.keyNames);
    for (const key of request.keys) this.#keys.set(latin1(key), key);
    this.#declaredCount = this.#keys.size;
    // A snapshot checks its watches afterwards, and needs no values of those keys.
    if (!this.isReadOnly) this.#declareWatched();
  }

  get attemptKind(): AttemptKind {
    return this.#attemptKind;
  }

  /** It runs neither on a snapshot nor as an atomic operation. */
  get alwaysLocks(): boolean {
    return this.#alwaysLocks;
  }

  get room(): Room {
    return this.#room;
  }

  get runsOnWorker(): boolean {
    return this.#runsOnWorker;
  }

  /** The declared ones come first. */
  get keys(): Omit<JobKeys, 'set' | 'delete'> {
    return this.#keys;
  }

  get declaredCount(): number {
    return this.#declaredCount;
  }

  get limits(): SizeLimits {
    return this.#attemptKind === 'large' ? this.largeLimits : this.#parts.limits.small;
  }

  get largeLimits(): SizeLimits {
    return this.#parts.limits.large;
  }

  get featureLevel(): number {
    return this.#parts.registers.featureLevel;
  }

  get conflicts(): number {
    return this.#conflicts;
  }

  get failures(): number {
    return this.#failures;
  }

  get pageLoads(): number {
    return this.runner.pages.loads;
  }

  get pageLosses(): number {
    return this.#pageLosses;
  }

  get wasLastRunPostponed(): boolean {
    return this.runner.wasPostponed;
  }

  /** Set if the cluster had blocked clients when it arrived. */
  get yielding(): Yielding | undefined {
    return this.#yielding;
  }

  /** Of a large job: each resolves when an attempt has released its keys, or has given up. */
  get cleanUps(): readonly Promise<unknown>[] {
    return this.#cleanUps;
  }

  /** The same for its last attempt as a small job. */
  get smallCleanUp(): Promise<unknown> | undefined {
    return this.#smallCleanUp;
  }

  /** Resolves when all of these cleanups have ended. */
  released(): Promise<unknown> {
    return Promise.allSettled([this.#smallCleanUp, ...this.#cleanUps]);
  }

  /**
   * Settles when the job's last attempt is decided. Until then, that attempt may still run the job's function, even if the job
   * has left it.
   */
  get lastDecision(): Promise<unknown> | undefined {
    return this.#lastDecision;
  }

  get isForwarded(): boolean {
    return this.sender !== undefined;
  }

  get firstKey(): [name: string, key: Uint8Array] {
    assert(this.#keys.size > 0, 'the job has a key');
    return this.#keys[Symbol.iterator]().next().value;
  }

  get hasUndeclaredKeys(): boolean {
    return this.#keys.size > this.#declaredCount;
  }

  /** Undefined unless its runs have listed keys. Its result then counts only once these are validated. */
  get listings(): JobListings | undefined {
    return this.#listings?.hasRanges === true ? this.#listings : undefined;
  }

  /**
   * Whether the job must wait for another job's claim of a pattern. It waits once at most, so it cannot starve, and never while
   * it or its client has such a claim, so two claimants cannot deadlock.
   */
  get yieldsToPatterns(): boolean {
    if (this.hasClaim && this.declaredListings !== undefined) return false;
    return !this.#hasAwaitedPattern && this.#listings?.hasClaim !== true;
  }

  get listedBytes(): number {
    return this.#listings?.bytes ?? 0;
  }

  get mayPredict(): boolean {
    // A listing is corrected only by the keys that the job has when a run begins, so a predicted key could contradict it.
    if (this.#listings !== undefined) return false;
    // A job that has lost pages would predict the same outdated root again.
    return this.#pageLosses === 0 && this.#mispredictions < MISPREDICTIONS_MAX && !this.#hasDroppedKeys;
  }

  get mayHaveNeedlessKeys(): boolean {
    return this.#mispredictions > 0 && this.hasUndeclaredKeys && !this.#hasDroppedKeys;
  }

  get mayBecomeLarge(): boolean {
    return !this.isForwarded && !this.isPipelined && this.#attemptKind !== 'large';
  }

  get mayBeForwarded(): boolean {
    return this.#programToForward !== undefined && this.#attemptKind === 'shared';
  }

  /** A forwarded job leaves for its sender's worker. */
  get mayLeaveEventLoop(): boolean {
    return this.hasProgram || this.isForwarded;
  }

  /** Ask it only while no commit of the job has begun. @returns the error with which it must end, if its client has left and it is overdue. */
  problemOfClient(): KvError | undefined {
    const presence = this.memory?.presence;
    if (presence?.hasLeft === true) this.#dropped ??= presence.problemAfter(this.deadline.elapsedMs);
    return this.#dropped;
  }

  listingSource(): JobListings {
    this.#listings ??= new JobListings(this, this.#lister!(), this.#parts);
    return this.#listings;
  }

  endPatternClaim(): void {
    this.#listings?.endClaim();
  }

  onAwaitedPattern(): void {
    this.#hasAwaitedPattern = true;
  }

  yieldTo(waiters: Waiters): void {
    assert(this.#yielding === undefined, 'a job has one record of its yields');
    this.#yielding = new Yielding(waiters, this.deadline);
  }

  takeProgramToForward(): Program<R> {
    const program = this.#programToForward;
    assert(program !== undefined, 'a job is forwarded at most once');
    this.#programToForward = undefined;
    return program;
  }

  moveToWorker(): void {
    assert(this.mayLeaveEventLoop, 'only a program can leave the event loop');
    this.#runsOnWorker = true;
  }

  startOver(change: JobChange | undefined): void {
    this.#failures = 0;
    if (change === 'run alone') this.#stopSharing();
    else if (change === 'always lock') this.#stopTakingSnapshots();
    else if (change === 'drop predicted keys') {
      assert(this.mayHaveNeedlessKeys, 'a job drops keys once, after a wrong prediction');
      this.#dropUndeclaredKeys();
      this.#hasDroppedKeys = true;
    } else if (change === 'try without room') {
      assert(this.#room === 'assumed', 'a job tries once to do without room');
      this.#room = 'refused';
      this.#stopSharing();
    }
  }

  /** Its locks pass on full replicas from now on. */
  waiveRoom(): void {
    assert(this.#room === 'refused', 'only a refused job locks on full replicas');
    this.#room = 'unneeded';
  }

  /** Forgets the keys and listings that its runs have found. */
  forgetDiscoveries(): void {
    this.#dropUndeclaredKeys();
    this.#listings?.clear();
  }

  /** It starts over, with the keys that it has found, unless it had to queue for admission. */
  becomeLarge(): void {
    assert(this.mayBecomeLarge, 'a job becomes large once, and only if it may');
    const { stallMs, totalMs } = this.#parts.limits;
    this.#attemptKind = 'large';
    if (!(this.#keys instanceof NamedKeys)) this.#keys = new NamedKeys(this.#keys.keys());
    this.#conflicts = this.#failures = this.#mispredictions = 0;
    this.#hasDroppedKeys = false;
    this.#stopTakingSnapshots();
    this.memory?.leaveBudget(this.inputSize.heldBytes);
    const overdue = `the transaction had no effect, because it took over ${totalMs / 1000} s; split it, or raise kvd --max-transaction-time`;
    if (!this.terms.counts('long work')) this.deadline.followProgress(stallMs, totalMs, overdue);
  }

  /** It takes part in an attempt. */
  onAttempt(decided: Promise<unknown>, released: Promise<unknown>): void {
    this.#lastDecision = decided;
    if (this.#attemptKind === 'large') this.#cleanUps.push(released);
    else this.#smallCleanUp = released;
  }

  /** Publishes the events and then the messages of the run that counts, at the first call. @returns their delivery, if any. */
  publish({ events, publication, repeatId }: Finished): Promise<unknown> | undefined {
    if (this.#hasPublished) return this.#delivered;
    this.#hasPublished = true;
    const id = repeatId ?? this.sender?.publicationId;
    const confirmed = events && this.#parts.publishEvents(events, id);
    this.#delivered = publication === undefined ? confirmed : Promise.all([confirmed, publication(id)]);
    return this.#delivered;
  }

  onConflict(): void {
    this.#conflicts++;
  }

  onFailedAttempt(): void {
    this.#failures++;
  }

  onPagesLost(): void {
    this.#pageLosses++;
  }

  /** The locks have not confirmed the predictions of one of its runs. */
  onMisprediction(): void {
    this.#mispredictions++;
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
  mustYield(end: RunEnd, stateOf: ViewStates['get']): boolean {
    if (this.#yielding === undefined || !isRun(end)) return false;
    return this.#yielding.rejects(end.kind === 'finished' ? (end.taken ?? end.writes.keys()) : [], stateOf);
  }

  addKey(name: string, key: Uint8Array): void {
    this.#keys.set(name, key);
  }

  addKeys(names: Iterable<string>): void {
    for (const name of names) if (!this.#keys.has(name)) this.#keys.set(name, latin1Bytes(name));
  }

  #stopTakingSnapshots(): void {
    this.#alwaysLocks = true;
    if (!this.isReadOnly) return;
    this.#declareWatched();
    // The job must not be forwarded any more, because the arbiter would not enforce that it is read-only.
    this.#programToForward = undefined;
  }

  #stopSharing(): void {
    if (this.#attemptKind === 'shared') this.#attemptKind = 'own';
  }

  #dropUndeclaredKeys(): void {
    let index = 0;
    for (const name of this.#keys.keys()) if (index++ >= this.#declaredCount) this.#keys.delete(name);
    assert(this.#keys.size === this.#declaredCount, 'a job keeps its declared keys');
  }

  #declareWatched(): void {
    if (this.watched.size === 0) return;
    this.#dropUndeclaredKeys();
    this.addKeys(this.watched.keys());
    this.#declaredCount = this.#keys.size;
  }
}

/** The terms of a caller's transaction. */
export function jobTermsOf(
  { sender, timeoutMs }: TransactionRequest<unknown>,
  terms: RequestTerms,
): RequestTerms {
  if (sender !== undefined) return terms.with({ timeout: 'forwarded' });
  return !timeoutMs && terms.timeout === 'chosen' ? terms.with({ timeout: 'default' }) : terms;
}
