/**
 * One quorum read in flight (`src/docs/quorums.md`). It asks R replicas, the local one first, and writes the newest
 * record back if they differ. When a replica fails or is slow, it asks another (a hedged read). {@link ReadQuorum}
 * makes the decisions; this class sends the messages.
 */

import { assert, unreachable } from '../../base/errors.ts';
import { majority, quorumOf } from '../../membership/config/cluster-config.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import {
  expiredForm,
  hasDueFields,
  hasFieldTtls,
  isExpired,
  isProvisional,
  isTombstone,
  recordNode,
  recordTime,
} from '../../version/record.ts';
import type { RecordRef } from '../../version/record-ref.ts';
import { compareVersions, EXPIRED_BIT } from '../../version/version.ts';
import {
  FLAG_IF_INTACT,
  FLAG_VERSION_ONLY,
  FLAG_WITH_WATERMARK,
  FLAG_WITHOUT_VOTE,
} from '../../wire/message-type.ts';
import { writeReplicaApply, writeReplicaRead } from '../../wire/replica-messages.ts';
import { hasSelf, holders, type ReplicaPeer, type Responder } from '../peer.ts';
import type { Reply } from '../reply.ts';
import { AT_LEAST_MAJORITY } from './blocked-requests.ts';
import { ReadMemory } from './large-reads.ts';
import { hedgeDelayMs, isBetterToAsk, observeLatency, observeNonVoting } from './latency.ts';
import { OwnRecord } from './own-record.ts';
import { FETCH, RESPOND, ReadQuorum, WAIT, WRITE_BACK } from './read-quorum.ts';
import { awaitsPages, isIntact, Request, resetArray } from './request.ts';
import type { OperationCounts } from './request-meter.ts';

// The state of each replica.
const IDLE = 0;
const PENDING = 1;
const RESPONDED = 2;
const REPAIRING = 3;
const FAILED = 4;
/** The replica refused temporarily or is still connecting, and will be asked again. */
const DEFERRED = 5;

/** The request id of a message that needs no reply. */
const NO_REPLY = 0;

/**
 * - `read`: a client's read.
 * - `enough`: recovers a record that the local replica lost, from N − majority + 1 other voting replicas.
 * - `all`: the same from every other node that may hold it, voting or not. The result is not written back, because a
 *   promise could block it for as long as the local replica cannot vote.
 * - `intact`: like `all`, but fails if one of them may have lost data of the slot.
 */
export type ReadPurpose = 'read' | 'enough' | 'intact' | 'all';

export class ReadRequest extends Request {
  /** Reset by the coordinator before {@link start}. */
  readonly memory = new ReadMemory();
  readonly #quorum = new ReadQuorum();
  readonly #state: number[] = [];
  /** Per replica: the version sent to it, for comparison or as a write-back. */
  readonly #sentTime: number[] = [];
  readonly #sentNode: number[] = [];
  readonly #sentAtMs: number[] = [];
  /** As requested; 0 means the cluster's default. */
  #r = 0;
  #needed = 0;
  #hasBegun = false;
  #hasWrittenBack = false;
  #purpose: ReadPurpose = 'read';
  #hedgeAtMs = 0;
  #mayExplore = true;
  /** A copy of the newest record received. */
  readonly #record = new OwnRecord();
  #lastProblem = '';

  /** @param r how many replicas must agree; 0 for the cluster's default. */
  start(
    key: KeyRef,
    r: number,
    timeoutMs: number,
    purpose: ReadPurpose,
    responder: Responder,
    token: number,
    waitedMs?: number,
  ): void {
    this.#purpose = purpose;
    this.init(key, timeoutMs, responder, token, waitedMs);
    this.#r = r;
    // A read that has fallen back may have waited for a silent replica already.
    this.#mayExplore = waitedMs === undefined;
    this.#lastProblem = '';
    this.#hasWrittenBack = false;
    this.#restart();
  }

  #restart(): void {
    const replicas = this.owners.length;
    this.#needed = this.#quorumSize();
    this.#quorum.reset(replicas, this.#needed, !this.#asksAll() && this.#needed >= majority(replicas));
    resetArray(this.#state, replicas, IDLE);
    this.#hedgeAtMs = Number.POSITIVE_INFINITY;
    this.#hasBegun = false;
    this.proceed();
  }

  #quorumSize(): number {
    const replicas = this.owners.length;
    switch (this.#purpose) {
      case 'read':
        if (this.#r > 0) return this.#r;
        return Math.max(
          quorumOf(this.context.placement.readQuorum, replicas),
          this.#r === AT_LEAST_MAJORITY ? majority(replicas) : 1,
        );
      case 'enough':
        return replicas - majority(replicas) + 1;
      case 'intact':
      case 'all':
        // With no other replica the read must fail, because nothing can confirm that the record is absent.
        return Math.max(1, this.owners.filter(({ isSelf }) => !isSelf).length);
    }
  }

  #asksAll(): boolean {
    return this.#purpose === 'all' || this.#purpose === 'intact';
  }

  /** The flags of REPLICA_READ that lift the need for a vote, or ask for the GC watermark. */
  #flags(): number {
    if (!this.#asksAll()) return this.responder!.onWatermark === undefined ? 0 : FLAG_WITH_WATERMARK;
    return FLAG_WITHOUT_VOTE | (this.#purpose === 'intact' ? FLAG_IF_INTACT : 0);
  }

  protected override lookUpReplicas(): void {
    super.lookUpReplicas();
    if (this.#asksAll()) this.owners = holders(this.context.placement, this.slot);
  }

  protected override get hasNoEffectYet(): boolean {
    return true;
  }

  /** Responses from the previous replica set do not count in the new one. */
  protected override onMoved(): void {
    this.context.renew(this);
    this.lookUpReplicas();
    this.#restart();
  }

  override onReply(replica: number, reply: Reply): void {
    switch (reply.kind) {
      case 'same':
        this.#quorum.onWatermark(reply.watermark);
        return this.#onVersion(replica, this.#sentTime[replica]!, this.#sentNode[replica]!);
      case 'version':
        this.#quorum.onWatermark(reply.watermark);
        return this.#onVersion(replica, reply.time, reply.node);
      case 'record':
        this.#quorum.onWatermark(reply.watermark);
        return this.#onRecord(replica, reply.record);
      case 'applied':
        return this.#onWrittenBack(replica, this.#sentTime[replica]!, this.#sentNode[replica]!);
      case 'stale':
        // The replica has meanwhile accepted a higher version, which now has to be committed instead.
        return this.#onWrittenBack(replica, reply.time, reply.node);
      case 'barred':
        // An atomic operation is about to write the key.
        return this.#onFailed(replica, 'blocked by an atomic operation', true);
      case 'unsure':
        return this.#onFailed(replica, 'cannot confirm its version');
      case 'refused':
        if (reply.code === 'BUSY') this.memory.onReplicaBusy();
        if (reply.code === 'SYNCING' && this.owners[replica]?.isSelf === false)
          observeNonVoting(this.owners[replica]);
        return this.#onFailed(
          replica,
          `${reply.code}: ${reply.message}`,
          reply.code === 'BUSY' ||
            this.isTransient(reply.code) ||
            (this.#state[replica] === REPAIRING && awaitsPages(reply.code, this.#record)),
        );
      case 'lost':
        return this.#onFailed(replica, 'connection lost');
      default:
        return unreachable(reply.kind);
    }
  }

  #onRecord(replica: number, record: RecordRef): void {
    if (this.#state[replica] !== PENDING) return;
    if (!this.owners[replica]!.isSelf && !isIntact(record, this.key.hashLo)) {
      this.context.counters.damagedRecords++;
      return this.#onFailed(replica, 'sent a record that fails its checksum');
    }
    const time = recordTime(record.bytes, record.start);
    const node = recordNode(record.bytes, record.start);
    const { newestTime, newestNode } = this.#quorum;
    // Equal counts too, because another replica may have reported this version without its record.
    if (compareVersions(time, node, newestTime, newestNode) >= 0) {
      if (this.memory.account !== undefined) this.memory.account.expectedRecordBytes = record.length;
      if (!this.memory.tryCover(record.length)) return this.proceed();
      this.#keepRecord(record.bytes, record.start, record.length);
      this.#quorum.holdRecord(time, node);
    }
    this.#onVersion(replica, time, node);
  }

  /** The replica holds this version now. */
  #onWrittenBack(replica: number, time: number, node: number): void {
    if (this.#state[replica] !== REPAIRING) return;
    this.#state[replica] = RESPONDED;
    this.#quorum.onVersion(replica, time, node);
    this.proceed();
  }

  /** Retries deferred replicas, and hedges when the pending ones are slower than usual. */
  override onSweep(nowMs: number): void {
    if (this.#count(DEFERRED) > 0 && this.isTimeToResend(nowMs)) return this.#resendDeferred();
    if (nowMs < this.#hedgeAtMs) return;
    this.#hedgeAtMs = Number.POSITIVE_INFINITY;
    for (let i = 0; i < this.#state.length; i++) {
      const peer = this.owners[i]!;
      if (this.#state[i] === PENDING && !peer.isSelf) observeLatency(peer, nowMs - this.#sentAtMs[i]!);
    }
    const next = this.#nextToAsk();
    if (next < 0) return;
    this.context.counters.hedges++;
    this.#ask(next, this.#hasLargeRecord(), true);
    // That replica may be slow too. If it was the local one, its reply may already have finished the request.
    if (this.isActive) this.#armHedge();
  }

  #resendDeferred(): void {
    for (let i = 0; i < this.#state.length; i++) if (this.#state[i] === DEFERRED) this.#state[i] = IDLE;
    // A slow replica may have taken the place of a deferred one, which would now answer sooner.
    if (this.owners.some((peer, i) => peer.replyTimes.isSlow && this.#state[i] !== IDLE)) this.#hedgeAtMs = 0;
    this.proceed();
  }

  protected override get neededReplicas(): number {
    return this.#needed;
  }

  override onDeadline(): void {
    const problem = this.#lastProblem === '' ? '' : `; ${this.#lastProblem}`;
    this.fail('QUORUM_TIMEOUT', this.#timeoutText() + problem, true);
  }

  #timeoutText(): string {
    const decision = this.#quorum.decide();
    if (decision === RESPOND) return this.lateQuorumText();
    const awaited = this.owners.filter((_, i) => this.#state[i] === PENDING || this.#state[i] === REPAIRING);
    const silence =
      awaited.length === 0 ? '' : `; no reply from ${awaited.map(({ name }) => name).join(' and ')}`;
    if (decision === FETCH) return `the newest value of ${this.keyText()} did not arrive in time${silence}`;
    const agreed = this.owners.filter((_, i) => this.#state[i] === RESPONDED && !this.#quorum.needsRepair(i));
    return `${agreed.length} of ${this.#needed} replicas agreed on ${this.keyText()} in time${silence}`;
  }

  #onVersion(replica: number, time: number, node: number): void {
    if (this.#state[replica] !== PENDING) return;
    this.#state[replica] = RESPONDED;
    const peer = this.owners[replica]!;
    if (!peer.isSelf) observeLatency(peer, this.context.clock.monotonicMs() - this.#sentAtMs[replica]!);
    this.#quorum.onVersion(replica, time, node);
    this.proceed();
  }

  #onFailed(replica: number, problem: string, isTransient = false): void {
    const state = this.#state[replica];
    if (state !== PENDING && state !== REPAIRING) return;
    this.#state[replica] = isTransient ? DEFERRED : FAILED;
    this.#quorum.forget(replica);
    this.#lastProblem = `${this.owners[replica]!.name}: ${problem}`;
    this.proceed();
  }

  /** A replica went down after responding, so it can be neither fetched from nor repaired. */
  #onReplicaDown(replica: number): void {
    this.#state[replica] = FAILED;
    this.#quorum.forget(replica);
    this.#lastProblem = `${this.owners[replica]!.name}: went down after responding`;
    this.proceed();
  }

  protected override step(): void {
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      if (this.memory.tryCover(this.#expectedBytes())) this.#askSelf();
    }
    if (this.memory.wantedBytes > 0) return this.#waitForMemory();
    switch (this.#quorum.decide()) {
      case RESPOND:
        return this.#isNewestExpired() ? this.#adoptExpiry() : this.#respond();
      case FETCH:
        return this.#fetch();
      case WRITE_BACK:
        return this.#writeBackNewest();
      case WAIT:
        return this.#askEnough();
    }
  }

  #expectedBytes(): number {
    const { account, reservedBytes } = this.memory;
    if (account === undefined || reservedBytes > 0) return 0;
    return hasSelf(this.owners) ? this.context.replica.diskBytesOf(this.key) : this.memory.predictedBytes;
  }

  #waitForMemory(): void {
    const { startMs, deadlineMs, token } = this;
    const { account, replyIndex, wantedBytes: bytes } = this.memory;
    const read = { key: this.key.copy(), r: this.#r, startMs, deadlineMs, responder: this.responder!, token };
    this.context.waitForMemory({ ...read, account: account!, replyIndex, bytes });
    this.hasFailed = true;
    this.finish();
  }

  /** Asks the local replica, if this node is one. A recovery read skips it. */
  #askSelf(): void {
    for (let i = 0; i < this.owners.length; i++) {
      if (!this.owners[i]!.isSelf) continue;
      if (this.#purpose !== 'read' || !this.owners[i]!.isLive) this.#state[i] = FAILED;
      else this.#ask(i, false, false);
    }
  }

  /** Asks further replicas until R responses are possible, or fails. */
  #askEnough(): void {
    const candidates = this.#count(PENDING) + this.#count(RESPONDED) + this.#count(REPAIRING);
    for (let missing = this.#needed - candidates; missing > 0; missing--) {
      const next = this.#nextToAsk();
      if (next < 0) return this.#waitOrFail();
      // One full record is enough; the other replicas only need to report their version.
      this.#ask(next, this.#hasLargeRecord() || this.#isRecordPending(), true);
    }
    if (this.#hedgeAtMs === Number.POSITIVE_INFINITY) this.#armHedge();
  }

  #waitOrFail(): void {
    for (let i = 0; i < this.owners.length; i++)
      if (this.#state[i] === IDLE && this.owners[i]!.isConnecting) this.#state[i] = DEFERRED;
    if (this.#count(DEFERRED) === 0) this.#failUnavailable();
  }

  /** A replica would have to load its own copy only to find that it is the same. */
  #hasLargeRecord(): boolean {
    return this.memory.reservedBytes > 0 && this.#quorum.holdsRecord;
  }

  #isRecordPending(): boolean {
    return this.#count(PENDING) > 0 && this.#quorum.newestTime === 0;
  }

  #armHedge(): void {
    let delay = 0;
    for (let i = 0; i < this.#state.length; i++) {
      if (this.#state[i] === PENDING) delay = Math.max(delay, hedgeDelayMs(this.owners[i]!));
    }
    this.#hedgeAtMs = this.context.clock.monotonicMs() + delay + this.memory.loadMs;
  }

  /**
   * The fastest live replica that has not been asked. One time in 16 latency is ignored, which keeps the other
   * estimates current. Suspect replicas come last.
   */
  #nextToAsk(): number {
    const explore = (this.context.random.u32() & 15) === 0 && this.#mayExplore;
    let best = -1;
    for (let i = 0; i < this.owners.length; i++) {
      if (this.#state[i] !== IDLE || !this.owners[i]!.isLive) continue;
      if (best < 0 || this.#isPreferred(this.owners[i]!, this.owners[best]!, explore)) best = i;
    }
    return best;
  }

  #isPreferred(peer: ReplicaPeer, other: ReplicaPeer, explore: boolean): boolean {
    if (peer.isSuspect !== other.isSuspect) return other.isSuspect;
    return isBetterToAsk(peer, other, explore);
  }

  /** @param compare sends the newest known version, so that the replica sends its record only if that is newer. */
  #ask(replica: number, versionOnly: boolean, compare: boolean): void {
    const peer = this.owners[replica]!;
    const haveTime = compare ? this.#quorum.newestTime : 0;
    const haveNode = compare ? this.#quorum.newestNode : 0;
    this.#state[replica] = PENDING;
    this.#sentTime[replica] = haveTime;
    this.#sentNode[replica] = haveNode;
    const { key, id } = this;
    if (peer.isSelf) {
      const flags = (versionOnly ? FLAG_VERSION_ONLY : 0) | this.#flags();
      this.context.replica.read(key, haveTime, haveNode, flags, this.context.localClient, id);
      return;
    }
    this.#sentAtMs[replica] = this.context.clock.monotonicMs();
    const prefix = this.messagePrefix();
    peer.replyTimes.onSent(id);
    writeReplicaRead(
      peer.outbox,
      id,
      prefix,
      key.bytes,
      key.length,
      haveTime,
      haveNode,
      versionOnly,
      this.#flags(),
    );
  }

  /** Fetches the newest record from a replica that reported only its version. */
  #fetch(): void {
    const holder = this.#quorum.newestHolder();
    // An adopted version always has its record here, so a holder should exist.
    if (holder < 0) return this.#failUnavailable();
    if (this.#state[holder] !== RESPONDED) return;
    if (!this.owners[holder]!.isLive) return this.#onReplicaDown(holder);
    this.#ask(holder, false, false);
  }

  #writeBackNewest(): void {
    if (!this.#hasWrittenBack) this.context.counters.readsSettled++;
    this.#hasWrittenBack = true;
    // The local replica replies synchronously. If it reports a higher version, the loop ends and the next step handles
    // that one.
    for (let i = 0; i < this.#state.length && this.#hasNewestRecord(); i++) {
      if (this.#state[i] !== RESPONDED || !this.#quorum.needsRepair(i)) continue;
      if (!this.owners[i]!.isLive) {
        this.#onReplicaDown(i);
        continue;
      }
      this.#state[i] = REPAIRING;
      this.#writeBack(i, this.id);
    }
  }

  /** Whether the record held here has the newest reported version. No other may be written back. */
  #hasNewestRecord(): boolean {
    const { newestTime, newestNode } = this.#quorum;
    return this.#recordTime() === newestTime && this.#recordNode() === newestNode;
  }

  /**
   * The version is captured when sending: an acceptance must count for this record, even if a newer one arrives
   * meanwhile.
   */
  #writeBack(replica: number, id: number): void {
    assert(this.#hasNewestRecord(), 'a read writes back the newest reported version');
    this.context.counters.readRepairs++;
    this.#sentTime[replica] = this.#recordTime();
    this.#sentNode[replica] = this.#recordNode();
    const peer = this.owners[replica]!;
    const { key } = this;
    if (peer.isSelf) this.context.replica.inbox.apply(key, this.#record, true, this.context.localClient, id);
    else writeReplicaApply(peer.outbox, id, this.messagePrefix(), key.bytes, key.length, this.#record, true);
  }

  #isNewestExpired(): boolean {
    return (
      this.#quorum.newestTime > 0 &&
      isExpired(this.#record.bytes, this.#record.start, this.context.clock.wallMs())
    );
  }

  #recordTime(): number {
    return recordTime(this.#record.bytes, this.#record.start);
  }

  #recordNode(): number {
    return recordNode(this.#record.bytes, this.#record.start);
  }

  /** Replaces an expired record by its tombstone, which must be committed like any other version. */
  #adoptExpiry(): void {
    this.context.counters.expired++;
    const time = this.#quorum.newestTime;
    const node = this.#quorum.newestNode;
    const tombstone = expiredForm(this.#record.bytes, this.#record.start, this.key.hashLo);
    this.#keepRecord(tombstone, 0, tombstone.length);
    this.#quorum.adopt(time, (node | EXPIRED_BIT) >>> 0);
    this.proceed();
  }

  #respond(): void {
    const isMissing = this.#quorum.newestTime === 0;
    assert(isMissing || this.#hasNewestRecord(), 'a read returns the newest reported version');
    // Repair the replicas that are known to be behind, without waiting for them.
    for (let i = 0; i < this.#state.length && !this.#asksAll(); i++) {
      const isBehind = this.#state[i] === RESPONDED && this.#quorum.needsRepair(i);
      if (isBehind && this.owners[i]!.isLive) this.#writeBack(i, NO_REPLY);
    }
    if (isMissing && this.memory.account !== undefined) this.memory.account.expectedRecordBytes = 0;
    const { bytes, start, length } = this.#record;
    if (!isMissing && this.#purpose === 'read' && isProvisional(bytes, start)) this.#onIntent();
    else if (!isMissing && hasFieldTtls(bytes, start) && this.#mustExpireFields())
      this.context.blocked.addDueRead(this.key, this.#r, this.deadlineMs, this.responder!, this.token);
    else {
      const isAbsent = isMissing || isTombstone(bytes, start);
      this.countSuccess(isAbsent);
      if (isAbsent && this.#quorum.watermark >= 0) this.responder!.onWatermark?.(this.#quorum.watermark);
      this.responder!.onRead(this.token, bytes, start, isMissing ? 0 : length);
    }
    this.finish();
  }

  /** The commit goes by the clock, so a cutoff must follow a clock that steps back. */
  #mustExpireFields(): boolean {
    const cutoffMs = Math.min(this.responder!.fieldCutoffMs ?? Infinity, this.context.clock.wallMs());
    return this.#purpose === 'read' && hasDueFields(this.#record.bytes, this.#record.start, cutoffMs);
  }

  #onIntent(): void {
    const { key, deadlineMs, token } = this;
    const { bytes, start, length } = this.#record;
    const responder = this.responder!;
    if (responder.onIntent !== undefined) return responder.onIntent(token, bytes, start, length);
    this.context.blocked.addRead(key, this.#record, this.#r, deadlineMs, responder, token);
  }

  #failUnavailable(): void {
    const problem = this.#lastProblem === '' ? '' : `; ${this.#lastProblem}`;
    const able = this.owners.filter(({ isLive }, i) => isLive && this.#state[i] !== FAILED);
    const message = `${this.keyText()} needs ${this.#needed} replicas, ${able.length} of ${this.owners.length} can answer${problem}`;
    this.fail('QUORUM_UNAVAILABLE', message, true);
  }

  protected override get operation(): OperationCounts | undefined {
    return this.#purpose === 'read' ? this.context.meter.operations.get : undefined;
  }

  protected override finish(): void {
    this.#record.release();
    this.memory.release();
    super.finish();
  }

  #keepRecord(bytes: Uint8Array, start: number, length: number): void {
    this.#record.copy(bytes, start, length);
    this.context.trackBytes(this, this.memory.reservedBytes > 0 ? 0 : length);
  }

  #count(state: number): number {
    let count = 0;
    for (let i = 0; i < this.#state.length; i++) if (this.#state[i] === state) count++;
    return count;
  }
}
