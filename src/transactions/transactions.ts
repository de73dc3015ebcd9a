/**
 * Strictly serializable transactions on any keys, built on single-key reads and atomic operations
 * (`src/docs/transactions.md`). This file connects the parts, and chooses the cheapest way to run each transaction.
 */

import { latin1Bytes } from '../base/bytes.js';
import { newCounters, TRANSACTION_COUNTERS } from '../base/counters.js';
import { definite, KEY_HELD, KvError } from '../base/errors.js';
import { allOf } from '../base/key-window.js';
import { CLAIMED_KEYS_MAX, REQUEST_TIMEOUT_MS_MAX } from '../base/limits.js';
import type { Origin } from '../base/origin.js';
import { LASTING_MARKS_LEVEL, TRANSACTIONS_LEVEL } from '../membership/config/feature-level.js';
import type { FoundKey } from '../ops/key-view.js';
import { isUnchanged } from '../ops/sequence.js';
import type { Clock } from '../ports/clock.js';
import { within } from '../ports/pause.js';
import type { Random } from '../ports/random.js';
import { OutOfMemory, type Worker } from '../ports/worker.js';
import type { IntentWait } from '../replication/coordinator/blocked-requests.js';
import type { Coordinator } from '../replication/coordinator.js';
import type { RemotePeer } from '../replication/peer.js';
import type { LeaseContext } from '../replication/transfers/leased-tree.js';
import type { KeyHasher } from '../ring/hash.js';
import type { Requester } from '../scheduling/memory/account.js';
import type { ResultMemory } from '../scheduling/memory/result-memory.js';
import type { Version } from '../version/version.js';
import type { RpcHandler } from '../wire/peer-rpc.js';
import { Admission } from './admission.js';
import type { Claims } from './contention/claims.js';
import { Contention } from './contention/contention.js';
import { Precedence } from './contention/precedence.js';
import type { WaitGraph } from './contention/wait-graph.js';
import { Deadline } from './deadline.js';
import { Forwarder } from './forwarding/forwarder.js';
import { Inquiries } from './forwarding/inquiries.js';
import { Receiver } from './forwarding/receiver.js';
import { isPatient, Job, type JobCaller, type JobParts } from './job.js';
import { KeyWait } from './key-wait.js';
import type { LargeLockParts } from './large/large-locks.js';
import { LimitError, type TransactionLimits } from './limits.js';
import type { ListingQuery } from './listings/listing.js';
import { type LocalRecords, LocalStates } from './local-states.js';
import { LongQueue } from './long/queue.js';
import { heldBytesOf } from './pages/sizes.js';
import type { ProgramHost } from './program.js';
import { Lanes } from './protocol/lanes.js';
import { RecordTrees } from './protocol/record-trees.js';
import { Registers } from './protocol/registers.js';
import { RememberedStates } from './protocol/remembered-states.js';
import { Steps } from './protocol/steps.js';
import type { TransactionOutcome, TransactionRequest } from './request.js';
import { Resolver } from './resolver.js';
import { type Run, WATCH_CHANGED } from './running/run.js';
import { SettledUpdates } from './settled-updates.js';
import { Speculator } from './sharing/speculation.js';
import { copyOf, readWatched, Snapshot, type SnapshotParts, type TimedStates } from './snapshot.js';
import { Writer } from './writer.js';
import { type Waiters, Yielding } from './yielding.js';

export interface TransactionsOptions {
  /** This member's name. */
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly hasher: KeyHasher;
  readonly coordinator: Coordinator;
  readonly records: LocalRecords;
  /** How it reaches the replicas' leases. */
  readonly leasing: Pick<LeaseContext, 'self' | 'peers' | 'leases'>;
  readonly peers: () => readonly RemotePeer[];
  readonly recentVersionTime: SnapshotParts['recentVersionTime'];
  readonly limits: TransactionLimits;
  readonly worker: Worker;
  readonly isOutOfMemory: LargeLockParts['isOutOfMemory'];
}

export interface TransactionCaller extends JobCaller {
  readonly origin: Origin;
}

const OVERDUE = 'the transaction timed out, and had no effect';
const NEEDS_LEVEL = `a transaction that writes several keys needs cluster feature level ${TRANSACTIONS_LEVEL}; kvcli status shows which nodes hold it back`;
/** After this many loads, a transaction on one key locks it. Each write by another node would bring new pages to load. */
const LOCK_AFTER_LOADS = 2;

export class Transactions {
  readonly counters = newCounters(TRANSACTION_COUNTERS);
  readonly claims: Claims;
  readonly waitGraph: WaitGraph;
  readonly longQueue: LongQueue;
  readonly limits: TransactionLimits;
  /** Also for forwarded atomic operations. */
  readonly inquiries: Inquiries;
  /** Set when the node is composed. */
  programHost: ProgramHost | undefined;
  waiters: Waiters | undefined;
  readonly #clock: Clock;
  readonly #coordinator: Coordinator;
  readonly #parts: SnapshotParts;
  readonly #lanes: Lanes;
  readonly #settled: SettledUpdates;
  readonly #writer: Writer;
  readonly #forwarder: Forwarder;
  readonly #receiver: Receiver;
  readonly #admission: Admission;
  readonly #jobParts: JobParts;
  #jobs = 0;

  constructor(options: TransactionsOptions) {
    const { clock, random, coordinator, recentVersionTime } = options;
    const { counters } = this;
    const { roundTrips } = coordinator;
    this.limits = options.limits;
    const remembered = new RememberedStates(coordinator.memory.ledger);
    const registers = new Registers(coordinator, options.hasher, remembered);
    const flatBytesMax = this.limits.flatRecordBytesMax;
    const trees = new RecordTrees({ ...options.leasing, clock, random, coordinator, flatBytesMax });
    const steps = new Steps(registers, trees);
    const contention = new Contention({
      ...options,
      roundTrips,
      memory: coordinator.memory,
      isReserved: (id) => lanes.isReserved(id),
      hashOf: (key) => registers.keyRef(key).hashLo >>> 0,
    });
    steps.onReleased = (id) => contention.running.onReleased(id);
    const resolver = new Resolver(steps, contention.running, () => counters.resolved++);
    const lanes = new Lanes({
      clock,
      random,
      isLocal: (key) => registers.isLocal(key),
      steps,
      roundTrips,
    });
    this.claims = contention.claims;
    this.waitGraph = contention.waits.graph;
    const admission = new Admission({
      limits: this.limits,
      counters,
      featureLevel: () => registers.featureLevel,
    });
    this.#admission = admission;
    const local = new LocalStates(options.records, registers, remembered);
    this.longQueue = new LongQueue(options.worker, clock, coordinator.memory);
    this.#jobParts = {
      queue: this.longQueue,
      random,
      registers,
      local,
      counters,
      pages: coordinator.pages,
      work: coordinator.work,
      roundTrips,
      limits: this.limits.small,
      enabledEvents: () => coordinator.events?.enabled,
      ceilingOf: (request) => admission.ceilingOf(request),
    };
    this.#clock = clock;
    this.#coordinator = coordinator;
    this.#parts = { clock, registers, resolver, contention, recentVersionTime };
    this.#lanes = lanes;
    this.#settled = new SettledUpdates({ clock, random, coordinator, registers });
    const parts = { clock, random, roundTrips, steps, lanes, resolver, contention, counters };
    this.inquiries = new Inquiries(clock, random, contention.members);
    this.#forwarder = new Forwarder({ ...parts, inquiries: this.inquiries });
    this.#receiver = new Receiver(this.inquiries, () => this.programHost);
    const speculator = new Speculator(local);
    this.#writer = new Writer({
      ...parts,
      speculator,
      isOutOfMemory: options.isOutOfMemory,
      forwarder: this.#forwarder,
    });
  }

  /** @throws KvError, or what the request's function throws. */
  async run<R>(request: TransactionRequest<R>, caller: TransactionCaller): Promise<TransactionOutcome<R>> {
    const { meter } = this.#coordinator;
    const { origin } = caller;
    const startMs = meter.nowMs();
    const timeoutMs = isPatient(request, caller.memory)
      ? Math.min(request.timeoutMs || Infinity, this.limits.stallMs)
      : request.timeoutMs;
    const job = new Job(++this.#jobs, request, caller, this.#deadlineIn(timeoutMs), this.#jobParts);
    // A client's claim would hold the waiters back.
    if (this.waiters?.isEmpty === false && request.isForWaiter !== true && !job.hasClaim)
      job.yielding = new Yielding(this.waiters, job.deadline);
    let run: Run<R> | undefined;
    try {
      run = this.#admission.isLargeFromStart(job) ? undefined : await this.#runSmall(job);
      run ??= await this.#admission.run(job, () => this.#repeat(job));
    } catch (error) {
      if (error instanceof KvError && caller.memory?.mayRetry(error) !== true)
        meter.onAtomic(origin, startMs, error);
      throw error;
    } finally {
      job.runner.end();
    }
    meter.onAtomic(origin, startMs, undefined);
    if (run.events !== undefined) this.#coordinator.events?.publish(run.events);
    // Key counts take an intent for a key, so DBSIZE would still include the deleted ones.
    if (job.isSplittableDelete) await Promise.allSettled([job.smallCleanUp, ...job.cleanUps]);
    return run.outcome();
  }

  /** Reads one key from at least a majority, after any transaction that holds it. See {@link Registers.read}. */
  read<T>(key: Uint8Array, pick: (found: FoundKey) => T): Promise<T> {
    return this.#parts.registers.read(key, pick, { waitsForIntents: true });
  }

  /** See {@link Snapshot.together}. @throws KvError */
  async readTogether(
    keys: readonly Uint8Array[],
    seenMarks: readonly (Version | undefined)[] | undefined,
    timeoutMs: number,
    memory?: ResultMemory,
  ): Promise<FoundKey[]> {
    const snapshot = new Snapshot(this.#parts, keys, this.#deadlineIn(timeoutMs), memory);
    return (await definitely(snapshot.together(seenMarks))).states;
  }

  /** Resolves the intent, or finishes the transaction record, that a key holds, unless its transaction is running. */
  sweep(key: Uint8Array): Promise<'busy' | undefined> {
    return this.#parts.resolver.sweep(key);
  }

  /** Serves a read or an atomic operation that has met an intent. */
  waitFor(key: Uint8Array, deadlineMs: number, requester: Requester): IntentWait {
    const deadline = new Deadline(this.#clock, deadlineMs, KEY_HELD, this.#coordinator.roundTrips);
    return new KeyWait(this.#parts, key, deadline, requester);
  }

  /** For shutdown, before the clients' requests are drained. */
  endLongWaits(): void {
    this.#parts.contention.waits.close();
  }

  onTick(nowMs: number): void {
    this.#parts.resolver.onTick(nowMs);
  }

  /** For a transaction whose function runs in a client. */
  newPrecedence(): Precedence {
    return new Precedence(this.#parts.contention, this.#deadlineIn(undefined));
  }

  /** See {@link Writer.released}. */
  released(): Promise<unknown> {
    return this.#writer.released();
  }

  get handlers(): readonly RpcHandler[] {
    return [this.#parts.contention, this.#forwarder, this.#receiver, this.inquiries].flatMap(
      ({ handlers }) => handlers,
    );
  }

  /** For shutdown: lets the running attempts release their keys, and deletes this node's transaction records. */
  async drain(timeoutMs: number): Promise<void> {
    this.#receiver.isClosed = true;
    this.longQueue.close();
    this.#lanes.close();
    const { allEnded } = this.#parts.contention.running;
    if (allEnded !== undefined) await within(this.#clock, timeoutMs, allEnded);
  }

  get #isEnabled(): boolean {
    return this.#coordinator.placement.featureLevel >= TRANSACTIONS_LEVEL;
  }

  #deadlineIn(timeoutMs: number | undefined): Deadline {
    const ms = Math.min(timeoutMs || REQUEST_TIMEOUT_MS_MAX, REQUEST_TIMEOUT_MS_MAX);
    return new Deadline(this.#clock, this.#clock.monotonicMs() + ms, OVERDUE, this.#coordinator.roundTrips);
  }

  /** @returns undefined if the job must start again as a large one. */
  #runSmall<R>(job: Job<R>): Promise<Run<R> | undefined> {
    return this.#repeat(job).catch((error) => void this.#admission.requirePromotion(job, error));
  }

  async #repeat<R>(job: Job<R>): Promise<Run<R>> {
    // A reader's run shows nothing, and a large attempt is too costly to repeat.
    const yieldsFirst = job.isReadOnly || job.isLarge;
    const served = yieldsFirst && job.yielding?.waitFor(job.keys.keys(), job.isReadOnly ? 'read' : 'write');
    if (served) await served;
    for (;;) {
      const run = await this.#runOnce(job);
      if (run?.exceeded !== undefined) throw new LimitError(run.exceeded, job.limits);
      if (run === undefined && job.yielding !== undefined) await job.yielding.wait();
      if (run === undefined) await job.runner.beforeRerun();
      else if (run.wanted === undefined) return run;
      else await definitely(this.#loadListings(job, run.wanted));
    }
  }

  /** The job holds no key meanwhile. Unless its client has chosen a timeout, only the limit on a large transaction's time applies. */
  async #loadListings(job: Job<unknown>, wanted: readonly ListingQuery[]): Promise<void> {
    if (job.sender !== undefined)
      throw definite('TOO_LARGE', 'only its sender may list keys for a transaction');
    // In a shared attempt it could use the keys of others, which would not correct its listings.
    job.isAlone = true;
    const { deadline } = job;
    const listings = job.listingSource();
    const checkTime = (): void => {
      if (deadline.remainingMs <= 0 || deadline.elapsedMs > this.limits.totalMs) throw deadline.error;
    };
    const resume = job.isPatient ? deadline.suspend() : undefined;
    // Its own intents would each cost a read, and would count as keys.
    const released = Promise.allSettled([job.smallCleanUp, ...job.cleanUps]);
    await deadline.wait(released.then(() => listings.load(wanted, checkTime))).finally(resume);
    // It will probably use these keys, so a small attempt would lock thousands in vain.
    if (!job.isReadOnly && listings.keyCount > job.limits.keysMax && job.mayExceed('keysMax'))
      throw new LimitError('keysMax', job.limits);
  }

  /** @returns undefined if the run was void. */
  #runOnce<R>(job: Job<R>): Promise<Run<R> | undefined> {
    // Only an attempt makes the offer that the sender relies on.
    if (job.sender !== undefined) return this.#writer.run(job);
    if (job.isLarge && job.keys.size > 0) return this.#write(job);
    if (job.isReadOnly || job.keys.size === 0) return definitely(this.#read(job));
    if (job.keys.size === 1) return this.#updateOneKey(job);
    // A node that is no member has no feature level, and its first step reports the real cause.
    if (this.#isEnabled || this.#coordinator.placement.epoch === 0) return this.#write(job);
    throw definite('BAD_REQUEST', NEEDS_LEVEL);
  }

  /** Locking an absent key leaves a tombstone, so on full replicas only a transaction that is likely to commit may lock. */
  async #write<R>(job: Job<R>): Promise<Run<R> | undefined> {
    // A large attempt makes the trial itself, with far less memory than a snapshot.
    if (job.room === 'refused' && job.isLarge) job.room = 'unneeded';
    if (job.room === 'refused') {
      const trial = await definitely(this.#read(job));
      if (trial === undefined || trial.writes.size === 0) return trial;
      job.room = 'unneeded';
    }
    try {
      const run = await this.#writer.run(job);
      return run?.exceeded === 'keysMax' && !job.mayExceed('keysMax') && job.dropPredictedKeys()
        ? undefined
        : run;
    } catch (error) {
      if (error instanceof LimitError && job.mayExceed(error.limit)) throw error;
      const code = error instanceof KvError && error.definite ? error.code : undefined;
      if (code === 'TOO_LARGE' && job.dropPredictedKeys()) return undefined;
      const isFull = code === 'NO_SPACE' && !(error instanceof OutOfMemory) && !job.isSplittableDelete;
      if (!isFull || job.room !== 'assumed' || this.#parts.registers.featureLevel < LASTING_MARKS_LEVEL)
        throw error;
      job.room = 'refused';
      job.isAlone = true;
      return undefined;
    }
  }

  /** The watches are checked after the reads, so they held at the snapshot's instant too. */
  async #read<R>(job: Job<R>): Promise<Run<R> | undefined> {
    const { registers } = this.#parts;
    const names = [...job.keys.keys()];
    const { states, wallMs } = await this.#snapshotOf(job);
    const startMs = this.#clock.monotonicMs();
    const areUnchanged = await allOf([...job.watched], ([name, watch]) =>
      readWatched(registers, latin1Bytes(name), watch, { ...job.requester, waitsForIntents: true }, (found) =>
        isUnchanged(found, watch),
      ),
    );
    this.#excuseWait(job, startMs);
    if (areUnchanged.includes(false)) return WATCH_CHANGED;
    const byName = new Map(names.map((name, i) => [name, states[i]!]));
    const run = await job.runner.runOnSnapshot(byName, wallMs);
    if (run !== undefined && job.room === 'refused') registers.requireRoom(byName, run.writes);
    return run;
  }

  async #snapshotOf(job: Job<unknown>): Promise<TimedStates> {
    const keys = [...job.keys.values()];
    const timed = (states: FoundKey[]): TimedStates => ({ states, wallMs: this.#clock.wallMs() });
    if (keys.length === 0) return timed([]);
    if (keys.length === 1) {
      const copy = (found: FoundKey): TimedStates => {
        job.memory?.cover(heldBytesOf(found.value));
        return timed([copyOf(found)]);
      };
      const options = {
        waitsForIntents: true,
        timeoutMs: job.timeoutMs,
        account: job.memory?.reads,
        isPatient: job.memory?.isPatient,
      };
      const startMs = this.#clock.monotonicMs();
      const states = await this.#parts.registers.read(keys[0]!, copy, options);
      this.#excuseWait(job, startMs);
      return states;
    }
    const mayLock = job.mayExceed('keysMax') && keys.length <= this.limits.large.keysMax;
    const keysMax = Math.min(CLAIMED_KEYS_MAX, mayLock ? job.limits.keysMax : Infinity);
    const snapshot = new Snapshot(this.#parts, keys, job.deadline, job.memory);
    // Writers cannot be held back from so many keys, or by older members.
    const states = await snapshot.atOneInstant(keys.length > keysMax || !this.#isEnabled);
    if (states === undefined && mayLock) throw new LimitError('keysMax', job.limits);
    return states ?? snapshot.together(undefined);
  }

  /** A single-key step waits for a holder under a deadline of its own. After a long one, the job's starts afresh too. */
  #excuseWait(job: Job<unknown>, sinceMs: number): void {
    const isLong = this.#clock.monotonicMs() - sinceMs >= this.#parts.contention.waits.longMs;
    if (isLong && job.memory?.isPatient === true) job.deadline.restart();
  }

  async #updateOneKey<R>(job: Job<R>): Promise<Run<R> | undefined> {
    const { registers } = this.#parts;
    const [name, key] = job.firstKey;
    const startMs = this.#clock.monotonicMs();
    const { account, isPatient } = job.requester;
    if (!this.claims.isEmpty && !job.hasClaim) {
      const ref = registers.keyRef(key);
      if (this.claims.holdsWrite(ref, key.length))
        await this.claims.released(ref, key.length, job.timeoutMs, job.requester);
      this.#excuseWait(job, startMs);
    }
    if (job.isLong || job.runner.pages.loads >= LOCK_AFTER_LOADS || this.#writer.attracts(job))
      return this.#write(job);
    const watch = job.watched.get(name);
    const updating = (job.settles ? this.#settled : registers).update<Run<R> | undefined>(
      key,
      (found, nowMs) => {
        if (watch !== undefined && !isUnchanged(found, watch)) return { result: WATCH_CHANGED };
        const run = job.runner.run(new Map([[name, found]]), nowMs);
        if (run !== undefined && job.mustYield(run, () => found)) return { result: undefined };
        return { next: run?.writes.get(name), result: run };
      },
      {
        waitsForIntents: true,
        timeoutMs: job.timeoutMs,
        wantsFoundVersion: job.returnsVersions,
        account,
        isPatient,
      },
    );
    try {
      const run = await updating;
      this.#excuseWait(job, startMs);
      if (run === undefined && job.runner.lacksPages) await job.runner.loadPages();
      return run;
    } finally {
      job.runner.pages.release();
    }
  }
}

/** A reader changes nothing, even if one of its steps may have rewritten a key or resolved an intent. */
async function definitely<T>(reading: Promise<T>): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    throw error instanceof KvError && !error.definite ? definite(error.code, error.message, error) : error;
  }
}
