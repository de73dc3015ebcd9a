/**
 * Batches the common kind of read, whose quorum is the local replica and one other. The reads of one event-loop turn
 * share one message per peer and one reply ({@link Comparison}), which saves most of the cost of a read.
 *
 * The rule is that of any read (`read-quorum.ts`): two replicas hold the same version. Otherwise the read falls back to
 * an individual request. Keys on which the replicas recently differed skip the batch.
 */

import { quorumOf } from '../../membership/config/cluster-config.js';
import type { Clock } from '../../ports/clock.js';
import type { KeyRef } from '../../ring/key-ref.js';
import { slotOf } from '../../ring/slot.js';
import { isProvisional, isTombstone } from '../../version/record.js';
import type { RecordBytes } from '../../version/record-ref.js';
import { SHORT_KEY_BYTES, writeReplicaCompare } from '../../wire/comparison-messages.js';
import type { Frame } from '../../wire/frame.js';
import type { Flusher } from '../../wire/outbox.js';
import type { ReplicaPeer, Responder } from '../peer.js';
import type { HeldVersions } from '../replica/held-versions.js';
import { Comparison, type ComparisonListener } from './comparison.js';
import { hedgeDelayMs, isBetterToAsk, observeLatency } from './latency.js';
import type { RequestContext } from './request.js';
import type { InFlight } from './request-table.js';

/** With more replicas, two are not a majority. */
const REPLICAS_MAX = 3;
const NEEDED = 2;
/** How long a key is read individually after its replicas differed. */
const DIFFERED_MS = 1000;
/** Cells are indexed by key hash, so keys can share one. */
const DIFFERED_CELLS = 4096;
const POOL_MAX = 64;

export interface BatchedReadsOptions {
  readonly context: RequestContext;
  readonly held: HeldVersions;
  readonly flusher: Flusher;
  /** Adds a comparison to the request table. */
  readonly enter: (inFlight: InFlight) => void;
  readonly leave: (inFlight: InFlight) => void;
  readonly onSuccess: (elapsedMs: number) => void;
  /** Starts an individual read, whose timeout counts from `startMs`. */
  readonly readIndividually: (
    key: KeyRef,
    startMs: number,
    timeoutMs: number,
    responder: Responder,
    token: number,
  ) => void;
}

export class BatchedReads implements ComparisonListener {
  readonly #options: BatchedReadsOptions;
  readonly #context: RequestContext;
  readonly #clock: Clock;
  /** The comparisons to send at the end of this turn. */
  #open: Comparison[] = [];
  readonly #pool: Comparison[] = [];
  /** By key hash: until when to read individually. */
  readonly #differedUntilMs = new Float64Array(DIFFERED_CELLS);
  /** The latest of those times. Usually it has passed, and a read need not load its cell. */
  #anyDifferedUntilMs = 0;
  readonly #send = () => this.#sendAll();
  /** In one turn of 16, latency is ignored when choosing the peer, which keeps the other estimates current. */
  #isExploring = false;
  /** Reads in batches, sent or not. */
  waiting = 0;
  comparisonsInFlight = 0;

  constructor(options: BatchedReadsOptions) {
    this.#options = options;
    this.#context = options.context;
    this.#clock = options.context.clock;
  }

  /** Adds a read with the default quorum to a batch. @returns false if it is not eligible. */
  tryAdd(key: KeyRef, timeoutMs: number, responder: Responder, token: number): boolean {
    if (key.length > SHORT_KEY_BYTES) return false;
    const { placement } = this.#context;
    const owners = placement.owners(slotOf(key.hashHi));
    const { length } = owners;
    if (length > REPLICAS_MAX || quorumOf(placement.readQuorum, length) !== NEEDED) return false;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#anyDifferedUntilMs && nowMs < this.#differedUntilMs[key.hashLo & (DIFFERED_CELLS - 1)]!)
      return false;
    const peer = pickPeer(owners, this.#isExploring);
    if (peer === undefined) return false;
    this.waiting++;
    this.#openFor(peer).add(key, nowMs - responder.terms.waitedMs, timeoutMs, responder, token);
    return true;
  }

  #openFor(peer: ReplicaPeer): Comparison {
    const open = this.#open;
    for (let i = 0; i < open.length; i++) if (open[i]!.peer === peer && !open[i]!.isFull) return open[i]!;
    const comparison = this.#pool.pop() ?? new Comparison(this.#clock, this.#options.held, this);
    comparison.peer = peer;
    comparison.placement = this.#context.placement;
    if (open.length === 0) this.#options.flusher.beforeFlush(this.#send);
    open.push(comparison);
    return comparison;
  }

  #sendAll(): void {
    const all = this.#open;
    this.#open = [];
    this.#isExploring = (this.#context.random.u32() & 15) === 0;
    for (let i = 0; i < all.length; i++) this.#sendOne(all[i]!);
  }

  #sendOne(comparison: Comparison): void {
    const { placement, hybridClock } = this.#context;
    const peer = comparison.peer!;
    if (!peer.isLive || comparison.placement !== placement) return comparison.fallBackAll();
    comparison.lookUp();
    if (comparison.count === 0) return this.#release(comparison);
    this.#options.enter(comparison);
    this.comparisonsInFlight++;
    comparison.sentMs = this.#clock.monotonicMs();
    comparison.hedgeMs = comparison.sentMs + hedgeDelayMs(peer);
    peer.replyTimes.onSent(comparison.id);
    writeReplicaCompare(peer.outbox, comparison.id, hybridClock.current(), placement.epoch, comparison.named);
  }

  onCompared(comparison: Comparison, frame: Frame): void {
    const nowMs = this.#clock.monotonicMs();
    observeLatency(comparison.peer!, nowMs - comparison.sentMs);
    comparison.onCompared(frame);
  }

  onAgreed(
    key: KeyRef,
    record: RecordBytes,
    startMs: number,
    sentMs: number,
    responder: Responder,
    token: number,
  ): void {
    this.waiting--;
    const { bytes, start, length } = record;
    const nowMs = this.#clock.monotonicMs();
    const elapsedMs = nowMs - startMs;
    this.#options.onSuccess(elapsedMs);
    if (length > 0 && isProvisional(bytes, start)) return responder.onIntent!(token, bytes, start, length);
    const { meter } = this.#context;
    const isAbsent = length === 0 || isTombstone(bytes, start);
    meter.onSuccess(meter.operations.get, responder, key, isAbsent, elapsedMs, nowMs - sentMs);
    responder.onRead(token, bytes, start, length);
  }

  onFallBack(
    key: KeyRef,
    startMs: number,
    timeoutMs: number,
    responder: Responder,
    token: number,
    hasDiffered: boolean,
  ): void {
    this.waiting--;
    // A transaction reads its intents before the slowest replica has logged them, which says nothing about the next read.
    if (hasDiffered && responder.onIntent === undefined) {
      this.#anyDifferedUntilMs = this.#clock.monotonicMs() + DIFFERED_MS;
      this.#differedUntilMs[key.hashLo & (DIFFERED_CELLS - 1)] = this.#anyDifferedUntilMs;
    }
    this.#options.readIndividually(key, startMs, timeoutMs, responder, token);
  }

  onSlow({ peer, sentMs, count }: Comparison, nowMs: number): void {
    this.#context.counters.hedges += count;
    // Penalize the peer once per read, so that the fallback reads prefer a faster replica.
    for (let i = 0; i < count; i++) observeLatency(peer!, nowMs - sentMs);
  }

  onDone(comparison: Comparison): void {
    if (comparison.id !== 0) {
      this.comparisonsInFlight--;
      this.#options.leave(comparison);
    }
    this.#release(comparison);
  }

  #release(comparison: Comparison): void {
    comparison.reset();
    if (this.#pool.length < POOL_MAX) this.#pool.push(comparison);
  }
}

/**
 * The fastest other replica; undefined if this node is not a live replica or no peer is eligible.
 * @param isAny ignore latency.
 */
function pickPeer(owners: readonly ReplicaPeer[], isAny: boolean): ReplicaPeer | undefined {
  let isOwner = false;
  let best: ReplicaPeer | undefined;
  for (let i = 0; i < owners.length; i++) {
    const peer = owners[i]!;
    if (peer.isSelf) isOwner = peer.isLive;
    else if (peer.canCompare && peer.isLive && !peer.isSuspect)
      if (best === undefined || isBetterToAsk(peer, best, isAny)) best = peer;
  }
  return isOwner ? best : undefined;
}
