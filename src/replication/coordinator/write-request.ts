/**
 * One write in flight: takes a version, sends the record to every live replica of the key, and answers after W have
 * accepted it. {@link WriteQuorum} decides; this acts. When a replica of the key is down, or the version had to be
 * changed too often, it first asks a majority which versions they hold.
 */
import { assert, type ErrorCode, unreachable } from '../../base/errors.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.js';
import { majority, quorumOf } from '../../membership/cluster-config.js';
import { isTombstone } from '../../version/record.js';
import { FLAG_FOR_WRITE } from '../../wire/message-type.js';
import { writeReplicaApply, writeReplicaRead } from '../../wire/replica-messages.js';
import type { KeyRef } from '../key-ref.js';
import type { Responder } from '../peer.js';
import type { Reply } from '../reply.js';
import { OwnRecord } from './own-record.js';
import { Request, resetArray } from './request.js';
import type { OperationCounts } from './request-meter.js';
import { DONE, FAILED, RESEND, UNKNOWN, WAIT, WriteQuorum } from './write-quorum.js';

// What goes on with each replica.
const IDLE = 0;
const ASKED = 1;
const SENT = 2;
const ANSWERED = 3;
/** It has accepted this very version. */
const ACCEPTED = 4;
/** It has refused for a moment only, and is asked or sent the same again. */
const LATER = 5;
/** It has promised to wait for an atomic operation, and is sent the same again. */
const BARRED = 6;

/** How long what was sent to the replicas before is waited for when a key gets others. */
const CROSSING_MS_MAX = 50;

/** After so many versions that were overtaken, the write asks for versions first. */
const PLAIN_ATTEMPTS_MAX = 3;

export class WriteRequest extends Request {
  readonly #quorum = new WriteQuorum();
  readonly #state: number[] = [];
  /** As it was asked for; 0: the cluster's default. */
  #w = 0;
  #needed = 0;
  #attempts = 0;
  #phase: 'new' | 'asking' | 'sending' = 'new';
  #isCareful = false;
  /** Replicas that have said which version they hold, in the asking phase. */
  #versionsHeard = 0;
  #highestTime = 0;
  #time = 0;
  #node = 0;
  #existed = false;
  /** A replica may hold an earlier version of this write. No majority does, but a read that asks one replica may have seen it. */
  #mayHaveBeenSeen = false;
  readonly #record = new OwnRecord();
  /** The key has other replicas now, and those before have until then to answer (monotonic); 0: it has not. */
  #crossesAtMs = 0;
  /** Places of the replicas that have been sent this version, but are known not to have taken it. */
  #missedLate = 0;
  #refusal: { code: ErrorCode; message: string } | undefined;

  /**
   * Begins the write.
   * @param w how many replicas must accept; 0 for the cluster's default.
   * @param value undefined writes a tombstone.
   * @param expiryMs milliseconds since 1970; 0 for none.
   */
  start(
    key: KeyRef,
    value: Uint8Array | undefined,
    valueStart: number,
    valueLength: number,
    expiryMs: number,
    w: number,
    budgetMs: number,
    responder: Responder,
    token: number,
  ): void {
    this.prepare(key, budgetMs, responder, token);
    this.context.counters.writes++;
    this.#w = w;
    this.#attempts = 0;
    this.#crossesAtMs = 0;
    this.#phase = 'new';
    this.#highestTime = 0;
    this.#existed = false;
    this.#mayHaveBeenSeen = false;
    this.#refusal = undefined;
    this.#count();
    this.#record.build(value, valueStart, valueLength, expiryMs);
    this.proceed();
  }

  /** Nothing is under way with any replica; so many must accept. */
  #count(): void {
    const replicas = this.owners.length;
    this.#needed = this.#w === 0 ? quorumOf(this.context.placement.writeQuorum, replicas) : this.#w;
    resetArray(this.#state, replicas, IDLE);
  }

  override onReply(replica: number, reply: Reply): void {
    switch (reply.kind) {
      case 'same':
        if (!this.#takeVersion(replica)) return;
        this.#versionsHeard++;
        break;
      case 'version':
        if (!this.#takeVersion(replica)) return;
        this.#versionsHeard++;
        this.#highestTime = Math.max(this.#highestTime, reply.time);
        break;
      case 'record':
        return; // Only versions are asked for.
      case 'applied':
        if (!this.#takeAnswer(replica)) return;
        this.#state[replica] = ACCEPTED;
        this.#quorum.accepted++;
        if (reply.existed) this.#existed = true;
        break;
      case 'stale':
        if (!this.#takeAnswer(replica)) return;
        if (this.#isCareful && reply.isPassed) this.#quorum.passed++;
        else this.#quorum.stale++;
        this.#highestTime = Math.max(this.#highestTime, reply.time);
        break;
      case 'barred':
        if (!this.#takeAnswer(replica)) return;
        this.#state[replica] = BARRED;
        this.#quorum.barred++;
        this.#highestTime = Math.max(this.#highestTime, reply.time);
        break;
      case 'unsure':
        // One that is new has its vote soon, and until then all writes to the slot are careful; but for those that have crossed.
        if (this.#quorum.needsVotes && this.#crossesAtMs === 0 && this.isSettling)
          return this.#postpone(replica);
        if (!this.#takeAnswer(replica)) return;
        if (this.#isCareful && reply.isPassed) this.#quorum.lost++;
        else this.#quorum.unsure++;
        if (!this.isSettling && !reply.isPassed)
          this.owners[replica]!.unsureUntilMs = this.context.clock.monotonicMs() + REQUEST_TIMEOUT_MS_MAX;
        break;
      case 'refused':
        if (this.isPassing(reply.code)) return this.#postpone(replica);
        if (!this.#takeFailure(replica)) return;
        this.#refusal = { code: reply.code, message: reply.message };
        break;
      case 'lost':
        // What was only asked for a version has lost nothing.
        if (this.#state[replica] === SENT) this.#quorum.lost++;
        if (!this.#takeFailure(replica)) return;
        break;
      default:
        return unreachable(reply.kind);
    }
    this.proceed();
  }

  /** The replica stays outstanding until the next sweep. */
  #postpone(replica: number): void {
    const state = this.#state[replica];
    if (state !== ASKED && state !== SENT) return;
    if (this.#crossesAtMs === 0) this.#state[replica] = LATER;
    else {
      this.#forgo(replica);
      this.proceed();
    }
  }

  override onSweep(nowMs: number): void {
    if (this.#crossesAtMs !== 0) return nowMs < this.#crossesAtMs ? undefined : this.#goOn();
    const hasPostponed = this.#state.includes(LATER) || this.#state.includes(BARRED);
    if (!hasPostponed || !this.isTimeToAskAgain(nowMs)) return;
    let hasChanged = false;
    for (let i = 0; i < this.#state.length && this.isActive; i++) {
      if (this.#state[i] === BARRED) {
        this.#takeBarred(i);
        this.#quorum.outstanding++;
      } else if (this.#state[i] !== LATER) continue;
      const isAsking = this.#phase === 'asking';
      this.#state[i] = isAsking ? ASKED : SENT;
      if (!this.owners[i]!.isLive) hasChanged = this.#takeFailure(i);
      else if (isAsking) this.#askVersion(i);
      else this.#sendTo(i, 0);
    }
    if (hasChanged) this.proceed();
  }

  protected override get isUndone(): boolean {
    return this.#phase !== 'sending';
  }

  /**
   * The key has other replicas now. Those before answer what they were sent in a moment, if only that they do not take it any more; then
   * it is usually clear what has become of the version.
   */
  protected override onMoved(): void {
    if (this.#crossesAtMs !== 0) return;
    if (this.#phase !== 'sending') return this.#goOn();
    this.#crossesAtMs = this.context.clock.monotonicMs() + CROSSING_MS_MAX;
    for (let i = 0; i < this.#state.length; i++) {
      if (this.#state[i] === LATER) this.#forgo(i);
      else if (this.#state[i] === BARRED) this.#takeBarred(i);
    }
    this.proceed();
  }

  /** The replica is not to be waited for as one that is barred any more. */
  #takeBarred(replica: number): void {
    this.#state[replica] = ANSWERED;
    this.#quorum.barred--;
  }

  /** The replica has not taken the version, and is one no more. */
  #forgo(replica: number): void {
    this.#state[replica] = ANSWERED;
    this.#quorum.outstanding--;
  }

  /**
   * Goes on with the replicas of now. A version that somebody may have taken stays the same; those that have accepted it and are
   * replicas still count.
   */
  #goOn(): void {
    const isSomewhere = this.#phase === 'sending' && !this.#quorum.isNowhere;
    const accepted = this.owners.filter((_, i) => isSomewhere && this.#state[i] === ACCEPTED);
    if (this.#missedLate !== 0) this.#keepLateHints();
    this.#missedLate = 0;
    this.#crossesAtMs = 0;
    this.context.renew(this);
    this.place();
    this.#count();
    if (isSomewhere) {
      this.#mayHaveBeenSeen = true;
      this.#quorum.reset(this.owners.length, this.#needed, 0, this.#isCareful, true);
      for (const peer of accepted) {
        const place = this.placeOf(peer);
        if (place < 0) continue;
        this.#state[place] = ACCEPTED;
        this.#quorum.accepted++;
      }
      this.#sendAll();
    } else this.#phase = 'new';
    this.proceed();
  }

  override onDeadline(): void {
    const acks = `${this.#quorum.accepted} of ${this.#needed} acks for ${this.keyText()} in time`;
    if (this.#phase === 'sending') return this.fail('QUORUM_TIMEOUT', acks, false);
    this.fail('QUORUM_TIMEOUT', `the replicas of ${this.keyText()} did not say in time what they hold`, true);
  }

  protected override step(): void {
    if (this.#phase === 'new') this.#begin();
    else if (this.#phase === 'asking') this.#afterAsking();
    else this.#afterSending();
  }

  #begin(): void {
    const live = this.countLive();
    if (live < this.#needed) return this.#failUnavailable(live);
    const isDegraded =
      live < this.owners.length ||
      this.#attempts >= PLAIN_ATTEMPTS_MAX ||
      this.#hasUnsureReplica() ||
      this.isSettling;
    this.#isCareful = isDegraded && this.#needed >= majority(this.owners.length);
    if (this.#isCareful) this.#askVersions();
    else this.#send();
  }

  #hasUnsureReplica(): boolean {
    for (let i = 0; i < this.owners.length; i++)
      if (this.owners[i]!.unsureUntilMs > this.startMs) return true;
    return false;
  }

  #askVersions(): void {
    this.context.counters.carefulWrites++;
    // What replicas still say to an earlier attempt is no answer to this question.
    if (this.#attempts > 0) this.context.renew(this);
    this.#phase = 'asking';
    this.#versionsHeard = 0;
    this.#state.fill(IDLE);
    for (let i = 0; i < this.owners.length; i++) {
      if (!this.owners[i]!.isLive) continue;
      this.#state[i] = ASKED;
      this.#askVersion(i);
    }
    // The own replica may have answered already.
    this.#afterAsking();
  }

  #askVersion(place: number): void {
    const { key, id } = this;
    const peer = this.owners[place]!;
    const { replica, localClient } = this.context;
    if (peer.isSelf) return replica.read(key, 0, 0, true, localClient, id, false, true);
    const prefix = this.messagePrefix();
    writeReplicaRead(peer.outbox, id, prefix, key.bytes, key.length, 0, 0, true, FLAG_FOR_WRITE);
  }

  #afterAsking(): void {
    assert(this.#versionsHeard <= this.owners.length, 'a two-phase write counts each version response once');
    if (this.#versionsHeard >= majority(this.owners.length)) return this.#send();
    if (this.#state.includes(ASKED) || this.#state.includes(LATER)) return;
    this.#failUnavailable(this.#versionsHeard);
  }

  #send(): void {
    const { context } = this;
    const live = this.countLive();
    if (live < this.#needed) return this.#failUnavailable(live);
    // The clock is above every version that this node has heard of since it started; a replica that holds a higher one
    // from before says STALE.
    this.#time = context.hybridClock.issue(this.#highestTime);
    if (this.#time === 0) {
      const message =
        'the clock of this node has run ahead of its durable bound; try again, or ask another node';
      return this.fail('CLOCK_NOT_READY', message, true);
    }
    this.#node = context.versionNode;
    this.#record.sealAs(this.#time, this.#node, this.key.hashLo);
    // Replies to an earlier attempt, or to the question for versions, must not count for this one.
    if (this.#attempts > 0 || this.#isCareful) context.renew(this);
    this.#attempts++;
    this.#phase = 'sending';
    this.#existed = false;
    this.#quorum.reset(this.owners.length, this.#needed, 0, this.#isCareful);
    resetArray(this.#state, this.owners.length, IDLE);
    this.#missedLate = 0;
    this.#sendAll();
  }

  /** Sends the record to every live replica that has not accepted it. */
  #sendAll(): void {
    // Whom nothing is sent to; the first live replica keeps a hint for them, or this node, if it is one.
    let missed = this.countLive() < this.owners.length ? this.keepHints() : 0;
    let self = -1;
    for (let i = 0; i < this.owners.length; i++) {
      const peer = this.owners[i]!;
      if (!peer.isLive || this.#state[i] === ACCEPTED) continue;
      this.#state[i] = SENT;
      this.#quorum.outstanding++;
      if (peer.isSelf) self = i;
      else {
        this.#sendTo(i, missed);
        missed = 0;
      }
    }
    // Last, because it may answer at once.
    if (self >= 0) this.#sendTo(self, 0);
  }

  /** @param missed places of the replicas for which the receiver keeps a hint. */
  #sendTo(replica: number, missed: number): void {
    const { key, id, context } = this;
    const peer = this.owners[replica]!;
    if (peer.isSelf) context.replica.apply(key, this.#record, false, context.localClient, id);
    else {
      const prefix = this.messagePrefix();
      peer.replyTimes.onSent(id);
      writeReplicaApply(peer.outbox, id, prefix, key.bytes, key.length, this.#record, false, missed);
    }
  }

  /** Some that were sent the record have not taken it; who is merely slow is not among them. */
  #keepLateHints(): void {
    const isReplica = this.owners.some(({ isSelf, isLive }) => isSelf && isLive);
    // Otherwise there is nobody to ask any more: anti-entropy finds the difference.
    if (isReplica) this.context.hints.keep(this.key, this.owners, this.#missedLate);
  }

  #afterSending(): void {
    const decision = this.#quorum.decide();
    if (this.#crossesAtMs !== 0 && (decision === FAILED || decision === UNKNOWN)) return this.#goOn();
    switch (decision) {
      case DONE:
        this.countAnswer(false);
        this.responder!.onWritten(this.token, this.#time, this.#node, this.#existed);
        return this.finish();
      case RESEND:
        assert(this.#quorum.accepted < majority(this.owners.length), 'a committed write keeps its version');
        if (!this.#quorum.isNowhere) this.#mayHaveBeenSeen = true;
        this.context.counters.resends++;
        this.context.hybridClock.observe(this.#highestTime);
        // Too few of those before have it. But whoever has it may be enough among those of now, and it may have been read there.
        if (this.#crossesAtMs !== 0) return this.#goOn();
        this.#phase = 'new';
        return this.#begin();
      case FAILED:
        return this.#failDefinitely();
      case UNKNOWN:
        return this.#failUnknown();
      case WAIT:
        return;
    }
  }

  #takeVersion(replica: number): boolean {
    if (this.#state[replica] !== ASKED) return false;
    this.#state[replica] = ANSWERED;
    return true;
  }

  /** Counts each replica's answer to the write once: the network may repeat itself. */
  #takeAnswer(replica: number): boolean {
    if (this.#state[replica] !== SENT) return false;
    this.#state[replica] = ANSWERED;
    this.#quorum.outstanding--;
    return true;
  }

  /** The replica has not answered what it was asked, or has not taken what it was sent: it may get a hint. */
  #takeFailure(replica: number): boolean {
    if (!this.#takeAnswer(replica)) return this.#takeVersion(replica);
    this.#missedLate |= 1 << replica;
    return true;
  }

  protected override fail(code: ErrorCode, message: string, isDefinite: boolean): void {
    super.fail(code, message, isDefinite && !this.#mayHaveBeenSeen);
  }

  #failUnavailable(live: number): void {
    const message = `${this.keyText()} needs ${this.#needed} of its ${this.owners.length} replicas to write, ${live} can answer`;
    this.fail('QUORUM_UNAVAILABLE', message, true);
  }

  #failDefinitely(): void {
    assert(!this.#state.includes(ACCEPTED), 'a write that a replica accepted does not fail definitely');
    const refusal = this.#refusal;
    if (refusal !== undefined) return this.fail(refusal.code, refusal.message, true);
    this.#failUnavailable(0);
  }

  #failUnknown(): void {
    const { accepted, lost } = this.#quorum;
    const acks = `${accepted} of ${this.#needed} acks for ${this.keyText()}`;
    if (lost > 0)
      return this.fail('QUORUM_UNAVAILABLE', `${acks}; ${lost} replicas were lost on the way`, false);
    if (this.#refusal !== undefined) {
      return this.fail('QUORUM_UNAVAILABLE', `${acks}; ${this.#refusal.message}`, false);
    }
    this.fail('QUORUM_CONTESTED', `${acks}; concurrent writes to the key overtook this one`, false);
  }

  protected override get operation(): OperationCounts {
    const { operations } = this.context.meter;
    const { bytes, start } = this.#record;
    return isTombstone(bytes, start) ? operations.delete : operations.set;
  }

  protected override finish(): void {
    if (this.#missedLate !== 0) this.#keepLateHints();
    this.#missedLate = 0;
    this.#record.release();
    super.finish();
  }
}
