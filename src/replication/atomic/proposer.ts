/**
 * The proposer: runs one batch of atomic (read-modify-write) operations on one key. The protocol is CASPaxos (Rystsov
 * 2018), in which a *ballot* is the version `(time, node)` that the result will have. See
 * `src/docs/atomic-operations.md`.
 *
 * Replies and a periodic sweep drive {@link Proposer.step} through three phases:
 *
 * 1. `new`: take a ballot above every version seen so far.
 * 2. `prepare` ({@link PrepareRound}): a majority promises to accept nothing below the ballot, and returns its records.
 *    The newest is the *base*. Unless a majority already holds it, it is first written back with its own version,
 *    while the promises stand. CASPaxos lacks this step; here the base may be a plain write, whose coordinator must not
 *    conclude that it failed after a result was computed from it.
 * 3. `accept` ({@link AcceptRound}): apply the batch to the base, and write the result at the ballot like any other
 *    record. It is *committed* once a majority has accepted it. A batch that changes nothing skips this phase if the
 *    base is committed.
 *
 * The {@link FastPath} skips `prepare` if this node committed the key's last version. It proposes the immediately
 * following version, so no write can come in between, and replicas that hold a newer one reject it.
 *
 * A rejected ballot or a dead proposal returns to `new`. A proposal is *dead* when so many replicas deny ever accepting
 * it that no majority can. Invariant: a batch runs again only if its last proposal is dead. This is safe because a
 * majority records a version before any read returns it or any proposer builds on it, and none of that majority denies
 * it afterwards. If a proposal is neither committed nor dead, the batch fails with an *indeterminate* error: it may have
 * taken effect.
 *
 * The main path comes first below; then void runs (`batch-pages.ts`), lost attempts ({@link Attempts}), slot moves ({@link decideCrossing}) and timeouts.
 * The batch deduplicates requests by the record's receipts.
 */
import { latin1 } from '../../base/bytes.ts';
import { type ErrorCode, LOADING } from '../../base/errors.ts';
import { majority, quorumOf } from '../../membership/config/cluster-config.ts';
import { onKey } from '../../ops/key-events.ts';
import type { KeyState } from '../../ops/key-view.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Version } from '../../version/version.ts';
import { AcceptRound, type FirstRound } from '../coordinator/accept-round.ts';
import { Objections } from '../coordinator/objections.ts';
import { passesLoad, Request, type RequestContext } from '../coordinator/request.ts';
import { DONE, FAILED, RESEND, WAIT } from '../coordinator/write-quorum.ts';
import type { Reply } from '../reply.ts';
import { Attempts } from './attempts.ts';
import { type AtomicBatch, type Step, VoidRun } from './batch.ts';
import type { LoadOutcome } from './batch-pages.ts';
import { decideCrossing } from './crossing.ts';
import { PrepareRound } from './prepare-round.ts';
import { COMPUTE, REJECTED, WRITE_BACK } from './promise-quorum.ts';
import { afterFlush, Proposal, type ProposerContext } from './proposal.ts';

/** How long a committed proposal waits for the acceptances that a W above a majority adds. */
const EXTRA_WAIT_MS_MAX = 250;
const EXTRA_WAIT_ROUND_TRIPS = 2;

export class Proposer extends Request {
  readonly #shared: ProposerContext;
  readonly #objections = new Objections();
  readonly #prepare = new PrepareRound(this, this.context, this.#objections, (bytes) =>
    this.#trackSize(bytes),
  );
  readonly #accept = new AcceptRound(this, this.context, this.#objections);
  readonly #proposal: Proposal;
  readonly #attempts: Attempts;
  #batch!: AtomicBatch;
  #phase: 'new' | 'prepare' | 'accept' = 'new';
  /** When a sweep first found the proposal committed (monotonic). */
  #committedAtMs: number | undefined;
  /** The run whose pages are being loaded. The phase and its promises stand meanwhile. */
  #loading: VoidRun | undefined;

  constructor(context: RequestContext, shared: ProposerContext) {
    super(context);
    this.#shared = shared;
    this.#proposal = new Proposal(this, context, shared);
    this.#attempts = new Attempts(this, context, shared.fastPath);
  }

  start(key: KeyRef, batch: AtomicBatch, timeoutMs: number): void {
    // The load limit must see the wait as latency, although the operations' deadlines include it already.
    const { waitedMs } = batch;
    this.init(key, timeoutMs + waitedMs, batch, 0, waitedMs);
    this.context.counters.atomics++;
    this.#batch = batch;
    this.#attempts.reset();
    this.#objections.reset();
    this.#committedAtMs = undefined;
    this.#phase = 'new';
    if (this.context.placement.isLoading) this.#refuseClients();
    // The key may have become contended while the operations were queued.
    this.#attempts.reroute(batch);
    if (batch.isEmpty) return this.#abandon();
    this.#startOver();
  }

  #startOver(): void {
    this.#phase = 'new';
    this.#prepare.reset();
    this.proceed();
  }

  override onReply(replica: number, reply: Reply): void {
    const mayChangeDecision =
      this.#phase === 'accept'
        ? this.#accept.onReply(replica, reply) !== 'ignored'
        : this.#prepare.onReply(replica, reply);
    if (mayChangeDecision) this.proceed();
  }

  protected override step(): void {
    if (this.#loading !== undefined) return;
    if (this.context.clock.monotonicMs() < this.#attempts.backoffUntilMs) return;
    if (this.#phase === 'new') this.#begin();
    else if (this.#phase === 'prepare') this.#afterPrepare();
    else this.#afterAccept();
  }

  #begin(): void {
    const { context } = this;
    const live = this.countLive();
    if (live < this.#majority()) return this.awaitsLinks ? undefined : this.#failUnavailable(live);
    if (this.#shared.flushFences.holds(this.key)) return;
    if (this.#attempts.count++ === 0 && this.#tryFastPath()) return;
    const timeMin = this.#attempts.count === 1 ? 0 : this.retryTimeMin();
    const time = context.hybridClock.issue(
      Math.max(this.#objections.highestTime, this.#batch.highestStamp(), timeMin),
    );
    if (time === 0) return this.onClockNotReady();
    this.#phase = 'prepare';
    context.counters.atomicRounds++;
    this.#prepare.start({ time, node: this.#shared.fastPath.node ?? context.versionNode });
  }

  #afterPrepare(): void {
    switch (this.#prepare.decide()) {
      case COMPUTE:
        return this.#onPromised();
      case WRITE_BACK:
        return this.#prepare.writeBackBase();
      case REJECTED:
        return this.#onRejected();
    }
  }

  /** A majority has promised and has recorded the base. Runs the batch, and proposes its result. */
  #onPromised(): void {
    const prepare = this.#prepare;
    const { base, watermark } = prepare.quorum;
    // The result needs a later time than its base: two nodes can issue the same time, but locks compare fencing tokens
    // by time alone.
    if (base.time === prepare.ballot.time) {
      this.#objections.raise(prepare.ballot);
      prepare.release();
      return this.#retry();
    }
    if (this.#batch.isEmpty) return this.#abandon();
    this.#attempts.onBase(base);
    const onBase = this.#proposal.stepOn(prepare.base, base, prepare.ballot, watermark);
    const step = afterFlush(onBase, this.#proposal.fenceAbove(base, prepare));
    let changed = this.#batch.run(step);
    if (changed instanceof VoidRun) return this.#load(changed, base);
    if (changed === undefined && (!prepare.canReplyFromBase || step !== onBase))
      changed = this.#proposal.rewritten(step.found, this.#batch);
    if (changed !== undefined) return this.#propose(changed, step, 'prepare');
    prepare.release();
    this.#succeed(step.found.version, false);
  }

  /** Proposes without a prepare round. @returns false if the batch needs one. */
  #tryFastPath(): boolean {
    const { replica } = this.context;
    const { fastPath } = this.#shared;
    const base = this.#proposal.fastBase(this.epoch, this.#batch.highestStamp(), this.#batch.ignoresLag);
    if (base === undefined) return false;
    const held = replica.acceptor.heldAt(this.key, base.version);
    if (held === undefined) return false;
    const { watermark } = this.#prepare.quorum;
    const step = this.#proposal.stepOn(held, base.version, fastPath.after(base), watermark);
    if (!fastPath.allows(step.found)) return false;
    const changed = this.#batch.run(step);
    if (changed === undefined) return false;
    if (changed instanceof VoidRun) {
      // Nothing was sent, so the repetition may take the fast path too.
      this.#attempts.count = 0;
      this.#load(changed, base.version);
    } else this.#propose(changed, step, 'none');
    return true;
  }

  #propose(state: KeyState, step: Step, firstRound: FirstRound): void {
    const { context } = this;
    const pages = this.#proposal.build(this.#accept.record, state, step);
    this.#accept.pages = pages;
    this.#trackSize(this.#accept.record.length + (pages?.bytes ?? 0));
    this.#prepare.close();
    context.renew(this);
    this.#phase = 'accept';
    context.counters.atomicRounds++;
    this.#accept.start(this.#acceptancesWanted(), firstRound);
  }

  #afterAccept(): void {
    const { isCrossing } = this.#accept;
    const decision = this.#accept.decide();
    if (decision === DONE || (this.#isCommitted() && (isCrossing || decision !== WAIT))) this.#onCommitted();
    else if (isCrossing) this.#afterCrossing();
    // The proposal is dead, so the batch can run again under a new ballot.
    else if (decision === RESEND) this.#retry();
    else if (decision !== WAIT) this.#failUncommitted(decision === FAILED);
  }

  #onCommitted(): void {
    if (!this.#accept.isCrossing && !this.#batch.isBounded) this.#proposal.keepAsBase(this.epoch);
    this.#succeed(this.#proposal.contentVersion, this.#proposal.allowsFastPath);
  }

  #succeed(version: Version, isFast: boolean): void {
    const { clock, meter } = this.context;
    meter.operations.atomic.quorumWaits.record(clock.monotonicMs() - this.startMs);
    const { fieldEvents } = this.#batch;
    if (fieldEvents !== undefined) this.context.events?.publish(onKey(latin1(this.key.key()), fieldEvents));
    this.#batch.succeed(version, isFast);
    this.finish();
  }

  // Void runs.

  #load(run: VoidRun, base: Version): void {
    this.#loading = run;
    void this.#proposal
      .pages()
      .load(run, base)
      .then((outcome) =>
        // Outside the promise, so that an exception ends the node as in any other step.
        this.context.clock.defer(() => this.#onLoaded(run, outcome)),
      );
  }

  #onLoaded(run: VoidRun, outcome: LoadOutcome): void {
    if (this.#loading !== run) return;
    this.#loading = undefined;
    if (outcome === 'prepare') {
      if (this.#phase === 'prepare') this.#prepare.release();
      this.#prepare.close();
      // The fast path would find the same base.
      this.#attempts.count ||= 1;
      this.#phase = 'new';
    } else if (outcome !== 'run' && this.#batch.remove(run.operation))
      run.operation.onError(outcome.code, outcome.message, this.#isDefinite());
    if (this.#batch.isEmpty) this.#abandon();
    else this.proceed();
  }

  // Lost attempts.

  /** A majority will not promise this ballot. */
  #onRejected(): void {
    this.#prepare.release();
    this.#attempts.onConflict();
    const { refusal } = this.#objections;
    if (refusal !== undefined && this.#prepare.eligible < this.#majority())
      return this.fail(refusal.code, refusal.message, true);
    const live = this.countLive();
    if (live < this.#majority()) return this.#failUnavailable(live);
    this.#retry();
  }

  /** No attempt has committed. */
  #retry(): void {
    if (this.#phase === 'accept' && !this.#accept.quorum.isNowhere) this.#attempts.mayHaveBeenSeen = true;
    // The proposal stays dead only if it is never resent: a replica that denied it because of another ballot may accept
    // a second copy once that ballot is released. It could then become a base, and its batch would take effect twice.
    this.#accept.close();
    this.#phase = 'new';
    this.context.hybridClock.observe(this.#objections.highestTime);
    this.#attempts.onLost(this.#batch);
    if (this.#batch.isEmpty) this.#abandon();
    else if (!this.#attempts.backOff()) this.#begin();
  }

  // Loads.

  /** The load has begun while the operations were queued. */
  #refuseClients(): void {
    for (const { operation } of this.#batch.waiting)
      if (!passesLoad(this.key, operation.terms) && this.#batch.remove(operation))
        operation.onError('LOADING', LOADING, true);
  }

  protected override onLoad(): void {
    this.#releaseUnderNewEpoch();
    this.fail('LOADING', LOADING, this.#isDefinite());
  }

  // Slot moves.

  /** Promises from the previous replica set do not count in the new one. A proposal already sent may have been accepted. */
  protected override onMoved(): void {
    if (this.#phase !== 'accept') return this.#restartOnNewReplicas();
    if (this.#accept.isCrossing) return;
    this.#accept.startCrossing();
    this.#accept.dropBlocked();
    this.proceed();
  }

  #afterCrossing(): void {
    switch (decideCrossing(this.#accept, this.context, this.slot)) {
      case 'restart':
        return this.#restartOnNewReplicas();
      case 'resume':
        return this.#resumeOnNewReplicas();
      case 'indeterminate':
        return this.fail(
          'QUORUM_CONTESTED',
          `the replicas of ${this.keyText()} changed during the write`,
          false,
        );
    }
  }

  /** Nodes that are still replicas accept the release only under the new epoch. */
  #releaseUnderNewEpoch(): void {
    if (this.#phase !== 'prepare') return;
    this.epoch = this.context.placement.since(this.slot);
    this.#prepare.release();
  }

  #restartOnNewReplicas(): void {
    this.#releaseUnderNewEpoch();
    this.#accept.close();
    this.context.renew(this);
    this.lookUpReplicas();
    this.#objections.refusal = undefined;
    this.#startOver();
  }

  #resumeOnNewReplicas(): void {
    const accept = this.#accept;
    const acceptedBy = accept.acceptedBy();
    accept.keepLateHints();
    accept.close();
    this.context.renew(this);
    this.lookUpReplicas();
    accept.resume(this.#acceptancesWanted(), acceptedBy);
    this.proceed();
  }

  // Timeouts and failures.

  override onSweep(nowMs: number): void {
    if (this.#isCommitted()) {
      this.#committedAtMs ??= nowMs;
      const waitMs = this.context.roundTrips.waitMs(EXTRA_WAIT_MS_MAX, EXTRA_WAIT_ROUND_TRIPS);
      if (nowMs - this.#committedAtMs >= waitMs) return this.#onCommitted();
    }
    this.#batch.expire(nowMs, this.#isDefinite());
    if (this.#batch.isEmpty) return this.#abandon();
    if (nowMs < this.#attempts.backoffUntilMs) return;
    if (this.#phase === 'prepare') this.#prepare.resend();
    else if (this.#phase === 'accept') {
      this.#accept.onSweep(nowMs);
      if (!this.#accept.isCrossing) this.#accept.resend();
    }
    this.proceed();
  }

  protected override get neededReplicas(): number {
    return this.#majority();
  }

  protected override keepClientsUntil(untilMs: number): boolean {
    return this.#batch.owner.extend(this.#batch.waiting, untilMs);
  }

  override onDeadline(): void {
    if (this.#isCommitted()) return this.#onCommitted();
    if (this.#phase === 'prepare') this.#prepare.release();
    this.fail('QUORUM_TIMEOUT', `timed out waiting for a quorum for ${this.keyText()}`, this.#isDefinite());
  }

  /**
   * Ends the request once no operation of the batch is left: all have timed out, been forwarded, or been answered as
   * duplicates.
   */
  #abandon(): void {
    if (this.#phase === 'prepare') this.#prepare.release();
    this.#batch.end();
    this.finish();
  }

  #failUnavailable(live: number): void {
    const message = `${this.keyText()} needs ${this.#majority()} of its ${this.owners.length} replicas, ${live} can answer`;
    this.fail('QUORUM_UNAVAILABLE', message, true);
  }

  /** @param isDefinite false for a proposal that is neither committed nor dead. */
  #failUncommitted(isDefinite: boolean): void {
    const { code = 'QUORUM_CONTESTED', message = 'another operation may have superseded this one' } =
      this.#objections.refusal ?? {};
    const text = `${this.#accept.quorum.accepted} of ${this.#majority()} acks for ${this.keyText()}; ${message}`;
    this.fail(isDefinite ? code : 'QUORUM_CONTESTED', text, isDefinite);
  }

  protected override fail(code: ErrorCode, message: string, isDefinite: boolean): void {
    super.fail(code, message, isDefinite && !this.#attempts.mayHaveBeenSeen);
  }

  protected override finish(): void {
    this.#accept.close();
    this.#accept.record.release();
    this.#accept.pages = this.#loading = undefined;
    this.#proposal.close();
    this.#prepare.close();
    this.#prepare.releaseMemory();
    super.finish();
  }

  // Quorums and accounting. These are methods, because V8 reads a private getter through its runtime.

  #majority(): number {
    return majority(this.owners.length);
  }

  /** A majority decides. A larger W is awaited while its replicas respond, so that reads with a small R see the result. */
  #acceptancesWanted(): number {
    return Math.max(this.#majority(), quorumOf(this.context.placement.writeQuorum, this.owners.length));
  }

  #isCommitted(): boolean {
    return this.#phase === 'accept' && this.#accept.quorum.accepted >= this.#majority();
  }

  /** No proposal so far has taken effect, or ever will. */
  #isDefinite(): boolean {
    return !this.#attempts.mayHaveBeenSeen && (this.#phase !== 'accept' || this.#accept.quorum.isNowhere);
  }

  /** Charges the largest record that the batch has read or written against the coordinator's memory limits. */
  #trackSize(recordBytes: number): void {
    if (!this.isActive) return;
    const bytes = Math.max(this.trackedBytes, recordBytes);
    this.context.trackBytes(this, bytes);
    this.#batch.owner.onResize(bytes);
  }

  /** The metrics count each operation of the batch separately, not the request. */
  protected override get operation(): undefined {
    return undefined;
  }
}
