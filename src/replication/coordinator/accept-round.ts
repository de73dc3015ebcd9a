/**
 * The accept round of plain writes and atomic proposals: sends one record to the replicas of a key, counts their
 * replies into a {@link WriteQuorum}, and resends to replicas whose reply can still change. The request that owns the
 * round acts on the decision.
 *
 * A round is reused with its pooled request, and allocates nothing while all replicas accept.
 */

import { assert, unreachable } from '../../base/errors.ts';
import { FLOAT_ZERO } from '../../base/float-zero.ts';
import { slotOf } from '../../ring/slot.ts';
import { recordNode } from '../../version/record.ts';
import { isInChain } from '../../version/version.ts';
import { writeReplicaApply } from '../../wire/replica-messages.ts';
import { isBehind, type ReplicaPeer } from '../peer.ts';
import type { Reply } from '../reply.ts';
import type { CarriedPages } from './carried-pages.ts';
import type { Objections } from './objections.ts';
import { OwnRecord } from './own-record.ts';
import { ReplacedRecord } from './replaced-record.ts';
import { BLOCKED, DECLINED, DEFERRED, GRANTED, IDLE, NON_VOTING, PASSED, PENDING } from './replica-states.ts';
import { awaitsPages, type Request, type RequestContext, resetArray } from './request.ts';
import { UNKNOWN, WAIT, type WriteDecision, WriteQuorum } from './write-quorum.ts';

/** How long the previous replicas have to reply after the key's replica set changes. */
const CROSSING_MS_MAX = 50;
const CROSSING_ROUND_TRIPS = 2;

/**
 * How long a conflict may leave the round undecided before it reports an indeterminate outcome. Other operations on the
 * key wait meanwhile.
 */
const UNDECIDED_MS_MAX = 700;
const UNDECIDED_ROUND_TRIPS = 8;
/** Longer than a heartbeat interval, so that the round keeps waiting for a replica that is slow but running. */
const SILENT_MS_MIN = 600;
const SILENT_ROUND_TRIPS = 4;
/** How long a replica's objection stands before it is asked again, while other replies are on their way. */
const OBJECTION_ROUND_TRIPS = 2;
/** A longer time between two sweeps is this node's own stall, and is not held against a replica. */
const SWEEP_GAP_MS_MAX = 50;

/** The round that came before: none, a write's version query, or a proposer's prepare round. */
export type FirstRound = 'none' | 'query' | 'prepare';

/** The effect of a reply on the round. Only a counted reply can change the decision. */
export type ReplyEffect = 'ignored' | 'deferred' | 'counted';

export class AcceptRound {
  readonly quorum = new WriteQuorum();
  /** The request builds and seals it before {@link start}. */
  readonly record = new OwnRecord();
  /** The new pages of a record that holds a root. */
  pages: CarriedPages | undefined;
  readonly replaced = new ReplacedRecord();
  readonly #request: Request;
  readonly #context: RequestContext;
  readonly #objections: Objections;
  readonly #states: number[] = [];
  #isOpen = false;
  #firstRound: FirstRound = 'none';
  /** The replica set before any move. */
  #firstOwners: readonly ReplicaPeer[] = [];
  /** How long a conflict has left the round undecided, as of the last sweep. */
  #undecidedMs = FLOAT_ZERO;
  #sweptAtMs = FLOAT_ZERO;
  /** Until when the latest objection waits for the other replies (monotonic). */
  #objectionEndsAtMs = FLOAT_ZERO;
  /** When the previous replicas' time to reply ends (monotonic); 0 unless the round is crossing a move. */
  #crossingEndsAtMs = FLOAT_ZERO;
  /** A bit for each replica that was sent the record and failed. Slow replicas are not included. */
  #failed = 0;

  constructor(request: Request, context: RequestContext, objections: Objections) {
    this.#request = request;
    this.#context = context;
    this.#objections = objections;
  }

  /** Sends the record to every live replica. The local replica may reply during the call. */
  start(needed: number, firstRound: FirstRound): void {
    this.replaced.reset();
    this.#firstRound = firstRound;
    this.#firstOwners = this.#request.owners;
    this.#undecidedMs = 0;
    this.#open(needed, false);
    this.#sendAll();
  }

  /**
   * Continues with the same version on a new replica set. Acceptances by nodes that are still replicas keep counting, unless they have
   * been excused: a recovery that skips such a member relies on it being in no majority after the fence.
   */
  resume(needed: number, acceptedBy: readonly ReplicaPeer[]): void {
    this.#open(needed, true);
    const slot = slotOf(this.#request.key.hashHi);
    for (const peer of acceptedBy) {
      const replica = this.#request.replicaIndexOf(peer);
      if (replica < 0 || isBehind(this.#context.placement, peer, slot)) continue;
      this.#states[replica] = GRANTED;
      this.quorum.accepted++;
    }
    this.#sendAll();
  }

  /** Nothing more is sent: a replica must not receive a version that was declared dead. The counts stay readable. */
  close(): void {
    this.#isOpen = false;
    this.#crossingEndsAtMs = 0;
  }

  /** Counts each replica once, because the network may duplicate a reply. */
  onReply(replica: number, reply: Reply): ReplyEffect {
    if (this.#states[replica] !== PENDING) return 'ignored';
    const { quorum } = this;
    const { kind } = reply;
    if (kind !== 'refused' && kind !== 'stale' && kind !== 'barred') quorum.addPossibleHolder(replica);
    if (this.#isTemporary(reply) && !this.isCrossing) {
      this.#states[replica] = DEFERRED;
      return 'deferred';
    }
    this.#stopWaiting(replica);
    switch (kind) {
      case 'applied':
        this.#states[replica] = GRANTED;
        quorum.accepted++;
        this.replaced.onApplied(reply);
        break;
      case 'stale':
        this.#onStale(replica, reply);
        break;
      case 'barred':
        this.#states[replica] = BLOCKED;
        quorum.blocked++;
        this.#onConflict(reply);
        break;
      case 'unsure':
        this.#onUnsure(replica, reply);
        break;
      case 'refused':
        if (this.#isTemporary(reply)) break;
        // A hint would only be refused too. Anti-entropy repairs the replica once it has room.
        if (reply.code !== 'NO_SPACE') this.#failed |= 1 << replica;
        this.#objections.refuse(reply.code, reply.message);
        break;
      case 'lost':
      case 'same':
      case 'version':
      case 'record':
        this.#failed |= 1 << replica;
        quorum.lost++;
        break;
      default:
        return unreachable(kind);
    }
    return 'counted';
  }

  #onStale(replica: number, reply: Reply): void {
    const { quorum } = this;
    // A replica does not remember what a coordinator has delivered, so it may deny a version that it stored before it had a vote.
    if (quorum.isPossibleHolder(replica)) this.#onUnsure(replica, reply);
    else if (this.#firstRound !== 'none' && reply.isPassed) {
      this.#states[replica] = PASSED;
      quorum.passed++;
    } else if (this.#missedQuery(replica)) quorum.uninformed++;
    else quorum.stale++;
    this.#onConflict(reply);
  }

  #onUnsure(replica: number, reply: Reply): void {
    const { quorum } = this;
    if (this.#firstRound === 'query' && reply.isPassed) quorum.lost++;
    else if (reply.isNonVoting || this.#missedQuery(replica)) quorum.uninformed++;
    else quorum.unsure++;
    if (this.#willVote(reply)) this.#states[replica] = NON_VOTING;
  }

  decide(): WriteDecision {
    const decision = this.quorum.decide();
    return decision === UNKNOWN && (this.#mayRetryPassed() || this.#needsNewVote()) ? WAIT : decision;
  }

  /**
   * Stops waiting for stalled replicas once a conflict or a move has left the round undecided for too long.
   * @returns whether the decision may have changed.
   */
  onSweep(nowMs: number): boolean {
    const { quorum } = this;
    const elapsedMs = Math.min(nowMs - this.#sweptAtMs, SWEEP_GAP_MS_MAX);
    this.#sweptAtMs = nowMs;
    if (quorum.stale + quorum.passed === 0 && !this.isCrossing) return false;
    this.#undecidedMs += elapsedMs;
    const isOverdue = this.#isOverdue();
    const silentMsMin = this.#context.roundTrips.waitMs(SILENT_MS_MIN, SILENT_ROUND_TRIPS);
    for (let i = 0; i < this.#states.length; i++) {
      const { replyTimes, isSelf } = this.#request.owners[i]!;
      if (this.#states[i] !== PENDING || isSelf) continue;
      replyTimes.onAsked();
      if (!isOverdue || replyTimes.silentMs < silentMsMin) continue;
      this.#stopWaiting(i);
      quorum.addPossibleHolder(i);
      quorum.lost++;
    }
    return isOverdue && this.decide() !== WAIT;
  }

  #isOverdue(): boolean {
    return this.#undecidedMs >= this.#context.roundTrips.waitMs(UNDECIDED_MS_MAX, UNDECIDED_ROUND_TRIPS);
  }

  /** Whether {@link resend} has anything to do. */
  get hasReplicasToRetry(): boolean {
    const states = this.#states;
    return (
      states.includes(DEFERRED) || states.includes(BLOCKED) || this.#mayRetryPassed() || this.#needsNewVote()
    );
  }

  /** Only a new owner, once it has caught up, can still complete the majority. */
  #needsNewVote(): boolean {
    return this.#states.includes(NON_VOTING) && !this.isCrossing && this.quorum.decide() === UNKNOWN;
  }

  /** A replica replies differently once the proposer that it promised has released its ballot. */
  #mayRetryPassed(): boolean {
    return this.quorum.passed > 0 && !this.#isOverdue() && !this.isCrossing;
  }

  /**
   * Sends the record again to each replica whose reply may change. The local replica's reply may close the round during the call.
   * @returns whether one of them is down, which can change the decision.
   */
  resend(): boolean {
    if (this.#awaitsOtherReplies()) return false;
    let hasFailure = false;
    for (let i = 0; i < this.#states.length && this.#isOpen; i++) {
      if (this.#states[i] === BLOCKED) {
        this.quorum.blocked--;
        this.quorum.outstanding++;
      } else if (this.#states[i] === PASSED && this.#mayRetryPassed()) {
        this.quorum.passed--;
        this.quorum.outstanding++;
      } else if (this.#states[i] === NON_VOTING && this.#needsNewVote()) {
        this.quorum.uninformed--;
        this.quorum.outstanding++;
      } else if (this.#states[i] !== DEFERRED) continue;
      this.#states[i] = PENDING;
      if (this.#request.owners[i]!.isLive) this.#sendTo(i, 0);
      else {
        this.#stopWaiting(i);
        this.#failed |= 1 << i;
        hasFailure = true;
      }
    }
    return hasFailure;
  }

  /**
   * Asking a replica again withdraws its objection, and a version is dead only if enough objections stand at once. Distant replicas
   * that were each asked again as soon as they replied would never meet that condition.
   */
  #awaitsOtherReplies(): boolean {
    return (
      this.quorum.passed + this.quorum.blocked > 0 &&
      this.#states.includes(PENDING) &&
      this.#context.clock.monotonicMs() < this.#objectionEndsAtMs
    );
  }

  /** Whether the key's replica set has changed since the record was sent. */
  get isCrossing(): boolean {
    return this.#crossingEndsAtMs !== 0;
  }

  /** The replica set has changed. Replies in flight usually reveal the outcome, so they get a moment to arrive. */
  startCrossing(): void {
    const { clock, roundTrips } = this.#context;
    this.#crossingEndsAtMs = clock.monotonicMs() + roundTrips.waitMs(CROSSING_MS_MAX, CROSSING_ROUND_TRIPS);
    for (let i = 0; i < this.#states.length; i++) if (this.#states[i] === DEFERRED) this.#stopWaiting(i);
  }

  isCrossingOver(nowMs: number): boolean {
    return nowMs >= this.#crossingEndsAtMs;
  }

  /** Stops counting on replicas that are blocked now. */
  dropBlocked(): void {
    for (let i = 0; i < this.#states.length; i++) {
      if (this.#states[i] !== BLOCKED) continue;
      this.#states[i] = DECLINED;
      this.quorum.blocked--;
    }
  }

  acceptedBy(): ReplicaPeer[] {
    return this.#request.owners.filter((_, i) => this.#states[i] === GRANTED);
  }

  /** Keeps hints for replicas that failed during the round. If this node is no replica, anti-entropy repairs them instead. */
  keepLateHints(): void {
    if (this.#failed !== 0) this.#keepHints(this.#failed);
    this.#failed = 0;
  }

  #open(needed: number, hasCrossed: boolean): void {
    const replicas = this.#request.owners.length;
    this.#isOpen = true;
    this.#failed = 0;
    this.quorum.reset(replicas, needed, 0, this.#firstRound === 'query', hasCrossed);
    resetArray(this.#states, replicas, IDLE);
  }

  /** After a move, a new replica replies UNSURE until it can vote, which will be soon. */
  #isTemporary({ kind, code }: Reply): boolean {
    if (kind === 'refused') return this.#request.isTransient(code) || awaitsPages(code, this.record);
    return kind === 'unsure' && this.quorum.needsVotes && this.#request.isCatchingUp;
  }

  /** Whether an UNSURE for a two-phase write comes from a new owner that is still catching up. */
  #willVote({ isNonVoting, isPassed }: Reply): boolean {
    return isNonVoting && !isPassed && this.#firstRound === 'query' && this.#request.isCatchingUp;
  }

  /** A node that became a replica after the version query, even in place of its own lost disk, may not know the promises since then. */
  #missedQuery(replica: number): boolean {
    return this.#firstRound === 'query' && !this.#firstOwners.includes(this.#request.owners[replica]!);
  }

  #onConflict(reply: Reply): void {
    this.#objections.raise(reply);
    const { clock, roundTrips } = this.#context;
    this.#objectionEndsAtMs = clock.monotonicMs() + roundTrips.waitMs(0, OBJECTION_ROUND_TRIPS);
    const { key } = this.#request;
    const isPlain = !isInChain(recordNode(this.record.bytes, this.record.start));
    // Proposers never leave each other's fast path undecided: they write the base back first.
    if (isPlain || !isInChain(reply.node)) this.#context.overwritten.note(key);
    if (isPlain && (reply.kind === 'barred' || reply.isPassed)) this.#context.contended.note(key);
  }

  #stopWaiting(replica: number): void {
    assert(this.quorum.outstanding > 0, 'a replica that was sent the record is counted as outstanding');
    this.#states[replica] = DECLINED;
    this.quorum.outstanding--;
  }

  #sendAll(): void {
    const { owners } = this.#request;
    let down = 0;
    for (let i = 0; i < owners.length; i++) if (!owners[i]!.isLive) down |= 1 << i;
    // This node keeps the hints if it is a replica; otherwise the first live replica does.
    let hintFor = down === 0 || this.#keepHints(down) ? 0 : down;
    let self = -1;
    for (let i = 0; i < owners.length; i++) {
      const peer = owners[i]!;
      if (!peer.isLive || this.#states[i] === GRANTED) continue;
      this.#states[i] = PENDING;
      this.quorum.outstanding++;
      if (peer.isSelf) self = i;
      else {
        this.#sendTo(i, hintFor);
        hintFor = 0;
      }
    }
    // Last, because it may reply synchronously.
    if (self >= 0) this.#sendTo(self, 0);
  }

  /** @param hintFor a bit for each replica that the receiver keeps a hint for. */
  #sendTo(replica: number, hintFor: number): void {
    const request = this.#request;
    const { key, id } = request;
    const peer = request.owners[replica]!;
    this.pages?.sendTo(peer, key);
    if (peer.isSelf) {
      peer.replyTimes.time(id, true);
      this.#context.replica.inbox.apply(key, this.record, false, this.#context.localClient, id);
    } else {
      const prefix = request.messagePrefix();
      peer.replyTimes.onSent(id, true);
      writeReplicaApply(peer.outbox, id, prefix, key.bytes, key.length, this.record, false, hintFor);
    }
  }

  /** @returns false if this node is not a live replica of the key, and so cannot keep hints. */
  #keepHints(replicas: number): boolean {
    const { key, owners } = this.#request;
    if (!owners.some(isLiveSelf)) return false;
    this.#context.hints.keep(key, owners, replicas);
    return true;
  }
}

function isLiveSelf({ isSelf, isLive }: ReplicaPeer): boolean {
  return isSelf && isLive;
}
