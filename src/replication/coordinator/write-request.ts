/**
 * One write in flight: takes a version, runs an {@link AcceptRound}, and responds once W replicas have accepted it.
 *
 * When a replica is down or slow, or the key is contended, the write has two phases: it first queries a majority for their versions.
 * While a replica is short of space, a delete ends after that query if the key has no record.
 */
import { latin1 } from '../../base/bytes.ts';
import { assert, type ErrorCode, type KvError } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { majority, quorumOf } from '../../membership/config/cluster-config.ts';
import { type EventSink, eventsOfWrite, onKey, withExpiry } from '../../ops/key-events.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { hasExpiry, isTombstone } from '../../version/record.ts';
import { exceedsBound, TOO_LATE } from '../../version/time-bound.ts';
import { minorityNode } from '../../version/version.ts';
import { FLAG_FOR_WRITE, FLAG_VERSION_ONLY } from '../../wire/message-type.ts';
import { writeReplicaRead } from '../../wire/replica-messages.ts';
import { isResponsive, type Responder } from '../peer.ts';
import type { Reply } from '../reply.ts';
import { AcceptRound } from './accept-round.ts';
import { Objections } from './objections.ts';
import { countState, DECLINED, DEFERRED, GRANTED, IDLE, PENDING } from './replica-states.ts';
import { Request, resetArray } from './request.ts';
import type { OperationCounts } from './request-meter.ts';
import { hasShortage, noRoomForValueError } from './room.ts';
import { DONE, FAILED, RESEND, UNKNOWN, WAIT } from './write-quorum.ts';

/** After this many superseded versions, the write uses two phases. */
const ONE_PHASE_ATTEMPTS_MAX = 3;
/** How long a delete that has found no record waits for the remaining replicas, which may hold a write with a small W. */
const ABSENCE_WAIT_MS = 100;
const ABSENCE_WAIT_ROUND_TRIPS = 2;

export class WriteRequest extends Request {
  readonly #objections = new Objections();
  readonly #accept = new AcceptRound(this, this.context, this.#objections);
  /** The state of each replica in the version query. */
  readonly #queried: number[] = [];
  /** As requested; 0 means the cluster's default. */
  #w = 0;
  #needed = 0;
  #attempts = 0;
  #phase: 'new' | 'query' | 'accept' = 'new';
  #time = 0;
  /** 0 for no bound. */
  #timeMax = 0;
  #node = 0;
  /** A minority may hold an earlier version of this write, and a read with R = 1 may have returned it. */
  #mayHaveBeenSeen = false;
  /** This is a delete during a shortage, and its query has found no record so far. */
  #maySkipTombstone = false;

  /**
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
    timeoutMs: number,
    responder: Responder,
    token: number,
    timeMax: number,
  ): void {
    this.init(key, timeoutMs, responder, token);
    this.context.counters.writes++;
    this.#w = w;
    this.#timeMax = timeMax;
    this.#needed = this.#quorumSize();
    this.#attempts = 0;
    this.#phase = 'new';
    this.#mayHaveBeenSeen = false;
    this.#objections.reset();
    this.#accept.record.build(value, valueStart, valueLength, expiryMs);
    this.proceed();
  }

  #quorumSize(): number {
    return this.#w === 0 ? quorumOf(this.context.placement.writeQuorum, this.owners.length) : this.#w;
  }

  override onReply(replica: number, reply: Reply): void {
    if (this.#phase === 'accept') this.#onAcceptReply(replica, reply);
    else if (this.#phase === 'query') this.#onQueryReply(replica, reply);
  }

  #onQueryReply(replica: number, reply: Reply): void {
    if (this.#queried[replica] !== PENDING) return;
    const { kind, code } = reply;
    if (kind === 'refused' && this.isTransient(code)) {
      this.#queried[replica] = DEFERRED;
      return;
    }
    if (kind === 'same' || kind === 'version') this.#queried[replica] = GRANTED;
    else if (kind === 'refused' || kind === 'lost') this.#queried[replica] = DECLINED;
    else return;
    if (kind === 'version') this.#objections.raise(reply);
    if (kind === 'version' && reply.time !== 0) this.#maySkipTombstone = false;
    if (kind === 'refused') this.#objections.refuse(code, reply.message);
    this.proceed();
  }

  #onAcceptReply(replica: number, reply: Reply): void {
    const { kind } = reply;
    if (kind === 'same' || kind === 'version' || kind === 'record') return;
    if (this.#accept.onReply(replica, reply) !== 'counted') return;
    // The replica has lost its history, so the next writes to it use two phases.
    if (kind === 'unsure' && !this.isCatchingUp && !reply.isPassed)
      this.owners[replica]!.unsureUntilMs = this.context.clock.monotonicMs() + REQUEST_TIMEOUT_MS_MAX;
    this.proceed();
  }

  override onSweep(nowMs: number): void {
    const accept = this.#accept;
    if (accept.isCrossing) {
      if (accept.isCrossingOver(nowMs)) this.#moveToNewReplicas();
    } else if (this.#phase === 'accept') {
      if (accept.onSweep(nowMs)) this.proceed();
      else if (accept.hasReplicasToRetry && this.isTimeToResend(nowMs) && accept.resend()) this.proceed();
    } else if (this.#phase === 'query' && this.#queried.includes(DEFERRED) && this.isTimeToResend(nowMs))
      this.#queryAgain();
    else this.proceed();
  }

  protected override get hasNoEffectYet(): boolean {
    return this.#phase !== 'accept';
  }

  protected override onMoved(): void {
    if (this.#accept.isCrossing) return;
    if (this.#phase !== 'accept') return this.#moveToNewReplicas();
    this.#accept.startCrossing();
    this.#accept.dropBlocked();
    this.proceed();
  }

  /** The write keeps its version if a previous replica may have accepted it: a read on the new replica set may have returned it. */
  #moveToNewReplicas(): void {
    const accept = this.#accept;
    const acceptedBy = this.#phase === 'accept' && !accept.quorum.isNowhere ? accept.acceptedBy() : undefined;
    accept.keepLateHints();
    accept.close();
    this.context.renew(this);
    this.lookUpReplicas();
    this.#needed = this.#quorumSize();
    if (acceptedBy === undefined) this.#phase = 'new';
    else {
      this.#mayHaveBeenSeen = true;
      // The same W can be a minority of a larger replica set, but the version says that a majority acknowledges it.
      if (this.#node !== minorityNode(this.#node))
        this.#needed = Math.max(this.#needed, majority(this.owners.length));
      accept.resume(this.#needed, acceptedBy);
    }
    this.proceed();
  }

  protected override get neededReplicas(): number {
    return this.#needed;
  }

  override onDeadline(): void {
    if (this.#phase === 'accept') {
      const isLate = this.#accept.quorum.accepted >= this.#needed;
      return this.fail(
        'QUORUM_TIMEOUT',
        isLate ? this.lateQuorumText() : `${this.#acksText()} in time`,
        false,
      );
    }
    this.fail('QUORUM_TIMEOUT', `timed out reading the current version of ${this.keyText()}`, true);
  }

  protected override step(): void {
    if (this.#phase === 'new') this.#begin();
    else if (this.#phase === 'query') this.#afterQuery();
    else this.#afterAccept();
  }

  #begin(): void {
    const live = this.countLive();
    if (live < this.#needed) return this.awaitsLinks ? undefined : this.#failUnavailable(live);
    const isDegraded =
      !this.maySkipFirstRound() || this.#attempts >= ONE_PHASE_ATTEMPTS_MAX || this.isCatchingUp;
    this.#maySkipTombstone = isDegraded && this.#isDeleteInShortage() && live >= this.#absenceQuorum();
    if (this.#maySkipTombstone || (isDegraded && this.#needed >= majority(this.owners.length)))
      this.#queryVersions();
    else this.#send(false);
  }

  /** Not once a tombstone has been sent, which must then be superseded or committed. */
  #isDeleteInShortage(): boolean {
    const { bytes, start } = this.#accept.record;
    if (!isTombstone(bytes, start) || this.#attempts > 0 || this.#timeMax !== 0) return false;
    return this.owners.some(({ isLive, shortage }) => isLive && shortage !== undefined);
  }

  /** If this many replicas have no record, a linearizable read finds the key absent, and the delete can take effect at that instant. */
  #absenceQuorum(): number {
    const replicas = this.owners.length;
    return Math.max(this.#needed, majority(replicas), quorumOf(this.context.placement.readQuorum, replicas));
  }

  #awaitsMoreVersions(): boolean {
    const { clock, roundTrips } = this.context;
    const waitMs = roundTrips.waitMs(ABSENCE_WAIT_MS, ABSENCE_WAIT_ROUND_TRIPS);
    if (clock.monotonicMs() - this.startMs >= Math.min(waitMs, (this.deadlineMs - this.startMs) / 2))
      return false;
    return this.owners.some((peer, i) => this.#queried[i] === PENDING && isResponsive(peer));
  }

  #queryVersions(): void {
    this.context.counters.carefulWrites++;
    // Late replies to an earlier attempt must not count for this query.
    if (this.#attempts > 0) this.context.renew(this);
    this.#phase = 'query';
    resetArray(this.#queried, this.owners.length, IDLE);
    for (let i = 0; i < this.owners.length; i++) if (this.owners[i]!.isLive) this.#query(i);
    // The local replica may have answered already.
    this.#afterQuery();
  }

  #queryAgain(): void {
    let hasFailure = false;
    for (let i = 0; i < this.#queried.length && this.isActive && this.#phase === 'query'; i++) {
      if (this.#queried[i] !== DEFERRED) continue;
      if (this.owners[i]!.isLive) this.#query(i);
      else {
        this.#queried[i] = DECLINED;
        hasFailure = true;
      }
    }
    if (hasFailure) this.proceed();
  }

  #query(replica: number): void {
    const { key, id, context } = this;
    const peer = this.owners[replica]!;
    this.#queried[replica] = PENDING;
    if (peer.isSelf)
      context.replica.read(key, 0, 0, FLAG_VERSION_ONLY | FLAG_FOR_WRITE, context.localClient, id);
    else
      writeReplicaRead(
        peer.outbox,
        id,
        this.messagePrefix(),
        key.bytes,
        key.length,
        0,
        0,
        true,
        FLAG_FOR_WRITE,
      );
  }

  #afterQuery(): void {
    const versions = countState(this.#queried, GRANTED);
    if (this.#maySkipTombstone) {
      if (this.#awaitsMoreVersions()) return;
      if (versions >= this.#absenceQuorum()) {
        this.countSuccess(false);
        this.responder!.onWritten(this.token, 0, 0, false);
        return this.finish();
      }
    }
    const needsMajority = this.#needed >= majority(this.owners.length);
    if (!needsMajority || versions >= majority(this.owners.length)) {
      const live = this.countLive();
      return live < this.#needed ? this.#failUnavailable(live) : this.#send(needsMajority);
    }
    if (!this.#queried.includes(PENDING) && !this.#queried.includes(DEFERRED))
      this.#failUnavailable(versions);
  }

  #send(isTwoPhase: boolean): void {
    const { context } = this;
    const noRoom = hasShortage(this.owners) ? this.#noRoomError() : undefined;
    if (noRoom !== undefined) return this.fail(noRoom.code, noRoom.message, true);
    const timeMin = this.#attempts === 0 ? 0 : this.retryTimeMin();
    // The clock is above every version that this node has seen since it started. A replica with a higher one replies STALE.
    this.#time = context.hybridClock.issue(Math.max(this.#objections.highestTime, timeMin));
    if (this.#time === 0) return this.onClockNotReady();
    if (exceedsBound(this.#time, this.#timeMax)) return this.fail(TOO_LATE.code, TOO_LATE.message, true);
    this.#node =
      this.#needed < majority(this.owners.length) ? minorityNode(context.versionNode) : context.versionNode;
    this.#accept.record.sealAs(this.#time, this.#node, this.key.hashLo);
    // Late replies to an earlier attempt or to the version query must not count for this round.
    if (this.#attempts > 0 || this.#phase === 'query') context.renew(this);
    this.#attempts++;
    this.#phase = 'accept';
    this.#accept.start(this.#needed, isTwoPhase ? 'query' : 'none');
  }

  #noRoomError(): KvError | undefined {
    const { bytes, start } = this.#accept.record;
    return isTombstone(bytes, start)
      ? undefined
      : noRoomForValueError(this.key, this.owners, this.#needed, this.context.replica);
  }

  #afterAccept(): void {
    const accept = this.#accept;
    const decision = accept.decide();
    if (accept.isCrossing && (decision === FAILED || decision === UNKNOWN)) return this.#moveToNewReplicas();
    switch (decision) {
      case DONE:
        this.countSuccess(false);
        if (this.context.events !== undefined) this.#notifyAndRespond(this.context.events);
        else this.responder!.onWritten(this.token, this.#time, this.#node, accept.replaced.existed);
        return this.finish();
      case RESEND:
        return this.#retryWithNewVersion();
      case FAILED:
        return this.#failDefinitely();
      case UNKNOWN:
        return this.#failUnknown();
      case WAIT:
        return;
    }
  }

  #notifyAndRespond(sink: EventSink): void {
    const { existed } = this.#accept.replaced;
    const { bytes, start } = this.#accept.record;
    const own = withExpiry('set', hasExpiry(bytes, start));
    const events = eventsOfWrite(existed, !isTombstone(bytes, start), own);
    const confirmed = sink.publish(onKey(latin1(this.key.key()), events));
    // This request returns to the pool meanwhile.
    const respond = this.responder!.onWritten.bind(
      this.responder,
      this.token,
      this.#time,
      this.#node,
      existed,
    );
    if (confirmed === undefined) respond();
    // Outside the promise, so that an exception ends the node as in any other response.
    else void confirmed.then(() => this.context.clock.defer(respond));
  }

  #retryWithNewVersion(): void {
    const { quorum, isCrossing } = this.#accept;
    assert(quorum.accepted < majority(this.owners.length), 'a committed write keeps its version');
    if (!quorum.isNowhere) this.#mayHaveBeenSeen = true;
    this.context.counters.resends++;
    this.context.hybridClock.observe(this.#objections.highestTime);
    // A minority of the previous replica set can be a majority of the new one.
    if (isCrossing) return this.#moveToNewReplicas();
    this.#accept.close();
    this.#phase = 'new';
    this.#begin();
  }

  protected override fail(code: ErrorCode, message: string, isDefinite: boolean): void {
    const hasNoEffect = isDefinite && !this.#mayHaveBeenSeen;
    if (!hasNoEffect) this.context.events?.onLoss([latin1(this.key.key())]);
    super.fail(code, message, hasNoEffect);
  }

  #failUnavailable(live: number): void {
    const message = `${this.keyText()} needs ${this.#needed} of its ${this.owners.length} replicas to write, ${live} can answer`;
    this.fail('QUORUM_UNAVAILABLE', message, true);
  }

  #failDefinitely(): void {
    assert(
      this.#accept.acceptedBy().length === 0,
      'a write that a replica accepted does not fail definitely',
    );
    const { refusal } = this.#objections;
    if (refusal !== undefined) return this.fail(refusal.code, refusal.message, true);
    this.#failUnavailable(0);
  }

  #failUnknown(): void {
    const { lost } = this.#accept.quorum;
    const { refusal } = this.#objections;
    const acks = this.#acksText();
    if (lost > 0) this.fail('QUORUM_UNAVAILABLE', `${acks}; no response from ${lost} of the replicas`, false);
    else if (refusal !== undefined) this.fail('QUORUM_UNAVAILABLE', `${acks}; ${refusal.message}`, false);
    else this.fail('QUORUM_CONTESTED', `${acks}; concurrent writes to the key superseded this one`, false);
  }

  #acksText(): string {
    return `${this.#accept.quorum.accepted} of ${this.#needed} acks for ${this.keyText()}`;
  }

  protected override get operation(): OperationCounts {
    const { operations } = this.context.meter;
    const { bytes, start } = this.#accept.record;
    return isTombstone(bytes, start) ? operations.delete : operations.set;
  }

  protected override finish(): void {
    this.#accept.keepLateHints();
    this.#accept.close();
    this.#accept.record.release();
    super.finish();
  }
}
