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
 * Three further concerns appear below:
 *
 * - Retries. The record carries *receipts*, the replies to recent request ids, and the batch returns a receipt instead
 *   of running a request twice. A request's *stamp* is a time that its client chose; the result must be written at or
 *   above it. Older clients send *legacy ids* instead, which `#legacy` checks against replica memory.
 * - Slot moves. If the key's replica set changes, promises are void, and a proposal in flight is *crossing* to the new
 *   set.
 * - Contention. Repeated conflicts mark the key as contended, and its operations are then forwarded to one node.
 */
import { assert, type ErrorCode } from '../../base/errors.js';
import { majority, quorumOf } from '../../membership/cluster-config.js';
import { RECEIPTS_LEVEL, TRANSACTIONS_LEVEL } from '../../membership/feature-level.js';
import { type FoundKey, foundIn, type KeyState } from '../../ops/key-view.js';
import type { KeyRef } from '../../ring/key-ref.js';
import type { RecordBytes } from '../../version/record-ref.js';
import { COUNTER_LIMIT, compareVersions, NO_VERSION, type Version } from '../../version/version.js';
import { AcceptRound, type FirstRound } from '../coordinator/accept-round.js';
import { Objections } from '../coordinator/objections.js';
import { CLOCK_AHEAD, Request, type RequestContext } from '../coordinator/request.js';
import { growthOf, hasShortage, noRoomError } from '../coordinator/room.js';
import { DONE, FAILED, RESEND, WAIT } from '../coordinator/write-quorum.js';
import type { LegacyCheck } from '../legacy-hooks.js';
import { holders, isMoving } from '../peer.js';
import type { Reply } from '../reply.js';
import type { AtomicBatch, Step } from './batch.js';
import type { FastPath, FastPathBase } from './fast-path.js';
import { PrepareRound } from './prepare-round.js';
import { COMPUTE, REJECTED, WRITE_BACK } from './promise-quorum.js';
import { ReceiptTable } from './receipts/receipt-table.js';

/** Attempts that are retried without backoff. */
const IMMEDIATE_RETRIES = 3;
const BACKOFF_MS_MAX = 64;
/** A base that another proposer wrote this recently counts as contention. Slow rounds widen the window. */
const CONTENTION_MS = 50;
/** How long a committed proposal waits for the acceptances that a W above a majority adds. */
const EXTRA_WAIT_MS_MAX = 250;

/**
 * Creates the check of a batch's legacy ids, or returns undefined if it has none.
 * @param onReply called when a replica has replied to the check.
 */
export type LegacyCheckFactory = (batch: AtomicBatch, onReply: () => void) => LegacyCheck | undefined;

/** What the proposers of one coordinator share, besides the {@link RequestContext}. */
export interface ProposerContext {
  readonly fastPath: FastPath;
  readonly legacyCheck: LegacyCheckFactory | undefined;
}

export class Proposer extends Request {
  readonly #shared: ProposerContext;
  readonly #objections = new Objections();
  readonly #prepare = new PrepareRound(this, this.context, this.#objections, (bytes) =>
    this.#trackSize(bytes),
  );
  readonly #accept = new AcceptRound(this, this.context, this.#objections);
  #batch!: AtomicBatch;
  #phase: 'new' | 'prepare' | 'accept' = 'new';
  #ballot: Version = NO_VERSION;
  /** The version that clients see once the proposal is committed. */
  #contentVersion: Version = NO_VERSION;
  #attempts = 0;
  /** Monotonic. */
  #backoffUntilMs = 0;
  /** When a sweep first found the proposal committed (monotonic). */
  #committedAtMs: number | undefined;
  /**
   * A minority may hold an earlier, dead proposal, and a read with R = 1 may have returned it. No error is definite
   * then.
   */
  #mayHaveBeenSeen = false;
  #hasNotedContention = false;
  /** The base of the proposal, if this node committed it. */
  #ownBase: FastPathBase | undefined;
  /** Whether the proposed state allows the next batch to take the fast path. */
  #allowsFastPath = false;
  /** Undefined unless the batch has operations with legacy ids. */
  #legacy: LegacyCheck | undefined;
  readonly #onLegacyReply = () => {
    if (this.isActive && this.#phase === 'prepare') this.proceed();
  };
  readonly #noRoom = (before: KeyState, after: KeyState) =>
    noRoomError(this.key, this.owners, this.#majority, growthOf(before, after));

  constructor(context: RequestContext, shared: ProposerContext) {
    super(context);
    this.#shared = shared;
  }

  start(key: KeyRef, batch: AtomicBatch, timeoutMs: number): void {
    this.init(key, timeoutMs, batch, 0);
    this.context.counters.atomics++;
    this.#batch = batch;
    this.#attempts = 0;
    this.#objections.reset();
    this.#backoffUntilMs = 0;
    this.#committedAtMs = undefined;
    this.#mayHaveBeenSeen = false;
    this.#hasNotedContention = false;
    this.#legacy = this.#shared.legacyCheck?.(batch, this.#onLegacyReply);
    this.#startOver();
  }

  /** Charges the largest record that the batch has read or written against the coordinator's memory limits. */
  #trackSize(recordBytes: number): void {
    if (!this.isActive) return;
    const bytes = Math.max(this.trackedBytes, recordBytes);
    this.context.trackBytes(this, bytes);
    this.#batch.owner.onResize(bytes);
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

  override onSweep(nowMs: number): void {
    if (this.#isCommitted) {
      this.#committedAtMs ??= nowMs;
      if (nowMs - this.#committedAtMs >= EXTRA_WAIT_MS_MAX) return this.#onCommitted();
    }
    this.#batch.expire(nowMs, this.#isDefinite);
    if (this.#batch.isEmpty) return this.#abandon();
    if (nowMs < this.#backoffUntilMs) return;
    if (this.#phase === 'prepare') this.#prepare.resend();
    else if (this.#phase === 'accept') {
      this.#accept.onSweep(nowMs);
      if (!this.#accept.isCrossing) this.#accept.resend();
    }
    this.proceed();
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

  /** Promises from the previous replica set do not count in the new one. A proposal already sent may have been accepted. */
  protected override onMoved(): void {
    if (this.#phase !== 'accept') return this.#moveToNewReplicas();
    if (this.#accept.isCrossing) return;
    this.#accept.startCrossing();
    this.#accept.dropBlocked();
    this.proceed();
  }

  #moveToNewReplicas(): void {
    if (this.#phase === 'prepare') {
      // Nodes that are still replicas accept the release only under the new epoch.
      this.epoch = this.context.placement.since(this.slot);
      this.#prepare.release();
    }
    this.#accept.close();
    this.#legacy?.onDead();
    this.context.renew(this);
    this.lookUpReplicas();
    this.#objections.refusal = undefined;
    this.#startOver();
  }

  /**
   * Decides a proposal that was in flight when the replica set changed, after a short wait for outstanding replies.
   *
   * If a current or previous owner has accepted it, repair can deliver it to the new owners at any time, so it is safe
   * to send it to them. Without such a replica it is not, because the promises that protect it may not have been
   * transferred.
   */
  #afterCrossing(): void {
    const accept = this.#accept;
    const { quorum } = accept;
    if (quorum.isNowhere) return this.#moveToNewReplicas();
    const { clock, placement } = this.context;
    if (quorum.outstanding > 0 && !accept.isCrossingOver(clock.monotonicMs())) return;
    const acceptedBy = accept.acceptedBy();
    const isHeld = holders(placement, this.slot).some((peer) => acceptedBy.includes(peer));
    if (isHeld && this.#legacy === undefined) {
      accept.keepLateHints();
      accept.close();
      this.context.renew(this);
      this.lookUpReplicas();
      accept.resume(this.#acceptancesWanted, acceptedBy);
      this.proceed();
    } else if (quorum.outstanding === 0 || this.#legacy !== undefined)
      this.fail('QUORUM_CONTESTED', `the replicas of ${this.keyText()} changed during the write`, false);
  }

  override onDeadline(): void {
    if (this.#isCommitted) return this.#onCommitted();
    if (this.#phase === 'prepare') this.#prepare.release();
    this.fail('QUORUM_TIMEOUT', `timed out waiting for a quorum for ${this.keyText()}`, this.#isDefinite);
  }

  /** No proposal so far has taken effect, or ever will. */
  get #isDefinite(): boolean {
    return !this.#mayHaveBeenSeen && (this.#phase !== 'accept' || this.#accept.quorum.isNowhere);
  }

  get #majority(): number {
    return majority(this.owners.length);
  }

  get #isCommitted(): boolean {
    return this.#phase === 'accept' && this.#accept.quorum.accepted >= this.#majority;
  }

  /** A majority decides. A larger W is awaited while its replicas respond, so that reads with a small R see the result. */
  get #acceptancesWanted(): number {
    return Math.max(this.#majority, quorumOf(this.context.placement.writeQuorum, this.owners.length));
  }

  protected override step(): void {
    if (this.context.clock.monotonicMs() < this.#backoffUntilMs) return;
    if (this.#phase === 'new') this.#begin();
    else if (this.#phase === 'prepare') this.#afterPrepare();
    else this.#afterAccept();
  }

  #begin(): void {
    const { context } = this;
    const live = this.countLive();
    if (live < this.#majority) return this.awaitsLinks ? undefined : this.#failUnavailable(live);
    // Legacy ids rule out the fast path: read repair could spread the record to replicas that never saw the ids.
    if (this.#attempts++ === 0 && this.#legacy === undefined && this.#tryFastPath()) return;
    const time = context.hybridClock.issue(
      Math.max(this.#objections.highestTime, this.#batch.highestStamp()),
    );
    if (time === 0) return this.fail('CLOCK_NOT_READY', CLOCK_AHEAD, true);
    this.#ballot = { time, node: this.#shared.fastPath.node ?? context.versionNode };
    this.#phase = 'prepare';
    context.counters.atomicRounds++;
    this.#legacy?.onBallot(this.key, this.#ballot, this.owners);
    this.#prepare.start(this.#ballot, this.#legacy);
  }

  /**
   * Proposes without a prepare round. Like a one-phase write, this requires that every replica can report whether it
   * accepted the proposal.
   * @returns false if nothing was sent.
   */
  #tryFastPath(): boolean {
    const { replica, placement } = this.context;
    const { fastPath } = this.#shared;
    const base = fastPath.baseOf(this.key, this.epoch);
    if (base === undefined || isMoving(placement, this.slot)) return false;
    if (base.version.time < this.#batch.highestStamp()) return false;
    if (!this.maySkipFirstRound()) return false;
    const held = replica.acceptor.heldAt(this.key, base.version);
    if (held === undefined) return false;
    const step = this.#stepOn(held, base.version, fastPath.after(base));
    if (!fastPath.allows(step.found)) return false;
    const changed = this.#batch.run(step);
    if (changed === undefined) return false;
    this.#ballot = step.next;
    this.#propose(changed, step, 'none');
    return true;
  }

  /**
   * The inputs for running the batch on a base. Below the feature level with receipts, the next record has none, which
   * is always safe.
   */
  #stepOn(base: RecordBytes, version: Version, next: Version): Step {
    const { placement, clock } = this.context;
    const hasReceipts = placement.featureLevel >= RECEIPTS_LEVEL;
    const { watermark } = this.#prepare.quorum;
    const receipts = hasReceipts ? ReceiptTable.of(base, version, watermark) : undefined;
    const noRoom = hasShortage(this.owners) ? this.#noRoom : undefined;
    return {
      found: foundIn(base, version, watermark),
      base: version,
      receipts,
      next,
      nowMs: clock.wallMs(),
      noRoom,
    };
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

  /** A majority will not promise this ballot. */
  #onRejected(): void {
    this.#prepare.release();
    this.#noteContention();
    const { refusal } = this.#objections;
    if (refusal !== undefined && this.#prepare.eligible < this.#majority)
      return this.fail(refusal.code, refusal.message, true);
    const live = this.countLive();
    if (live < this.#majority) return this.#failUnavailable(live);
    this.#retry();
  }

  /** A majority has promised and has recorded the base. Runs the batch, and proposes its result. */
  #onPromised(): void {
    const prepare = this.#prepare;
    const { base } = prepare.quorum;
    // The result needs a later time than its base: two nodes can issue the same time, but locks compare fencing tokens
    // by time alone.
    if (base.time === this.#ballot.time) {
      this.#objections.raise(this.#ballot);
      prepare.release();
      return this.#retry();
    }
    // Wait until the replicas have reported on earlier attempts with the batch's legacy ids.
    if (
      this.#legacy?.resolve((i) => prepare.hasPromised(i), prepare.outstanding === 0, this.#isDefinite) ===
      false
    )
      return;
    if (this.#batch.isEmpty) return this.#abandon();
    const { clock, hybridClock } = this.context;
    // The window grows by three times this batch's duration. A version time has COUNTER_LIMIT ticks per millisecond.
    const windowMs = CONTENTION_MS + 3 * (clock.monotonicMs() - this.startMs);
    const isRecent = hybridClock.current() - base.time < windowMs * COUNTER_LIMIT;
    if (isRecent && this.#shared.fastPath.isFromOtherProposer(base.node)) this.#noteContention();
    const step = this.#stepOn(prepare.base, base, this.#ballot);
    // A reply that changes nothing, including a receipt or a refusal, needs a committed base. Otherwise the base is
    // written again.
    const changed =
      this.#batch.run(step) ?? (this.#canReplyFromBase ? undefined : this.#rewritten(step.found));
    if (changed !== undefined) return this.#propose(changed, step, 'prepare');
    prepare.release();
    this.#succeed(step.found.version, false);
  }

  /**
   * Whether a batch that changes nothing can be answered without a write. It cannot while the slot's new owners catch
   * up after a move. A new owner may have copied the base, and so make it look committed, while an unreachable previous
   * owner holds a higher proposal that was computed without it. See `key-promises.ts`.
   */
  get #canReplyFromBase(): boolean {
    return this.#prepare.quorum.isBaseCommitted && this.#legacy?.mustWrite !== true && !this.isCatchingUp;
  }

  /** The base's state, to be written again. A snapshot that saw its own rewrite as a change would never finish. */
  #rewritten(found: FoundKey): KeyState {
    const mayKeepVersion =
      this.context.placement.featureLevel >= TRANSACTIONS_LEVEL && found.isProvisional !== true;
    return mayKeepVersion && this.#batch.exposesFoundVersion
      ? { ...found, keptVersion: found.version }
      : found;
  }

  /** The immediate retries of a batch count as one conflict. */
  #noteContention(): void {
    if (!this.#hasNotedContention) this.context.contended.note(this.key);
    this.#hasNotedContention = true;
  }

  #propose(state: KeyState, { base, receipts, nowMs }: Step, firstRound: FirstRound): void {
    const { context } = this;
    const { time, node } = this.#ballot;
    assert(compareVersions(time, node, base.time, base.node) > 0, 'a proposal is above its base');
    const { record } = this.#accept;
    receipts?.evict(nowMs);
    record.buildFrom(state, receipts?.encode());
    this.#contentVersion = state.keptVersion ?? this.#ballot;
    record.sealAs(time, node, this.key.hashLo);
    this.#trackSize(record.length);
    this.#legacy?.beforePropose();
    this.#allowsFastPath = this.#shared.fastPath.allows(state);
    this.#ownBase = this.#shared.fastPath.consume(this.key, base);
    this.#prepare.close();
    context.renew(this);
    this.#phase = 'accept';
    context.counters.atomicRounds++;
    this.#accept.start(this.#acceptancesWanted, firstRound);
  }

  #afterAccept(): void {
    const { quorum, isCrossing } = this.#accept;
    const decision = this.#accept.decide();
    if (decision === DONE || (this.#isCommitted && (isCrossing || decision !== WAIT)))
      return this.#onCommitted();
    if (isCrossing) return this.#afterCrossing();
    if (decision === WAIT) return;
    // The proposal is dead, so the batch can run again under a new ballot.
    if (decision === RESEND) return this.#retry();
    const { code = 'QUORUM_CONTESTED', message = 'another operation may have superseded this one' } =
      this.#objections.refusal ?? {};
    const text = `${quorum.accepted} of ${this.#majority} acks for ${this.keyText()}; ${message}`;
    // FAILED is definite. The remaining case is a proposal that is neither committed nor dead.
    if (decision === FAILED) this.fail(code, text, true);
    else this.fail('QUORUM_CONTESTED', text, false);
  }

  #onCommitted(): void {
    if (!this.#accept.isCrossing && this.#allowsFastPath)
      this.#shared.fastPath.remember(this.key, this.#ballot, this.epoch, this.#ownBase);
    this.#succeed(this.#contentVersion, this.#allowsFastPath);
  }

  /** No attempt has committed. Retries immediately at first, then with jittered exponential backoff. */
  #retry(): void {
    const { context } = this;
    context.counters.resends++;
    if (this.#phase === 'accept' && !this.#accept.quorum.isNowhere) this.#mayHaveBeenSeen = true;
    // The proposal stays dead only if it is never resent: a replica that denied it because of another ballot may accept
    // a second copy once that ballot is released. It could then become a base, and its batch would take effect twice.
    this.#accept.close();
    this.#legacy?.onDead();
    this.#phase = 'new';
    context.hybridClock.observe(this.#objections.highestTime);
    const { contended } = context;
    // A proposer that keeps losing never finishes a batch, so counting once per batch would never detect its starvation.
    if (this.#attempts > IMMEDIATE_RETRIES) contended.note(this.key);
    if (!this.#mayHaveBeenSeen && contended.has(this.key)) this.#batch.reroute(this.key.key());
    if (this.#batch.isEmpty) return this.#abandon();
    if (this.#attempts <= IMMEDIATE_RETRIES) return this.#begin();
    const longestMs = Math.min(BACKOFF_MS_MAX, 2 ** this.#attempts);
    this.#backoffUntilMs = context.clock.monotonicMs() + (context.random.u32() / 2 ** 32) * longestMs;
  }

  #succeed(version: Version, isFast: boolean): void {
    const { clock, meter } = this.context;
    meter.operations.atomic.quorumWaits.record(clock.monotonicMs() - this.startMs);
    this.#batch.succeed(version, isFast);
    this.finish();
  }

  protected override fail(code: ErrorCode, message: string, isDefinite: boolean): void {
    super.fail(code, message, isDefinite && !this.#mayHaveBeenSeen);
  }

  #failUnavailable(live: number): void {
    const message = `${this.keyText()} needs ${this.#majority} of its ${this.owners.length} replicas, ${live} can answer`;
    this.fail('QUORUM_UNAVAILABLE', message, true);
  }

  /** The metrics count each operation of the batch separately, not the request. */
  protected override get operation(): undefined {
    return undefined;
  }

  protected override finish(): void {
    this.#accept.close();
    this.#accept.record.release();
    this.#prepare.close();
    this.#prepare.base.release();
    this.#legacy?.close();
    this.#legacy = undefined;
    super.finish();
  }
}
