/**
 * Atomic operations on one key in flight (CASPaxos: Rystsov 2018, with versions as ballots). It takes the version that it will
 * write, and asks the replicas to promise that they take nothing below it any more. The newest record among those of a majority
 * is what the operations are applied to; a majority gets to know it first, unless it holds it. Then their result is written like any
 * other record.
 *
 * So of a version that something was computed from, too few replicas ever say that they do not know it: what {@link WriteQuorum} says of
 * writes holds here, too. What it calls dead never took place, and the operations run again.
 */

import { assert, type ErrorCode, unreachable } from '../../base/errors.js';
import { quorumOf } from '../../membership/cluster-config.js';
import { RECEIPTS_LEVEL } from '../../membership/feature-level.js';
import type { RecordBytes } from '../../version/record-ref.js';
import { COUNTER_LIMIT, compareVersions, NO_VERSION, type Version } from '../../version/version.js';
import { writeReplicaApply } from '../../wire/replica-messages.js';
import { OwnRecord } from '../coordinator/own-record.js';
import { resetArray } from '../coordinator/request.js';
import { DONE, FAILED, RESEND, UNKNOWN, WAIT, WriteQuorum } from '../coordinator/write-quorum.js';
import type { KeyRef } from '../key-ref.js';
import type { LegacyCheck } from '../legacy-hooks.js';
import { isMoving } from '../peer.js';
import type { Reply } from '../reply.js';
import type { AtomicBatch, Step } from './batch.js';
import type { FastPathBase } from './fast-path.js';
import { foundIn, type KeyState } from './operation.js';
import { ANSWERED, IDLE, LATER, PromiseRequest } from './prepare-round.js';
import { ReceiptTable } from './receipts/receipt-table.js';

// What goes on with each replica once it is sent the result, beside what {@link PromiseRequest} knows.
const SENT = 5;
/** It has promised something else, and does not have the version. */
const BARRED = 6;

/** How long what was sent to the replicas before is waited for when a key gets others. */
const CROSSING_MS_MAX = 50;
/** After so many attempts others get a chance, for a time that grows. */
const HASTY_ATTEMPTS = 3;
const PAUSE_MS_MAX = 64;
/** In packed time. */
const MOMENT = 50 * COUNTER_LIMIT;

export class AtomicRequest extends PromiseRequest {
  readonly #quorum = new WriteQuorum();
  #batch!: AtomicBatch;
  #phase: 'new' | 'asking' | 'sending' = 'new';
  #attempts = 0;
  /** It does nothing until then (monotonic). */
  #pausedUntilMs = 0;
  /** The key has other replicas now, and those before have until then to answer; 0: it has not. */
  #crossesAtMs = 0;
  /** A replica holds an earlier version of this. No majority does, but a read that asks one replica may have seen it. */
  #mayHaveBeenSeen = false;
  #hasMetOthers = false;
  readonly #record = new OwnRecord();
  /** What the result that is being written is computed from, if this node had left it. */
  #left: FastPathBase | undefined;
  /** Whether the state that is being written allows the fast path. */
  #allowsFastPath = false;
  /** Undefined unless the batch has operations with legacy ids. */
  #legacy: LegacyCheck | undefined;
  readonly #onLegacyReply = () => {
    if (this.isActive && this.#phase === 'asking') this.proceed();
  };

  start(key: KeyRef, batch: AtomicBatch, budgetMs: number): void {
    this.prepare(key, budgetMs, batch, 0);
    this.context.counters.atomics++;
    this.#batch = batch;
    this.#attempts = 0;
    this.highestTime = 0;
    this.#pausedUntilMs = 0;
    this.#mayHaveBeenSeen = false;
    this.#hasMetOthers = false;
    this.#legacy = this.context.legacyCheck?.(batch, this.#onLegacyReply);
    this.#beginAnew();
  }

  #beginAnew(): void {
    this.#phase = 'new';
    this.#crossesAtMs = 0;
    this.resetPromises();
    this.proceed();
  }

  override onReply(replica: number, reply: Reply): void {
    if (this.#phase === 'sending') this.#onAnswer(replica, reply);
    else this.takePromise(replica, reply);
  }

  #onAnswer(replica: number, reply: Reply): void {
    if (this.state[replica] !== SENT) return;
    const quorum = this.#quorum;
    this.state[replica] = ANSWERED;
    assert(quorum.outstanding > 0, 'a replica that was sent the proposal is counted as outstanding');
    quorum.outstanding--;
    switch (reply.kind) {
      case 'applied':
        quorum.accepted++;
        break;
      case 'stale':
        quorum.stale++;
        this.highestTime = Math.max(this.highestTime, reply.time);
        break;
      case 'barred':
        quorum.barred++;
        this.state[replica] = BARRED;
        this.highestTime = Math.max(this.highestTime, reply.time);
        break;
      case 'refused':
        if (!this.isPassing(reply.code)) this.refusal = { code: reply.code, message: reply.message };
        else if (this.#crossesAtMs === 0) {
          this.state[replica] = LATER;
          quorum.outstanding++;
        }
        break;
      case 'unsure':
        quorum.unsure++;
        break;
      case 'lost':
      case 'same':
      case 'version':
      case 'record':
        quorum.lost++;
        break;
      default:
        return unreachable(reply.kind);
    }
    this.proceed();
  }

  override onSweep(nowMs: number): void {
    this.#batch.expire(nowMs, this.#isDefinite);
    if (this.#batch.isEmpty) return this.#abandon();
    if (this.#crossesAtMs !== 0) return nowMs < this.#crossesAtMs ? undefined : this.#afterCrossing();
    if (nowMs < this.#pausedUntilMs) return;
    // What an earlier attempt has sent is over: had it come to somebody since, it would be built on, and take place twice.
    if (this.#phase === 'new') return this.proceed();
    for (let i = 0; i < this.state.length && this.isActive; i++) {
      const state = this.state[i]!;
      if (state !== LATER && state !== BARRED) continue;
      if (this.#phase === 'asking') this.askOne(i);
      else this.#sendAgain(i, state);
    }
    if (this.isActive) this.proceed();
  }

  #sendAgain(replica: number, state: number): void {
    if (state === BARRED) {
      this.#quorum.barred--;
      this.#quorum.outstanding++;
    }
    this.state[replica] = SENT;
    if (this.owners[replica]!.isLive) this.#sendTo(replica, 0);
    else {
      this.state[replica] = ANSWERED;
      this.#quorum.outstanding--;
    }
  }

  /** Nobody waits for it any more. */
  #abandon(): void {
    if (this.#phase === 'asking') this.release();
    this.#batch.end();
    this.finish();
  }

  /** Promises of those before are worth nothing among those of now; what they were sent, they may have taken. */
  protected override onMoved(): void {
    if (this.#phase !== 'sending') return this.#moveOn();
    if (this.#crossesAtMs !== 0) return;
    this.#crossesAtMs = this.context.clock.monotonicMs() + CROSSING_MS_MAX;
    for (let i = 0; i < this.state.length; i++) {
      if (this.state[i] !== LATER) continue;
      this.state[i] = ANSWERED;
      this.#quorum.outstanding--;
    }
    this.proceed();
  }

  #moveOn(): void {
    if (this.#phase === 'asking') this.releaseMoved();
    this.#legacy?.onDead();
    this.context.renew(this);
    this.place();
    this.#beginAnew();
  }

  #afterCrossing(): void {
    if (this.#quorum.isNowhere) return this.#moveOn();
    this.fail('QUORUM_CONTESTED', `${this.keyText()} got other replicas while it was written`, false);
  }

  override onDeadline(): void {
    if (this.#phase === 'asking') this.release();
    this.fail('QUORUM_TIMEOUT', `the replicas of ${this.keyText()} did not agree in time`, this.#isDefinite);
  }

  /** What has been proposed is known not to have taken place, nor to do so. */
  get #isDefinite(): boolean {
    return !this.#mayHaveBeenSeen && (this.#phase !== 'sending' || this.#quorum.isNowhere);
  }

  protected override step(): void {
    if (this.context.clock.monotonicMs() < this.#pausedUntilMs) return;
    if (this.#phase === 'new') this.#begin();
    else if (this.#phase === 'asking') this.afterAsking();
    else this.#afterSending();
  }

  #begin(): void {
    const live = this.countLive();
    if (live < this.needed) return this.#failUnavailable(live);
    // Read repair can spread a fast-path record to replicas that never heard of its legacy ids.
    if (this.#attempts++ === 0 && this.#legacy === undefined && this.#follow()) return;
    const time = this.context.hybridClock.issue(Math.max(this.highestTime, this.#batch.highestStamp()));
    if (time === 0) return this.fail('CLOCK_NOT_READY', CLOCK_AHEAD, true);
    this.ballot = { time, node: this.context.chains.node ?? this.context.versionNode };
    this.#phase = 'asking';
    this.context.counters.atomicRounds++;
    this.#legacy?.onBallot(this.key, this.ballot, this.owners);
    this.ask(NO_VERSION);
  }

  /**
   * Writes the result at once, right after what the last operation of this node has left; see {@link FastPath}.
   *
   * Not where the other replicas may be unable to say what became of it, as for plain writes.
   * @returns false when it has to ask first; nothing has been sent then.
   */
  #follow(): boolean {
    const { chains, replica, placement } = this.context;
    const end = chains.endOf(this.key, this.epoch);
    if (end === undefined || isMoving(placement, this.slot)) return false;
    if (end.version.time < this.#batch.highestStamp()) return false;
    if (this.owners.some(({ isLive, unsureUntilMs }) => !isLive || unsureUntilMs > this.startMs))
      return false;
    const held = replica.heldAt(this.key, end.version);
    if (held === undefined) return false;
    const step = this.#stepOn(held, end.version, chains.after(end));
    if (!chains.allows(step.found)) return false;
    const changed = this.#batch.run(step);
    if (changed === undefined) return false;
    this.ballot = step.next;
    this.#propose(changed, step);
    return true;
  }

  /** Below the feature level with receipts, the next record has none, which is always safe. */
  #stepOn(base: RecordBytes, version: Version, next: Version): Step {
    const { placement, clock } = this.context;
    const hasReceipts = placement.featureLevel >= RECEIPTS_LEVEL;
    const receipts = hasReceipts ? ReceiptTable.of(base, version, this.promises.watermark) : undefined;
    return { found: foundIn(base, version), receipts, next, nowMs: clock.wallMs() };
  }

  protected override askOne(replica: number): void {
    this.#legacy?.beforePrepare(replica);
    super.askOne(replica);
  }

  protected override onRefused(): void {
    this.release();
    this.#meet();
    if (this.refusal !== undefined && this.willing < this.needed)
      return this.fail(this.refusal.code, this.refusal.message, true);
    const live = this.countLive();
    if (live < this.needed) return this.#failUnavailable(live);
    this.#tryAgain();
  }

  protected override onPromised(): void {
    // Two nodes may issue one time. Who is given the times of two holders of a lock must see from them alone which came later.
    if (this.promises.base.time === this.ballot.time) {
      this.highestTime = Math.max(this.highestTime, this.ballot.time);
      this.release();
      return this.#tryAgain();
    }
    if (this.#legacy?.resolve((i) => this.hasPromised(i), !this.isWaitedFor, this.#isDefinite) === false)
      return;
    if (this.#batch.isEmpty) return this.#abandon();
    this.#noteOthers();
    const step = this.#stepOn(this.base, this.promises.base, this.ballot);
    // Receipts and refusals, like any reply that changes nothing, are sent only from a committed base.
    const changed = this.#batch.run(step) ?? (this.#isFoundSettled ? undefined : step.found);
    if (changed === undefined) {
      this.release();
      return this.#succeed(this.promises.base, false);
    }
    this.#propose(changed, step);
  }

  /**
   * Whether what was found may be answered as it is: what is answered is settled. A new replica may have got it from before, while
   * an operation that knew nothing of it is with one that cannot be reached; see `key-promises.ts`.
   */
  get #isFoundSettled(): boolean {
    return this.promises.isSettled && this.#legacy?.mustWrite !== true && !this.isSettling;
  }

  /** Another node has changed the key by an atomic operation a moment ago. */
  #noteOthers(): void {
    const { chains, hybridClock } = this.context;
    const { time, node } = this.promises.base;
    if (chains.isOfOther(node) && hybridClock.current() - time < MOMENT) this.#meet();
  }

  /** However often it is refused, it counts once. */
  #meet(): void {
    if (!this.#hasMetOthers) this.context.contended.note(this.key);
    this.#hasMetOthers = true;
  }

  #propose(state: KeyState, { found, receipts, nowMs }: Step): void {
    const { time, node } = this.ballot;
    const base = found.version;
    assert(compareVersions(time, node, base.time, base.node) > 0, 'a proposal is above its base');
    const { value } = state;
    receipts?.evict(nowMs);
    this.#record.build(
      value,
      0,
      value?.length ?? 0,
      value === undefined ? 0 : state.expiryMs,
      receipts?.encode(),
    );
    this.#record.sealAs(time, node, this.key.hashLo);
    this.#legacy?.beforePropose();
    this.#allowsFastPath = this.context.chains.allows(state);
    this.#left = this.context.chains.leave(this.key, base);
    this.#send();
  }

  #send(): void {
    this.context.renew(this);
    this.#phase = 'sending';
    this.context.counters.atomicRounds++;
    const replicas = this.owners.length;
    const needed = Math.max(this.needed, quorumOf(this.context.placement.writeQuorum, replicas));
    this.#quorum.reset(replicas, needed, 0, false);
    resetArray(this.state, replicas, IDLE);
    let missed = this.countLive() < replicas ? this.keepHints() : 0;
    let self = -1;
    for (let i = 0; i < replicas; i++) {
      const { isLive, isSelf } = this.owners[i]!;
      if (!isLive) continue;
      this.state[i] = SENT;
      this.#quorum.outstanding++;
      if (isSelf) self = i;
      else {
        this.#sendTo(i, missed);
        missed = 0;
      }
    }
    if (self >= 0) this.#sendTo(self, 0);
  }

  #sendTo(replica: number, missed: number): void {
    const { key, id, context } = this;
    const peer = this.owners[replica]!;
    if (peer.isSelf) return context.replica.apply(key, this.#record, false, context.localClient, id);
    peer.replyTimes.onSent(id);
    writeReplicaApply(
      peer.outbox,
      id,
      this.messagePrefix(),
      key.bytes,
      key.length,
      this.#record,
      false,
      missed,
    );
  }

  #afterSending(): void {
    const decision = this.#quorum.decide();
    if (decision === DONE) {
      if (this.#crossesAtMs === 0)
        this.context.chains.remember(this.key, this.ballot, this.epoch, this.#left);
      return this.#succeed(this.ballot, this.#allowsFastPath);
    }
    if (decision === WAIT || this.#crossesAtMs !== 0) return;
    if (decision === RESEND) return this.#tryAgain();
    const { accepted } = this.#quorum;
    const acks = `${accepted} of ${this.needed} acks for ${this.keyText()}`;
    const { code = 'QUORUM_CONTESTED', message = 'another operation may have overtaken this one' } =
      this.refusal ?? {};
    if (decision === FAILED) this.fail(code, `${acks}; ${message}`, true);
    else if (decision === UNKNOWN) this.fail('QUORUM_CONTESTED', `${acks}; ${message}`, false);
  }

  /** No attempt has taken place. Who loses again and again leaves others more and more time. */
  #tryAgain(): void {
    const { context } = this;
    context.counters.resends++;
    if (this.#phase === 'sending' && !this.#quorum.isNowhere) this.#mayHaveBeenSeen = true;
    this.#legacy?.onDead();
    this.#phase = 'new';
    context.hybridClock.observe(this.highestTime);
    if (this.#attempts <= HASTY_ATTEMPTS) return this.#begin();
    const longest = Math.min(PAUSE_MS_MAX, 2 ** this.#attempts);
    this.#pause((context.random.u32() / 2 ** 32) * longest);
  }

  #pause(milliseconds: number): void {
    this.#pausedUntilMs = this.context.clock.monotonicMs() + milliseconds;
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
    const message = `${this.keyText()} needs ${this.needed} of its ${this.owners.length} replicas, ${live} can answer`;
    this.fail('QUORUM_UNAVAILABLE', message, true);
  }

  /** Each of its operations is counted by itself. */
  protected override get operation(): undefined {
    return undefined;
  }

  protected override finish(): void {
    this.#record.release();
    this.base.release();
    this.#legacy?.close();
    this.#legacy = undefined;
    super.finish();
  }
}

const CLOCK_AHEAD =
  'the clock of this node has run ahead of its durable bound; try again, or ask another node';
