/**
 * The base class of reads, writes and atomic batches in flight: key, replicas, deadline and responder.
 *
 * A request is a small state machine, driven by replies and by the coordinator's periodic sweep. It is pooled, and owns
 * no promise, closure or timer.
 */

import type { RequestCounters } from '../../base/counters.ts';
import { showStoredKey } from '../../base/databases.ts';
import { type ErrorCode, type KvError, LOADING } from '../../base/errors.ts';
import { FLOAT_ZERO } from '../../base/float-zero.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { FROM_NODE } from '../../base/origin.ts';
import { isSystemKey } from '../../base/system-keys.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import type { EventSink } from '../../ops/key-events.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';
import type { RequestTerms } from '../../scheduling/request-terms.ts';
import type { WorkBudget } from '../../scheduling/work-budget.ts';
import type { HybridClock } from '../../version/hybrid-clock.ts';
import { checkRecord, holdsRoot } from '../../version/record.ts';
import type { RecordRef } from '../../version/record-ref.ts';
import { COUNTER_LIMIT } from '../../version/version.ts';
import type { ReplicaPrefix } from '../../wire/replica-messages.ts';
import type { Hints } from '../hints/hints.ts';
import type { PageLoader } from '../pages/page-loader.ts';
import { isMoving, type Placement, type ReplicaPeer, type Responder } from '../peer.ts';
import type { Replica } from '../replica/replica.ts';
import type { ReplicaClient } from '../replica/replica-client.ts';
import type { Reply } from '../reply.ts';
import type { RoundTrips } from '../round-trips.ts';
import type { BlockedRequests } from './blocked-requests.ts';
import type { ContendedKeys } from './contended-keys.ts';
import type { WaitingRead } from './large-reads.ts';
import type { OperationCounts, RequestMeter } from './request-meter.ts';
import type { InFlight } from './request-table.ts';

/** The state that all requests of one coordinator share. */
export interface RequestContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly hybridClock: HybridClock;
  readonly replica: Replica;
  readonly hints: Hints;
  readonly pages: PageLoader;
  readonly work: WorkBudget;
  readonly roundTrips: RoundTrips;
  /** Keys on which this node repeatedly conflicts with other nodes' atomic operations. They are forwarded to one node. */
  readonly contended: ContendedKeys;
  /** Keys with repeated conflicts that involve a plain write. Their writes never skip the first round. */
  readonly overwritten: ContendedKeys;
  readonly namedRecordBytesMin?: number | undefined;
  readonly blocked: BlockedRequests;
  /** Receives the local replica's replies. */
  readonly localClient: ReplicaClient;
  /** The node field of the versions that this node issues. */
  versionNode: number;
  readonly counters: RequestCounters;
  readonly meter: RequestMeter;
  /** Reused for every message that is sent. */
  readonly prefix: ReplicaPrefix;
  placement: Placement;
  events: EventSink | undefined;
  /** Assigns a new request id, so that late replies to an earlier round are dropped. */
  renew(request: Request): void;
  /** Sets the bytes that the request counts against the node's in-flight limit. */
  trackBytes(request: { trackedBytes: number }, bytes: number): void;
  /** Starts the read again once its memory is reserved. */
  waitForMemory(read: WaitingRead): void;
  /** When a request of the same kind last succeeded on this node (monotonic). */
  succeededAtMs(request: Request): number;
  /** Frees the table entry of a finished request. */
  release(request: Request): void;
}

const NO_OWNERS: readonly ReplicaPeer[] = [];

/** Finished requests kept for reuse, per kind. */
export const POOL_MAX = 4096;

const RESEND_MS_MAX = 200;
/** The time that two rounds need, with room for jitter. */
const TWO_ROUNDS_REPLY_TIMES = 3;

/** A deadline moves in steps of this size. */
const EXTENSION_MS = 250;
/** No progress for this share of the default timeout indicates an outage rather than load. */
const OUTAGE_SHARE = 3 / 4;

const CLOCK_AHEAD =
  'the version clock of this node is ahead of its persisted bound; try again, or use another node';

export abstract class Request implements InFlight {
  protected readonly context: RequestContext;
  /** The request's table entry and current id. Set by the table. */
  index = 0;
  id = 0;
  /** The request's own copy of the key. */
  readonly key = new KeyRef();
  owners: readonly ReplicaPeer[] = NO_OWNERS;
  /** The epoch since which the key's slot has had these owners. */
  protected epoch = 0;
  protected slot = 0 as Slot;
  protected responder: Responder | undefined;
  protected token = 0;
  startMs = 0;
  #waitedMs = FLOAT_ZERO;
  deadlineMs = 0;
  #resendAtMs = FLOAT_ZERO;
  hasFailed = false;
  #isStepping = false;
  #stepAgain = false;
  /** Bytes that count against the node's in-flight limit. */
  trackedBytes = 0;

  constructor(context: RequestContext) {
    this.context = context;
  }

  /** @param replica the sender's index in `owners`. */
  abstract onReply(replica: number, reply: Reply): void;
  /** Called periodically before the deadline. */
  abstract onSweep(nowMs: number): void;
  abstract onDeadline(): void;

  /** False once the request has responded. */
  get isActive(): boolean {
    return this.responder !== undefined;
  }

  replicaIndexOf(peer: ReplicaPeer): number {
    return this.owners.indexOf(peer);
  }

  /**
   * Advances the state machine. The local replica can reply during a step; that reply triggers another step afterwards,
   * so steps never nest.
   *
   * The deadline is checked here too, because after a stall replies can be handled before the overdue sweep. Late
   * replies must not count: replicas discard what they remember for a request, and may withdraw a vote, once no request
   * can still be in flight.
   */
  protected proceed(): void {
    // The local replica replies synchronously, so a send by the caller may have ended the request already.
    if (!this.isActive) return;
    if (this.#isStepping) {
      this.#stepAgain = true;
      return;
    }
    this.#isStepping = true;
    do {
      this.#stepAgain = false;
      if (this.context.clock.monotonicMs() < this.deadlineMs || this.extendDeadline()) this.step();
      else this.onDeadline();
    } while (this.#stepAgain && this.isActive);
    this.#isStepping = false;
  }

  /**
   * Gives more time to a request whose client has set no timeout, if its replicas are only slow. To them it is a request with the
   * longest timeout.
   */
  extendDeadline(): boolean {
    const nowMs = this.context.clock.monotonicMs();
    const untilMs = Math.min(nowMs + EXTENSION_MS, this.startMs + REQUEST_TIMEOUT_MS_MAX);
    if (untilMs <= nowMs || !this.#isOnlySlow(nowMs) || !this.keepClientsUntil(untilMs)) return false;
    this.deadlineMs = untilMs;
    return true;
  }

  #isOnlySlow(nowMs: number): boolean {
    const { context, owners } = this;
    const outageMs = context.roundTrips.requestTimeoutMs * OUTAGE_SHARE;
    const answering = owners.filter(({ isLive, replyTimes }) => isLive && replyTimes.unansweredMs < outageMs);
    // All clients may be waiting for the same cutover, so that no request succeeds.
    if (answering.length === owners.length && isMoving(context.placement, this.slot)) return true;
    return answering.length >= this.neededReplicas && nowMs - context.succeededAtMs(this) < outageMs;
  }

  /** @returns whether a client without a timeout waits for this request. */
  protected keepClientsUntil(_untilMs: number): boolean {
    return this.responder?.terms.counts('slow replicas') === false;
  }

  protected abstract get neededReplicas(): number;

  /** Acts on the replies received so far. */
  protected abstract step(): void;

  /** @param waitedMs how much of the timeout has already passed. */
  protected init(
    key: KeyRef,
    timeoutMs: number,
    responder: Responder,
    token: number,
    waitedMs = responder.terms.waitedMs,
  ): void {
    this.key.copyFrom(key);
    this.responder = responder;
    this.token = token;
    this.hasFailed = false;
    this.#waitedMs = waitedMs;
    this.startMs = this.context.clock.monotonicMs() - this.#waitedMs;
    this.deadlineMs = this.startMs + timeoutMs;
    this.#resendAtMs = 0;
    this.slot = slotOf(key.hashHi);
    this.lookUpReplicas();
  }

  protected lookUpReplicas(): void {
    const { placement } = this.context;
    this.owners = placement.owners(this.slot);
    this.epoch = placement.since(this.slot);
  }

  /** The configuration has changed. If the key has a new replica set, the request continues with it. */
  onPlacement(): void {
    const { placement } = this.context;
    if (!this.isActive || this.epoch === placement.since(this.slot)) return;
    // What it has read or sent so far may be from before the restore, even if that has ended by now.
    if (placement.loadEpoch > this.epoch && !isSystemKey(this.key.key())) return this.onLoad();
    if (placement.epoch !== 0) return this.onMoved();
    // An empty replica set would make every quorum trivially complete.
    this.fail('NOT_A_MEMBER', 'this node is no longer a cluster member', this.hasNoEffectYet);
  }

  /** Whether the request has definitely changed nothing so far. */
  protected get hasNoEffectYet(): boolean {
    return false;
  }

  /** A load has begun since the request started. */
  protected onLoad(): void {
    this.fail('LOADING', LOADING, this.hasNoEffectYet);
  }

  /** The key's replica set has changed. */
  protected abstract onMoved(): void;

  /**
   * Whether a refusal is transient, so that the replica is asked again: one side has yet to receive the new
   * configuration, or the replica is a new owner that will vote soon.
   */
  isTransient(code: ErrorCode): boolean {
    if (code === 'EPOCH_MISMATCH') return true;
    return code === 'SYNCING' && this.isCatchingUp;
  }

  /** Whether the slot is between cutover and the end of catch-up, so that a new owner may still be non-voting. */
  get isCatchingUp(): boolean {
    return this.context.placement.previousOwners(this.slot) !== undefined;
  }

  /**
   * Whether to resend after transient refusals. The interval grows with the request's age, because thousands may be
   * waiting.
   */
  protected isTimeToResend(nowMs: number): boolean {
    if (nowMs < this.#resendAtMs) return false;
    this.#resendAtMs = nowMs + Math.min((nowMs - this.startMs) / 4, RESEND_MS_MAX);
    return true;
  }

  /**
   * The lowest version time for a retry: a round trip ahead of the wall clock. Otherwise writers that are closer to the replicas would
   * overtake every attempt on its way. To the protocol this is clock skew.
   */
  protected retryTimeMin(): number {
    const { hybridClock, roundTrips } = this.context;
    return roundTrips.farthestMs === 0
      ? 0
      : hybridClock.read().physical + roundTrips.farthestMs * COUNTER_LIMIT;
  }

  /**
   * The clock issued no version. It passes its bound whenever a peer returns from a crash, because that peer's clock starts ahead.
   * So the request waits for the next sweep while a new bound is being stored.
   */
  protected onClockNotReady(): void {
    if (!this.context.hybridClock.expectsBound) this.fail('CLOCK_NOT_READY', CLOCK_AHEAD, true);
  }

  /** Replicas of the key that can take requests now. */
  protected countLive(): number {
    let live = 0;
    for (let i = 0; i < this.owners.length; i++) if (this.owners[i]!.isLive) live++;
    return live;
  }

  /** For a timeout in which the reply that completed the quorum was processed after the deadline. */
  protected lateQuorumText(): string {
    return `the replies for ${this.keyText()} came after the deadline; a node is stalled or overloaded, or the timeout is too short`;
  }

  /**
   * Whether a record may be sent without a version query or prepare round. If it then meets a conflict, its outcome is
   * known only once every replica has reported whether it accepted the record.
   * @param ignoresLag that may take as long as a lagging replica needs.
   */
  maySkipFirstRound(ignoresLag = false): boolean {
    const { owners } = this;
    let hasSlow = false;
    for (let i = 0; i < owners.length; i++) {
      const peer = owners[i]!;
      if (!peer.isLive || peer.shortage !== undefined || peer.unsureUntilMs > this.startMs) return false;
      if (ignoresLag ? peer.replyTimes.isStalled : peer.replyTimes.isSlow) hasSlow = true;
    }
    if (hasSlow && this.#hasTimeForTwoRounds()) return false;
    return !this.context.overwritten.has(this.key);
  }

  /**
   * Whether a majority can answer twice before the deadline. When all links are slow, a replica that has just answered is not stalled,
   * yet no faster than one that is.
   */
  #hasTimeForTwoRounds(): boolean {
    const replyMsMax = (this.deadlineMs - this.context.clock.monotonicMs()) / TWO_ROUNDS_REPLY_TIMES;
    let fast = 0;
    for (const { replyTimes } of this.owners)
      if (!replyTimes.isStalled && replyTimes.latestMs <= replyMsMax) fast++;
    return fast >= majority(this.owners.length);
  }

  /** Whether to wait instead of failing, because this node is still making its first connection to a replica. */
  protected get awaitsLinks(): boolean {
    return this.owners.some(({ isConnecting }) => isConnecting);
  }

  /** Fills in the shared message prefix for this request. */
  messagePrefix(): ReplicaPrefix {
    const { prefix, hybridClock } = this.context;
    prefix.clock = hybridClock.current();
    prefix.epoch = this.epoch;
    prefix.hashHi = this.key.hashHi;
    prefix.hashLo = this.key.hashLo;
    return prefix;
  }

  /** The metrics that this request counts in; undefined if it is not counted. */
  protected abstract get operation(): OperationCounts | undefined;

  /** Call this just before responding. */
  protected countSuccess(isAbsent: boolean): void {
    const { operation } = this;
    if (operation === undefined) return;
    const elapsedMs = this.context.clock.monotonicMs() - this.startMs;
    const quorumMs = elapsedMs - this.#waitedMs;
    this.context.meter.onSuccess(operation, this.responder!, this.key, isAbsent, elapsedMs, quorumMs);
  }

  protected fail(code: ErrorCode, message: string, isDefinite: boolean): void {
    this.context.counters.failures++;
    const { operation } = this;
    if (operation !== undefined) {
      this.context.meter.onError(operation, this.responder?.terms.origin ?? FROM_NODE, code, isDefinite);
      const elapsedMs = this.context.clock.monotonicMs() - this.startMs;
      operation.durations.record(elapsedMs);
      this.responder?.onElapsed?.(elapsedMs, operation.name, this.key);
    }
    this.hasFailed = true;
    this.responder?.onError(this.token, code, message, isDefinite);
    this.finish();
  }

  /** Returns the request to the pool. Call the responder first: a request that it starts must not reuse this object. */
  protected finish(): void {
    this.responder = undefined;
    this.owners = NO_OWNERS;
    this.context.release(this);
  }

  /** The key, formatted for error messages. */
  protected keyText(): string {
    return formatKey(this.key.key());
  }
}

/** Whether a request may run during a load. Logins and the restore itself need the system keys. */
export function passesLoad({ bytes, start, length }: KeyRef, terms: RequestTerms): boolean {
  return terms.passesLoad || isSystemKey(bytes, start, length);
}

/** Whether a replica has refused this record because it must first copy pages, which makes the refusal transient. */
export function awaitsPages(code: ErrorCode, sent: RecordRef): boolean {
  return code === 'SYNCING' && holdsRoot(sent.bytes, sent.start);
}

/** Whether a record from another node passes its checksum. */
export function isIntact({ bytes, start, length }: RecordRef, hashLo: number): boolean {
  return checkRecord(bytes, hashLo, start, length);
}

/**
 * Resizes and fills an array. `fill` and assigning `length` call into the runtime, which is ten times slower for so few
 * elements.
 */
export function resetArray(array: number[], length: number, value: number): void {
  if (array.length > length) array.length = length;
  for (let i = 0; i < length; i++) array[i] = value;
}

const KEY_TEXT_MAX = 64;
const textDecoder = new TextDecoder('utf-8');

/** A key as quoted text, truncated if long. */
export function formatKey(key: Uint8Array): string {
  return isSystemKey(key) ? 'a system key' : showStoredKey(key, formatUserKey);
}

function formatUserKey(key: Uint8Array): string {
  const text = JSON.stringify(textDecoder.decode(key.subarray(0, KEY_TEXT_MAX)));
  return key.length > KEY_TEXT_MAX ? `${text}… (${key.length} bytes)` : text;
}

/** Fails a request that was never started. */
export function refuse(responder: Responder, token: number, error: KvError): void {
  responder.onError(token, error.code, error.message, error.definite);
}
