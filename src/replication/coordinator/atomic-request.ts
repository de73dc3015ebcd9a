/**
 * Atomic operations on one key in flight (CASPaxos: Rystsov 2018, with versions as ballots). It takes the version that it will
 * write, and asks the replicas to promise that they take nothing below it any more. The newest record among those of a majority
 * is what the operations are applied to; a majority gets to know it first, unless it holds it. Then their result is written like any
 * other record.
 *
 * So of a version that something was computed from, too few replicas ever say that they do not know it: what {@link WriteQuorum} says of
 * writes holds here, too. What it calls dead never took place, and the operations run again.
 */
import { type ErrorCode, unreachable } from '../../base/errors.js';
import { quorumOf } from '../../membership/cluster-config.js';
import { COUNTER_LIMIT, NO_VERSION, type Version } from '../../version/version.js';
import { writeReplicaApply } from '../../wire/replica-messages.js';
import type { KeyRef } from '../key-ref.js';
import { isMoving } from '../peer.js';
import type { Reply } from '../reply.js';
import type { AtomicBatch } from './atomic-batch.js';
import { type AtomicOperation, foundIn, type KeyState } from './atomic-operation.js';
import { CallCheck, type Verdict } from './call-check.js';
import type { ChainEnd } from './own-chains.js';
import { OwnRecord } from './own-record.js';
import { ANSWERED, IDLE, LATER, PromiseRequest } from './promise-request.js';
import { resetArray } from './request.js';
import { DONE, FAILED, RESEND, UNKNOWN, WAIT, WriteQuorum } from './write-quorum.js';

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
  #left: ChainEnd | undefined;
  /** Operations with ids, and whether they have taken place before. */
  #callers: readonly AtomicOperation[] = [];
  readonly #calls = new CallCheck(this.context.replica, () => {
    if (this.isActive && this.#phase === 'asking') this.proceed();
  });

  start(key: KeyRef, batch: AtomicBatch, budgetMs: number): void {
    this.prepare(key, budgetMs, batch, 0);
    this.context.counters.atomics++;
    this.#batch = batch;
    this.#attempts = 0;
    this.highestTime = 0;
    this.#pausedUntilMs = 0;
    this.#mayHaveBeenSeen = false;
    this.#hasMetOthers = false;
    this.#calls.reset();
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
    this.#calls.onDead();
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
    this.#callers = this.#batch.calls();
    // Read repair can spread a fast-path record to replicas that never heard of its request ids.
    if (this.#attempts++ === 0 && this.#callers.length === 0 && this.#follow()) return;
    const time = this.context.hybridClock.issue(this.highestTime);
    if (time === 0) return this.fail('CLOCK_NOT_READY', CLOCK_AHEAD, true);
    this.ballot = { time, node: this.context.chains.node ?? this.context.versionNode };
    this.#phase = 'asking';
    this.context.counters.atomicRounds++;
    this.#calls.begin(
      this.#callers.map(({ call }) => call!.bytes),
      this.key,
      this.ballot,
      this.owners,
    );
    this.ask(NO_VERSION);
  }

  /**
   * Writes the result at once, right after what the last operation of this node has left; see {@link OwnChains}.
   *
   * Not where the other replicas may be unable to say what became of it, as for plain writes.
   * @returns false when it has to ask first; nothing has been sent then.
   */
  #follow(): boolean {
    const { chains, replica, clock, placement } = this.context;
    const end = chains.endOf(this.key, this.epoch);
    if (end === undefined || isMoving(placement, this.slot)) return false;
    if (this.owners.some(({ isLive, unsureUntilMs }) => !isLive || unsureUntilMs > this.startMs))
      return false;
    const held = replica.heldAt(this.key, end.version);
    if (held === undefined) return false;
    const found = foundIn(held, end.version);
    if (!chains.allows(found)) return false;
    const next = chains.after(end);
    const changed = this.#batch.run(found, next, clock.wallMs());
    if (changed === undefined) return false;
    this.ballot = next;
    this.#propose(changed, end.version);
    return true;
  }

  protected override askOne(replica: number): void {
    this.#calls.hear(replica);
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

  /** Answers what has taken place before. @returns false when more has to be heard of that. */
  #judgeCalls(): boolean {
    if (this.#callers.length === 0) return true;
    const verdicts = this.#calls.judge(
      (place) => this.hasPromised(place),
      !this.isWaitedFor,
      this.#callers.map(({ call }) => call!),
    );
    if (verdicts === undefined) return false;
    for (const [i, operation] of this.#callers.entries())
      if (verdicts[i]!.kind !== 'run')
        this.#batch.answer(operation, () => tell(operation, verdicts[i]!, this.#isDefinite));
    return true;
  }

  protected override onPromised(): void {
    // Two nodes may issue one time. Who is given the times of two holders of a lock must see from them alone which came later.
    if (this.promises.base.time === this.ballot.time) {
      this.highestTime = Math.max(this.highestTime, this.ballot.time);
      this.release();
      return this.#tryAgain();
    }
    if (!this.#judgeCalls()) return;
    if (this.#batch.isEmpty) return this.#abandon();
    this.#noteOthers();
    const found = foundIn(this.base, this.promises.base);
    const changed =
      this.#batch.run(found, this.ballot, this.context.clock.wallMs()) ??
      (this.#isFoundSettled ? undefined : found);
    if (changed === undefined) {
      this.release();
      return this.#succeed(this.promises.base);
    }
    this.#propose(changed, this.promises.base);
  }

  /**
   * Whether what was found may be answered as it is: what is answered is settled. A new replica may have got it from before, while
   * an operation that knew nothing of it is with one that cannot be reached; see `key-promises.ts`.
   */
  get #isFoundSettled(): boolean {
    return this.promises.isSettled && !this.#calls.hasOthers && !this.isSettling;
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

  #propose({ value, expiryMs }: KeyState, base: Version): void {
    this.#record.build(value, 0, value?.length ?? 0, value === undefined ? 0 : expiryMs);
    this.#record.sealAs(this.ballot.time, this.ballot.node, this.key.hashLo);
    if (this.#callers.length > 0) this.#calls.tellAnswers(this.#batch.answersOf(this.#callers));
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
      return this.#succeed(this.ballot);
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
    this.#calls.onDead();
    this.#phase = 'new';
    context.hybridClock.observe(this.highestTime);
    if (this.#attempts <= HASTY_ATTEMPTS) return this.#begin();
    const longest = Math.min(PAUSE_MS_MAX, 2 ** this.#attempts);
    this.#pause((context.random.u32() / 2 ** 32) * longest);
  }

  #pause(milliseconds: number): void {
    this.#pausedUntilMs = this.context.clock.monotonicMs() + milliseconds;
  }

  #succeed({ time, node }: Version): void {
    const { clock, meter } = this.context;
    meter.operations.atomic.quorumWaits.record(clock.monotonicMs() - this.startMs);
    this.responder!.onWritten(this.token, time, node, true);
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
    this.#calls.reset();
    super.finish();
  }
}

function tell(operation: AtomicOperation, verdict: Verdict, isDefinite: boolean): void {
  if (verdict.kind === 'done') operation.onRepeated!(verdict.answer, verdict.version);
  else if (verdict.kind === 'other')
    operation.onError('BAD_REQUEST', 'the id of this call was given to another one', true);
  else if (verdict.kind === 'late') operation.onError('QUORUM_UNAVAILABLE', FORGOTTEN, isDefinite);
  else operation.onError('QUORUM_CONTESTED', 'nobody can say yet whether this call has taken place', false);
}

const FORGOTTEN = 'most replicas of the key have restarted since this call came; try again';
const CLOCK_AHEAD =
  'the clock of this node has run ahead of its durable bound; try again, or ask another node';
