/**
 * The first half of a proposal whose accept round is a group's STAGE and COMMIT (`src/docs/atomic-operations.md`). It borrows the key
 * from this node's queue, and finds a base and a version as a {@link Proposer} does: on the fast path, or in a prepare round.
 *
 * It makes one attempt. After anything unusual it is *refused*, and the group ends before the key.
 */
import { majority } from '../../membership/config/cluster-config.ts';
import type { KeyState } from '../../ops/key-view.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { NODE_TERMS } from '../../scheduling/request-terms.ts';
import { holdsRoot, isProvisional } from '../../version/record.ts';
import type { RecordBytes } from '../../version/record-ref.ts';
import { COUNTER_LIMIT, NO_VERSION, type Version } from '../../version/version.ts';
import { Objections } from '../coordinator/objections.ts';
import { Request, type RequestContext } from '../coordinator/request.ts';
import { PromiseResponder } from '../promise-responder.ts';
import type { Reply } from '../reply.ts';
import type { Step } from './batch.ts';
import { PrepareRound } from './prepare-round.ts';
import { COMPUTE, REJECTED, WRITE_BACK } from './promise-quorum.ts';
import { afterFlush, Proposal, type ProposerContext } from './proposal.ts';
import type { AtomicQueues, Borrower, Loan } from './queues.ts';

/** A group sends a whole record for each change, so larger values run alone. */
export const GROUPED_RECORD_BYTES_MAX = 64 * 1024;

/** After a timeout, the command runs alone and may wait once more. */
const SHARE_OF_TIMEOUT = 1 / 2;

/** Well below the shortest tombstone grace period. A GC watermark that passed a staged record would refuse it, and keep the later ones. */
const FAST_BASE_AGE_MS_MAX = 10_000;

const NO_CLIENT = new PromiseResponder(NODE_TERMS, () => {});

export interface ReservationContext extends ProposerContext {
  readonly queues: AtomicQueues;
  /** Enters the request into the coordinator's table. */
  begin(request: Request): void;
}

export interface ReservationListener {
  /** The reservation has become `prepared`, `fast` or `refused`. It may be refused later too. */
  onChange(reservation: Reservation): void;
}

export class Reservation extends Request implements Borrower {
  state: 'queued' | 'preparing' | 'prepared' | 'fast' | 'refused' | 'staged' = 'refused';
  /** Its place among those of its group. */
  position = 0;
  readonly #shared: ReservationContext;
  readonly #objections = new Objections();
  readonly #prepare = new PrepareRound(this, this.context, this.#objections, (bytes) => this.#onSize(bytes));
  readonly #proposal: Proposal;
  #listener!: ReservationListener;
  #loan: Loan | undefined;
  #base: Version = NO_VERSION;
  #next: Version = NO_VERSION;
  #hasAskedForPromises = false;

  constructor(context: RequestContext, shared: ReservationContext) {
    super(context);
    this.#shared = shared;
    this.#proposal = new Proposal(this, context, shared);
  }

  get isReady(): boolean {
    return this.state === 'prepared' || this.state === 'fast';
  }

  /** The key is copied. The listener may be called during the call. */
  start(key: KeyRef, listener: ReservationListener): void {
    this.key.copyFrom(key);
    this.#listener = listener;
    this.state = 'queued';
    const cached = this.context.replica.acceptor.cached(key);
    const isSuitable = cached === undefined || suitsGroup({ bytes: cached, start: 0, length: cached.length });
    if (isSuitable && this.#shared.queues.lend(this.key, this)) return;
    this.state = 'refused';
    listener.onChange(this);
  }

  onLent(loan: Loan): void {
    const { context } = this;
    this.#loan = loan;
    this.state = 'preparing';
    this.#hasAskedForPromises = false;
    this.#shared.begin(this);
    this.init(this.key, context.roundTrips.requestTimeoutMs * SHARE_OF_TIMEOUT, NO_CLIENT, 0);
    context.counters.atomics++;
    this.#objections.reset();
    this.#prepare.reset();
    if (this.#shared.flushFences.holds(this.key)) this.#refuse();
    else if (!this.#tryFastPath()) this.proceed();
  }

  #tryFastPath(): boolean {
    const timeMin = this.context.hybridClock.current() - FAST_BASE_AGE_MS_MAX * COUNTER_LIMIT;
    const base = this.#proposal.fastBase(this.epoch, timeMin);
    const held = base && this.context.replica.acceptor.heldAt(this.key, base.version);
    if (held === undefined) return false;
    this.#prepare.base.copy(held.bytes, held.start, held.length);
    this.#onSize(held.length);
    this.#onBase('fast', base!.version, this.#shared.fastPath.after(base!));
    return true;
  }

  override onReply(replica: number, reply: Reply): void {
    if (this.state === 'preparing' && this.#prepare.onReply(replica, reply)) this.proceed();
  }

  protected override step(): void {
    if (this.state !== 'preparing') return;
    if (!this.#hasAskedForPromises) return this.#askForPromises();
    const prepare = this.#prepare;
    switch (prepare.decide()) {
      case COMPUTE:
        // The result needs a later time than its base, because locks compare fencing tokens by time alone.
        if (prepare.quorum.base.time === prepare.ballot.time) return this.#refuse();
        return this.#onBase('prepared', prepare.quorum.base, prepare.ballot);
      case WRITE_BACK:
        return suitsGroup(prepare.base) ? prepare.writeBackBase() : this.#refuse();
      case REJECTED:
        this.context.hybridClock.observe(this.#objections.highestTime);
        return this.#refuse();
    }
  }

  #askForPromises(): void {
    const { context } = this;
    const time = this.countLive() < this.neededReplicas ? 0 : context.hybridClock.issue(0);
    if (time === 0) return this.#refuse();
    this.#hasAskedForPromises = true;
    context.counters.atomicRounds++;
    this.#prepare.start({ time, node: this.#shared.fastPath.node ?? context.versionNode });
  }

  #onBase(state: 'prepared' | 'fast', base: Version, next: Version): void {
    if (base.time !== 0 && !suitsGroup(this.#prepare.base)) return this.#refuse();
    this.state = state;
    this.#base = base;
    this.#next = next;
    // The group ends it, whatever happens.
    this.deadlineMs = Number.POSITIVE_INFINITY;
    this.#listener.onChange(this);
  }

  /**
   * The inputs of the key's first operation. Call it when the group is staged, and only once.
   * @returns undefined if the group must end before the key.
   */
  take(): Step | undefined {
    if (!this.isReady) return undefined;
    const { flushFences } = this.#shared;
    // A flush would delete the record, and spare the earlier plain writes of the group, which take their versions now.
    if (flushFences.holds(this.key) || flushFences.between(this.key, this.#next.time) !== undefined)
      return undefined;
    const prepare = this.#prepare;
    const step = this.#proposal.stepOn(prepare.base, this.#base, this.#next, prepare.quorum.watermark);
    const isUsable =
      this.state === 'fast'
        ? this.#shared.fastPath.allows(step.found)
        : afterFlush(step, this.#proposal.fenceAbove(this.#base, prepare)) === step;
    if (!isUsable) return undefined;
    this.state = 'staged';
    this.#proposal.useUp(step);
    return step;
  }

  /** Ends it once a majority has stored a record of this state. */
  endCommitted(state: KeyState): void {
    this.#proposal.allowsFastPath = this.#shared.fastPath.allows(state);
    this.#proposal.keepAsBase(this.epoch);
    this.#end(true);
  }

  /** Ends it although a replica may hold a record of the key, or may yet store one. The promises must then stay. */
  endIndeterminate(): void {
    this.#end(false);
  }

  /**
   * Ends it if no replica can ever store a record of the key under this version. Calling it again does nothing.
   * @param hasSucceeded the group has confirmed a result that changed nothing. Other requests get more time only while some succeed.
   */
  release(hasSucceeded = false): void {
    if (this.state === 'queued') this.#shared.queues.withdraw(this.key);
    if (this.isActive && this.#hasAskedForPromises) {
      // After a move, the nodes that are still replicas accept the release only under the new epoch.
      this.epoch = this.context.placement.since(this.slot);
      this.#prepare.release();
    }
    this.#end(hasSucceeded);
  }

  #refuse(): void {
    this.release();
    this.#listener.onChange(this);
  }

  #end(hasSucceeded: boolean): void {
    const loan = this.#loan;
    this.state = 'refused';
    this.hasFailed = !hasSucceeded;
    this.#loan = undefined;
    this.#prepare.close();
    if (this.isActive) this.finish();
    loan?.onEnd(hasSucceeded);
  }

  #onSize(recordBytes: number): void {
    if (!this.isActive || recordBytes < this.trackedBytes) return;
    this.context.trackBytes(this, recordBytes);
    this.#loan!.onResize(recordBytes);
  }

  override onSweep(): void {
    if (this.state !== 'preparing') return;
    this.#prepare.resend();
    this.proceed();
  }

  /** Promises from the previous replica set do not count in the new one. Its replicas fence a record that is staged already. */
  protected override onMoved(): void {
    this.onDeadline();
  }

  override onDeadline(): void {
    if (this.state !== 'staged') this.#refuse();
  }

  protected override fail(): void {
    this.onDeadline();
  }

  protected override keepClientsUntil(): boolean {
    return false;
  }

  protected override get neededReplicas(): number {
    return majority(this.owners.length);
  }

  /** The metrics count each operation of the group separately. */
  protected override get operation(): undefined {
    return undefined;
  }
}

function suitsGroup({ bytes, start, length }: Omit<RecordBytes, 'view'>): boolean {
  return length <= GROUPED_RECORD_BYTES_MAX && !holdsRoot(bytes, start) && !isProvisional(bytes, start);
}
