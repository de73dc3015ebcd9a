/**
 * The prepare round of an atomic operation: asks the replicas to promise a ballot and to return their record. If the newest record,
 * the *base*, is not committed, the round runs again and carries it. {@link PromiseQuorum} decides.
 */
import { copyBetween } from '../../base/bytes.ts';
import { type ErrorCode, unreachable } from '../../base/errors.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import { expiredForm, isExpired, recordVersion } from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import { EXPIRED_BIT, NO_VERSION, type Version } from '../../version/version.ts';
import { writePromiseRelease, writeReplicaPromise } from '../../wire/replica-messages.ts';
import type { Objections } from '../coordinator/objections.ts';
import { OwnRecord } from '../coordinator/own-record.ts';
import {
  countState,
  DECLINED,
  DEFERRED,
  GRANTED,
  IDLE,
  PENDING,
  REFUSED,
} from '../coordinator/replica-states.ts';
import {
  awaitsPages,
  isIntact,
  type Request,
  type RequestContext,
  resetArray,
} from '../coordinator/request.ts';
import type { Reply } from '../reply.ts';
import { COMPUTE, type PromiseDecision, PromiseQuorum } from './promise-quorum.ts';

/** A smaller record is cheaper to return than to look up twice. */
const NAMED_RECORD_BYTES_MIN = 512;
const CORRUPT_RECORD = 'a record from a replica fails its checksum';

export class PrepareRound {
  readonly quorum = new PromiseQuorum();
  /** The newest record returned so far. Meaningless while `quorum.base` has time 0. */
  readonly base = new OwnRecord();
  ballot: Version = NO_VERSION;
  /** The time of the latest flush fence that a promise of this ballot has named; 0 for none. */
  fence = 0;
  readonly #request: Request;
  readonly #context: RequestContext;
  readonly #objections: Objections;
  readonly #onSize: (bytes: number) => void;
  readonly #states: number[] = [];
  /** A copy of this node's record, which peers that hold the same version need not return. It is no evidence of anything. */
  readonly #known = new OwnRecord();
  /** Its version, if the requests name it. */
  #knownVersion: Version | undefined;
  #isReleased = false;
  /** A replica holds or has promised another version that is in the way. */
  #hasConflict = false;
  /** A bit for each replica that has refused temporarily. A new owner, or one that copies the base's pages, can take seconds. */
  #deferring = 0;
  /** A replica that has promised is non-voting on the key. */
  #hasNonVoter = false;

  /** @param onSize called with the size of the key's record, as soon as it is known. */
  constructor(
    request: Request,
    context: RequestContext,
    objections: Objections,
    onSize: (bytes: number) => void,
  ) {
    this.#onSize = onSize;
    this.#request = request;
    this.#context = context;
    this.#objections = objections;
  }

  /** Forgets all promises: the request is new, or has a new replica set. */
  reset(): void {
    const replicas = this.#request.owners.length;
    this.quorum.reset(replicas, majority(replicas));
  }

  /** Asks every live replica. The local replica may reply during the call. */
  start(ballot: Version): void {
    this.ballot = ballot;
    this.fence = 0;
    this.#isReleased = false;
    this.#askAll(NO_VERSION);
  }

  /** Asks again under the same ballot, and has the replicas store the base first. */
  writeBackBase(): void {
    this.#askAll(this.quorum.base);
  }

  /** Resends to the replicas that refused temporarily. The local replica's reply may end the round during the call. */
  resend(): void {
    for (let i = 0; i < this.#states.length && !this.#isReleased; i++)
      if (this.#states[i] === DEFERRED) this.#ask(i);
  }

  /** Ends the round and keeps the promises. Later replies are ignored. */
  close(): void {
    resetArray(this.#states, this.#states.length, IDLE);
  }

  releaseMemory(): void {
    this.base.release();
    this.#known.release();
  }

  /** Notifies the replicas that nothing was proposed under this ballot, and nothing will be. */
  release(): void {
    const request = this.#request;
    const { key } = request;
    const { ballot } = this;
    this.#isReleased = true;
    for (let i = 0; i < this.#states.length; i++) {
      const peer = request.owners[i]!;
      if (!peer.isLive || this.#states[i] === IDLE) continue;
      if (peer.isSelf) this.#context.replica.inbox.release(key, ballot.time, ballot.node);
      else writePromiseRelease(peer.outbox, request.messagePrefix(), key.bytes, key.length, ballot);
    }
  }

  /** @returns whether the reply was counted, which can change the decision. */
  onReply(replica: number, reply: Reply): boolean {
    if (this.#states[replica] !== PENDING) return false;
    this.#states[replica] = DECLINED;
    this.quorum.onWatermark(reply.watermark);
    if (reply.fence > this.fence) this.fence = reply.fence;
    switch (reply.kind) {
      case 'same':
        if (this.#knownVersion === undefined) this.#onPromise(replica, this.quorum.sentBase);
        else if (this.#onPromise(replica, this.#knownVersion)) this.#keepBase(this.#known);
        break;
      case 'version':
        this.#onPromise(replica, { time: reply.time, node: reply.node });
        break;
      case 'record':
        this.#onRecord(replica, reply.record);
        break;
      case 'stale':
      case 'barred':
        this.#hasConflict = true;
        this.#objections.raise(reply);
        break;
      case 'refused':
        if (this.#isTemporary(reply.code)) {
          this.#deferring |= 1 << replica;
          this.#states[replica] = DEFERRED;
        } else this.#onRefusal(replica, reply.code, reply.message);
        break;
      case 'lost':
      case 'applied':
      case 'unsure':
        break;
      default:
        return unreachable(reply.kind);
    }
    if (this.#states[replica] === GRANTED && reply.isNonVoting) this.#hasNonVoter = true;
    return this.#states[replica] !== DEFERRED;
  }

  decide(): PromiseDecision {
    const outstanding = this.outstanding - (this.#hasConflict ? this.#countSlow() : 0);
    const decision = this.quorum.decide(outstanding);
    if (decision !== COMPUTE) return decision;
    this.#expireBase();
    return this.quorum.decide(outstanding);
  }

  /**
   * Whether a reply that changes nothing, including a receipt or a refusal, needs no write. That takes a committed base, and
   * owners that have caught up after a move. A new owner may have copied the base, and so make it look committed, while an
   * unreachable previous owner holds a higher proposal that was computed without it. See `key-promises.ts`. The
   * same holds for a replica that is non-voting on the key after a resync or a recovery.
   */
  get canReplyFromBase(): boolean {
    return this.quorum.isBaseCommitted && !this.#hasNonVoter && !this.#request.isCatchingUp;
  }

  /** Replicas that may still promise this ballot. */
  get outstanding(): number {
    return countState(this.#states, PENDING) + countState(this.#states, DEFERRED);
  }

  /** Replicas that may promise a higher ballot. */
  get eligible(): number {
    return this.#request.owners.filter(({ isLive }, i) => isLive && this.#states[i] !== REFUSED).length;
  }

  #isTemporary(code: ErrorCode): boolean {
    return (
      this.#request.isTransient(code) || (this.quorum.sentBase.time !== 0 && awaitsPages(code, this.base))
    );
  }

  /** After a conflict, a new ballot gets a majority sooner than a slow or deferring replica would complete this one. */
  #countSlow(): number {
    let slow = 0;
    for (const [i, { replyTimes, isSelf }] of this.#request.owners.entries()) {
      const isDeferring = (this.#deferring & (1 << i)) !== 0;
      if (isDeferring && this.#states[i] === DEFERRED) slow++;
      if (this.#states[i] !== PENDING) continue;
      if (!isSelf) replyTimes.onAsked();
      if (isDeferring || replyTimes.isSlow) slow++;
    }
    return slow;
  }

  /** @returns whether the replica holds the newest version so far. */
  #onPromise(replica: number, held: Version): boolean {
    this.#states[replica] = GRANTED;
    return this.quorum.onPromise(replica, held);
  }

  #onRecord(replica: number, record: RecordRef): void {
    const { owners, key } = this.#request;
    if (!owners[replica]!.isSelf && !isIntact(record, key.hashLo)) {
      this.#context.counters.damagedRecords++;
      this.#onRefusal(replica, 'PROTOCOL', CORRUPT_RECORD);
    } else if (this.#onPromise(replica, recordVersion(record.bytes, record.start))) this.#keepBase(record);
  }

  #onRefusal(replica: number, code: ErrorCode, message: string): void {
    this.#states[replica] = REFUSED;
    this.#objections.refuse(code, message);
  }

  #keepBase({ view, start, length }: Pick<RecordRef, 'view' | 'start' | 'length'>): void {
    this.base.reserve(length);
    copyBetween(this.base.view, this.base.start, view, start, length);
    this.#onSize(length);
  }

  /** An expired base is replaced by its tombstone, which must be committed like any other version. */
  #expireBase(): void {
    const { time, node } = this.quorum.base;
    if (time === 0 || !isExpired(this.base.bytes, this.base.start, this.#context.clock.wallMs())) return;
    const tombstone = expiredForm(this.base.bytes, this.base.start, this.#request.key.hashLo);
    this.#keepBase(new RecordRef().setWhole(tombstone));
    this.quorum.expire({ time, node: (node | EXPIRED_BIT) >>> 0 });
  }

  /** @param sentBase the version of the base if the replicas must store it first. */
  #askAll(sentBase: Version): void {
    const { owners } = this.#request;
    this.#context.renew(this.#request);
    this.#hasConflict = false;
    this.#deferring = 0;
    this.#hasNonVoter = false;
    this.quorum.restart(owners.length, sentBase);
    resetArray(this.#states, owners.length, IDLE);
    this.#knownVersion = sentBase.time === 0 ? this.#copyKnownRecord() : undefined;
    let self = -1;
    for (let i = 0; i < owners.length; i++) {
      const { isLive, isSelf } = owners[i]!;
      if (isLive && isSelf) self = i;
      else if (isLive) this.#ask(i);
    }
    // Last, because it may reply synchronously.
    if (self >= 0) this.#ask(self);
  }

  #copyKnownRecord(): Version | undefined {
    const { replica, namedRecordBytesMin = NAMED_RECORD_BYTES_MIN } = this.#context;
    const record = replica.acceptor.cached(this.#request.key);
    if (record === undefined || record.length < namedRecordBytesMin) return undefined;
    this.#known.reserve(record.length);
    this.#known.bytes.set(record, this.#known.start);
    return recordVersion(record);
  }

  #ask(replica: number): void {
    const request = this.#request;
    const { key, id } = request;
    const peer = request.owners[replica]!;
    this.#states[replica] = peer.isLive ? PENDING : DECLINED;
    if (!peer.isLive) return;
    const { sentBase } = this.quorum;
    const { ballot } = this;
    const have = this.#knownVersion ?? sentBase;
    const base = sentBase.time === 0 ? undefined : this.base;
    if (peer.isSelf) {
      const { replica: local, localClient } = this.#context;
      const bytes = local.inbox.promise(key, ballot, have, base, localClient, id);
      if (bytes !== undefined) this.#onSize(bytes);
    } else {
      const prefix = request.messagePrefix();
      peer.replyTimes.onRequest();
      writeReplicaPromise(peer.outbox, id, prefix, key.bytes, key.length, have, ballot, base);
    }
  }
}
