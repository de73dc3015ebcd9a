/**
 * Strictly serializable transactions on any keys, built on single-key reads and atomic operations
 * (`src/docs/transactions.md`). This file connects the parts. `job-loop.ts` runs each transaction, and `next-run.ts` decides its steps.
 */

import { newCounters, TRANSACTION_COUNTERS } from '../base/counters.js';
import { assert, KEY_HELD, KvError } from '../base/errors.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.js';
import type { FoundKey } from '../ops/key-view.js';
import type { Clock } from '../ports/clock.js';
import { within } from '../ports/pause.js';
import type { Random } from '../ports/random.js';
import type { Worker } from '../ports/worker.js';
import type { IntentWait } from '../replication/coordinator/blocked-requests.js';
import type { Coordinator } from '../replication/coordinator.js';
import type { RemotePeer } from '../replication/peer.js';
import type { LeaseContext } from '../replication/transfers/leased-tree.js';
import type { KeyHasher } from '../ring/hash.js';
import type { RequestTerms } from '../scheduling/request-terms.js';
import type { ResultMemory } from '../scheduling/result-memory.js';
import type { Version } from '../version/version.js';
import type { RpcHandler } from '../wire/peer-rpc.js';
import { LargeAdmission } from './admission.js';
import type { Claims } from './contention/claims.js';
import { Contention } from './contention/contention.js';
import { Precedence } from './contention/precedence.js';
import type { WaitGraph } from './contention/wait-graph.js';
import { Deadline } from './deadline.js';
import { DeleteReleases } from './delete-releases.js';
import { Forwarder } from './forwarding/forwarder.js';
import { Inquiries } from './forwarding/inquiries.js';
import { Receiver } from './forwarding/receiver.js';
import { Job, type JobCaller, type JobParts, jobTermsOf } from './job.js';
import { definitely, JobLoop } from './job-loop.js';
import { KeyWait } from './key-wait.js';
import type { LargeLockParts } from './large/large-locks.js';
import type { TransactionLimits } from './limits.js';
import { type LocalRecords, LocalStates } from './local-states.js';
import { LongQueue } from './long/queue.js';
import { nextRun } from './next-run.js';
import type { ProgramHost } from './program.js';
import { Lanes } from './protocol/lanes.js';
import { RecordTrees } from './protocol/record-trees.js';
import { Registers } from './protocol/registers.js';
import { RememberedStates } from './protocol/remembered-states.js';
import { Steps } from './protocol/steps.js';
import type { TransactionOutcome, TransactionRequest } from './request.js';
import { Resolver } from './resolver.js';
import type { Finished } from './run-end.js';
import { SettledUpdates } from './settled-updates.js';
import { Speculator } from './sharing/speculation.js';
import { Snapshot, type SnapshotParts } from './snapshot.js';
import { Writer } from './writer.js';
import type { Waiters } from './yielding.js';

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
  /** Whether this node is slow itself. */
  readonly isSlow: () => boolean;
  readonly recentVersionTime: SnapshotParts['recentVersionTime'];
  readonly limits: TransactionLimits;
  readonly worker: Worker;
  readonly isOutOfMemory: LargeLockParts['isOutOfMemory'];
}

const OVERDUE = 'the transaction timed out, and had no effect';

export class Transactions {
  readonly counters = newCounters(TRANSACTION_COUNTERS);
  readonly claims: Claims;
  readonly waitGraph: WaitGraph;
  readonly longQueue: LongQueue;
  readonly deleteReleases: DeleteReleases;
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
  readonly #writer: Writer;
  readonly #forwarder: Forwarder;
  readonly #receiver: Receiver;
  readonly #loop: JobLoop;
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
    const resolver = new Resolver(clock, steps, contention.running, () => counters.resolved++);
    const lanes = new Lanes({
      clock,
      random,
      isLocal: (key) => registers.isLocal(key),
      steps,
      roundTrips,
    });
    this.claims = contention.claims;
    this.waitGraph = contention.waits.graph;
    const local = new LocalStates(options.records, registers, remembered);
    this.longQueue = new LongQueue(options.worker, clock, coordinator.memory);
    this.deleteReleases = new DeleteReleases(clock);
    this.#jobParts = {
      clock,
      resolver,
      contention,
      queue: this.longQueue,
      random,
      registers,
      local,
      counters,
      pages: coordinator.pages,
      work: coordinator.work,
      roundTrips,
      limits: this.limits,
      enabledEvents: () => coordinator.events?.enabled,
      publishEvents: (events, id) => coordinator.events?.publish(events, 'cluster', id),
    };
    this.#clock = clock;
    this.#coordinator = coordinator;
    this.#parts = { clock, registers, resolver, contention, recentVersionTime };
    this.#lanes = lanes;
    const settled = new SettledUpdates({ clock, random, coordinator, registers });
    const parts = { clock, random, roundTrips, steps, lanes, resolver, contention, counters };
    this.inquiries = new Inquiries(clock, random, contention.members);
    this.#forwarder = new Forwarder({ ...parts, inquiries: this.inquiries });
    this.#receiver = new Receiver(this.inquiries, () => this.programHost);
    const speculator = new Speculator(local);
    this.#writer = new Writer({
      ...parts,
      speculator,
      coordinator,
      isOutOfMemory: options.isOutOfMemory,
      forwarder: this.#forwarder,
    });
    this.#loop = new JobLoop({
      ...this.#parts,
      settled,
      limits: this.limits,
      writer: this.#writer,
      admission: new LargeAdmission(counters),
    });
  }

  /** @throws KvError, or what the request's function throws. */
  async run<R>(request: TransactionRequest<R>, caller: JobCaller): Promise<TransactionOutcome<R>> {
    const { meter } = this.#coordinator;
    const { origin } = caller.terms;
    const startMs = meter.nowMs();
    const timeoutMs = jobTermsOf(request, caller.terms).counts('long work')
      ? request.timeoutMs
      : Math.min(request.timeoutMs || Infinity, this.limits.stallMs);
    const job = new Job(++this.#jobs, request, caller, this.#deadlineIn(timeoutMs), this.#jobParts);
    // A job whose client has claimed the keys does not yield, because the claim would hold the waiters back.
    if (this.waiters?.isEmpty === false && request.isForWaiter !== true && !job.hasClaim)
      job.yieldTo(this.waiters);
    let run: Finished<R>;
    try {
      let step = nextRun(job, 'at start', { kind: 'arrived' });
      if (step.kind === 'run') step = await this.#loop.runSmall(job);
      if (step.kind === 'become large') step = await this.#loop.runLarge(job);
      if (step.kind === 'fail') throw step.error;
      assert(step.kind === 'reply', 'a large job replies or fails');
      run = step.run as Finished<R>;
    } catch (error) {
      if (error instanceof KvError && caller.memory?.mayRetry(error) !== true)
        meter.onAtomic(origin, startMs, error);
      // The sender of a forwarded job may still learn the outcome.
      if (error instanceof KvError && !error.definite && !job.isForwarded)
        this.#coordinator.events?.onLoss(job.keys.keys());
      throw error;
    } finally {
      job.runner.end();
    }
    meter.onAtomic(origin, startMs, undefined);
    const delivered = job.publish(run);
    if (delivered !== undefined) await delivered;
    if (job.isSplittableDelete) await this.deleteReleases.beforeReply(job);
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
  waitFor(key: Uint8Array, deadlineMs: number, terms: RequestTerms): IntentWait {
    const deadline = new Deadline(this.#clock, deadlineMs, KEY_HELD, this.#coordinator.roundTrips);
    return new KeyWait(this.#parts, key, deadline, terms);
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

  #deadlineIn(timeoutMs: number | undefined): Deadline {
    const ms = Math.min(timeoutMs || REQUEST_TIMEOUT_MS_MAX, REQUEST_TIMEOUT_MS_MAX);
    return new Deadline(this.#clock, this.#clock.monotonicMs() + ms, OVERDUE, this.#coordinator.roundTrips);
  }
}
