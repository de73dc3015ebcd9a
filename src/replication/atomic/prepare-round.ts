/**
 * The first half of an atomic operation: the replicas of its key are asked to promise that they take nothing below its ballot, and to
 * say what they hold. {@link PromiseQuorum} decides; this asks, and brings the newest record to those that lack it.
 */

import { type ErrorCode, unreachable } from '../../base/errors.js';
import { majority } from '../../membership/cluster-config.js';
import { expiredForm, isExpired, recordVersion } from '../../version/record.js';
import { RecordRef } from '../../version/record-ref.js';
import { EXPIRED_BIT, NO_VERSION, type Version } from '../../version/version.js';
import { writePromiseRelease, writeReplicaPromise } from '../../wire/replica-messages.js';
import { OwnRecord } from '../coordinator/own-record.js';
import { isSound, Request, resetArray } from '../coordinator/request.js';
import type { Reply } from '../reply.js';
import { BRING, COMPUTE, GIVE_WAY, PromiseQuorum } from './promise-quorum.js';

// What goes on with each replica.
export const IDLE = 0;
const ASKED = 1;
const PROMISED = 2;
export const ANSWERED = 3;
/** It has refused for a moment only, and is asked or sent the same again. */
export const LATER = 4;
/** It promises nothing to anybody. */
const REFUSED = 7;

const DAMAGED = 'the record that it sent fails its checksum';

export abstract class PromiseRequest extends Request {
  protected readonly promises = new PromiseQuorum();
  protected readonly state: number[] = [];
  protected needed = 0;
  protected ballot: Version = NO_VERSION;
  /** The newest record heard of; without bytes: there is none. */
  protected readonly base = new OwnRecord();
  protected highestTime = 0;
  protected refusal: { readonly code: ErrorCode; readonly message: string } | undefined;

  /** The base is known, and everybody who has to knows it. */
  protected abstract onPromised(): void;
  /** Too few promise anything: others are at it. */
  protected abstract onRefused(): void;

  /** Nothing is under way with any replica. */
  protected resetPromises(): void {
    this.refusal = undefined;
    this.needed = majority(this.owners.length);
    this.promises.reset(this.owners.length, this.needed);
  }

  protected takePromise(replica: number, reply: Reply): void {
    if (this.state[replica] !== ASKED) return;
    this.promises.hearWatermark(reply.watermark);
    switch (reply.kind) {
      case 'same':
        this.#hold(replica, this.promises.brought);
        break;
      case 'version':
        this.#hold(replica, { time: reply.time, node: reply.node });
        break;
      case 'record':
        if (!this.#takeRecord(replica, reply.record)) return this.#refuse(replica, 'PROTOCOL', DAMAGED);
        break;
      case 'stale':
      case 'barred':
        this.state[replica] = ANSWERED;
        this.highestTime = Math.max(this.highestTime, reply.time);
        break;
      case 'refused':
        return this.#refuse(replica, reply.code, reply.message);
      case 'lost':
      case 'applied':
      case 'unsure':
        this.state[replica] = ANSWERED;
        break;
      default:
        return unreachable(reply.kind);
    }
    this.proceed();
  }

  #refuse(replica: number, code: ErrorCode, message: string): void {
    if (this.isPassing(code)) {
      this.state[replica] = LATER;
      return;
    }
    this.state[replica] = REFUSED;
    this.refusal = { code, message };
    this.proceed();
  }

  /** @returns whether that is the newest record. */
  #hold(replica: number, version: Version): boolean {
    this.state[replica] = PROMISED;
    return this.promises.hear(replica, version);
  }

  /** @returns false when the record was damaged on the way. */
  #takeRecord(replica: number, record: RecordRef): boolean {
    if (!this.owners[replica]!.isSelf && !isSound(record, this.key.hashLo)) {
      this.context.counters.damagedRecords++;
      return false;
    }
    if (this.#hold(replica, recordVersion(record.bytes, record.start))) this.#keepBase(record);
    return true;
  }

  #keepBase({ bytes, start, length }: RecordRef): void {
    this.base.copy(bytes, start, length);
    this.context.weigh(this, length);
  }

  /** @param brought the version of the newest record, if the replicas have to take it first. */
  protected ask(brought: Version): void {
    this.context.renew(this);
    this.promises.askAnew(this.owners.length, brought);
    resetArray(this.state, this.owners.length, IDLE);
    let self = -1;
    for (let i = 0; i < this.owners.length; i++) {
      const { isLive, isSelf } = this.owners[i]!;
      if (!isLive) continue;
      this.state[i] = ASKED;
      if (isSelf) self = i;
      else this.askOne(i);
    }
    // Last, because it may answer at once.
    if (self >= 0) this.askOne(self);
  }

  protected askOne(replica: number): void {
    const { context, key, id } = this;
    const peer = this.owners[replica]!;
    this.state[replica] = peer.isLive ? ASKED : ANSWERED;
    if (!peer.isLive) return;
    const { brought } = this.promises;
    const ballot = this.ballot;
    const base = brought.time === 0 ? undefined : this.base;
    if (!peer.isSelf)
      return writeReplicaPromise(
        peer.outbox,
        id,
        this.messagePrefix(),
        key.bytes,
        key.length,
        brought,
        ballot,
        base,
      );
    const { replica: own, localClient } = context;
    own.promise(key, ballot.time, ballot.node, brought.time, brought.node, base, localClient, id);
  }

  protected afterAsking(): void {
    const open = this.#count(ASKED) + this.#count(LATER);
    if (this.promises.decide(open) === COMPUTE) this.#expireBase();
    switch (this.promises.decide(open)) {
      case COMPUTE:
        return this.onPromised();
      case BRING:
        return this.ask(this.promises.base);
      case GIVE_WAY:
        return this.onRefused();
    }
  }

  /** What has expired is a tombstone from now on, which has to be settled like any version. */
  #expireBase(): void {
    const { time, node } = this.promises.base;
    if (time === 0 || !isExpired(this.base.bytes, this.base.start, this.context.clock.wallMs())) return;
    this.#keepBase(new RecordRef().setWhole(expiredForm(time, node, this.key.hashLo)));
    this.promises.expire({ time, node: (node | EXPIRED_BIT) >>> 0 });
  }

  /** What was promised is not wanted: nothing was proposed with this ballot. */
  protected release(): void {
    const { key, context } = this;
    for (let i = 0; i < this.state.length; i++) {
      const peer = this.owners[i]!;
      if (!peer.isLive || this.state[i] === IDLE) continue;
      const { time, node } = this.ballot;
      if (peer.isSelf) context.replica.releasePromise(key, time, node);
      else writePromiseRelease(peer.outbox, this.messagePrefix(), key.bytes, key.length, this.ballot);
    }
  }

  /** The same, when the key has other replicas: those that still are can be told. */
  protected releaseMoved(): void {
    this.epoch = this.context.placement.since(this.slot);
    this.release();
  }

  protected hasPromised(replica: number): boolean {
    return this.state[replica] === PROMISED;
  }

  /** Replicas that have not answered the question for a promise. */
  protected get isWaitedFor(): boolean {
    return this.#count(ASKED) + this.#count(LATER) > 0;
  }

  /** How many replicas may promise something to a later ballot. */
  protected get willing(): number {
    return this.owners.filter(({ isLive }, i) => isLive && this.state[i] !== REFUSED).length;
  }

  #count(state: number): number {
    let count = 0;
    for (let i = 0; i < this.state.length; i++) if (this.state[i] === state) count++;
    return count;
  }
}
