/**
 * Strictly serializable transactions on any keys, built on single-key reads and atomic operations
 * (`src/docs/transactions.md`). This file connects the parts. `job-loop.ts` runs each transaction, and `next-run.ts` decides its steps.
 */

import { newCounters, TRANSACTION_COUNTERS } from '../base/counters.ts';
import { deletedBy } from '../base/deleted-keys.ts';
import { assert, KEY_HELD, KvError } from '../base/errors.ts';
import { CLAIMED_KEYS_MAX, REQUEST_TIMEOUT_MS_MAX } from '../base/limits.ts';
import type { FoundKey } from '../ops/key-view.ts';
import type { Clock } from '../ports/clock.ts';
import { within } from '../ports/pause.ts';
import type { Random } from '../ports/random.ts';
import type { Worker } from '../ports/worker.ts';
import type { IntentWait } from '../replication/coordinator/blocked-requests.ts';
import type { Coordinator } from '../replication/coordinator.ts';
import type { RemotePeer } from '../replication/peer.ts';
import type { LeaseContext } from '../replication/transfers/leased-tree.ts';
import type { KeyHasher } from '../ring/hash.ts';
import { MAINTENANCE_TERMS, type RequestTerms } from '../scheduling/request-terms.ts';
import type { RpcHandler } from '../wire/peer-rpc.ts';
import { LargeAdmission } from './admission.ts';
import type { Claims } from './contention/claims.ts';
import { Contention } from './contention/contention.ts';
import { Precedence } from './contention/precedence.ts';
import type { WaitGraph } from './contention/wait-graph.ts';
import { Deadline } from './deadline.ts';
import { DeleteReleases } from './delete-releases.ts';
import { Forwarder } from './forwarding/forwarder.ts';
import { Inquiries } from './forwarding/inquiries.ts';
import { Receiver } from './forwarding/receiver.ts';
import { Job, type JobCaller, type JobParts, jobTermsOf } from './job.ts';
import { definitely, JobLoop } from './job-loop.ts';
import { KeyWait } from './key-wait.ts';
import type { LargeLockParts } from './large/large-locks.ts';
import type { TransactionLimits } from './limits.ts';
import { type LocalRecords, LocalStates } from './local-states.ts';
import { LongQueue } from './long/queue.ts';
import { nextRun } from './next-run.ts';
import type { ProgramHost } from './program.ts';
import { Lanes } from './protocol/lanes.ts';
import { RecordTrees } from './protocol/record-trees.ts';
import { Registers } from './protocol/registers.ts';
import { RememberedStates } from './protocol/remembered-states.ts';
import { Steps } from './protocol/steps.ts';
import type { TransactionOutcome, TransactionRequest } from './request.ts';
import { Resolver } from './resolver.ts';
import type { Finished } from './run-end.ts';
import { SettledUpdates } from './settled-updates.ts';
import { Speculator } from './sharing/speculation.ts';
import { Snapshot, type SnapshotOptions, type SnapshotParts } from './snapshot.ts';
import { Writer } from './writer.ts';
import type { Waiters } from './yielding.ts';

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
  /** The simulator delays them. */
  readonly steps: Steps;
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
    this.steps = steps;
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
      admission: new LargeAdmission(clock, counters),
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
    const deleted = run.deleted ?? deletedBy(run.writes);
    if (deleted !== undefined) (job.sender ?? caller.deleter)?.onDeleted(deleted, meter.nowMs() - startMs);
    const delivered = job.publish(run);
    if (delivered !== undefined) await delivered;
    if (job.isSplittableDelete) await this.deleteReleases.beforeReply(job);
    return run.outcome();
  }

  /** Reads one key from at least a majority, after any transaction that holds it, and also during a load. See {@link Registers.read}. */
  read<T>(key: Uint8Array, pick: (found: FoundKey) => T): Promise<T> {
    return this.#parts.registers.read(key, pick, { waitsForIntents: true, terms: MAINTENANCE_TERMS });
  }

  /** A snapshot for a caller that needs no view, and so has none of its limits. See {@link Snapshot.atOneInstant}. @throws KvError */
  async readTogether(
    keys: readonly Uint8Array[],
    timeoutMs: number,
    options: SnapshotOptions,
  ): Promise<FoundKey[] | undefined> {
    const snapshot = new Snapshot(this.#parts, keys, this.#deadlineIn(timeoutMs), options);
    return (await definitely(snapshot.atOneInstant(keys.length > CLAIMED_KEYS_MAX)))?.states;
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
