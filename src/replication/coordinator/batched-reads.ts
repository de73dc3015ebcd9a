/**
 * Batches the common kind of read, whose quorum is two. The reads of one event-loop turn share one message per peer and one reply, which
 * saves most of the cost of a read. A replica compares its own record with one peer's ({@link Comparison}), and any other coordinator asks
 * two peers ({@link Lookup}).
 *
 * The rule is that of any read (`read-quorum.ts`): two replicas hold the same version. Otherwise the read falls back to
 * an individual request. Keys on which the replicas recently differed skip the batch.
 */

import { isFarther } from '../../base/distance.ts';
import { quorumOf } from '../../membership/config/cluster-config.ts';
import { LOOKUP_WATERMARKS_LEVEL } from '../../membership/config/feature-level.ts';
import type { Clock } from '../../ports/clock.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { isProvisional, isTombstone } from '../../version/record.ts';
import { SHORT_KEY_BYTES } from '../../wire/comparison-messages.ts';
import type { Frame } from '../../wire/frame.ts';
import { LOOKED_UP_BYTES_MAX } from '../../wire/lookup-messages.ts';
import type { Flusher } from '../../wire/outbox.ts';
import { isResponsive, type KnownRecord, type ReplicaPeer, type Responder } from '../peer.ts';
import type { HeldVersions } from '../replica/held-versions.ts';
import { Comparison } from './comparison.ts';
import { hedgeDelayMs, isBetterToAsk, observeLatency } from './latency.ts';
import { Lookup, RemoteReadPool } from './lookup.ts';
import type { BatchListener, ReadBatch } from './read-batch.ts';
import type { RequestContext } from './request.ts';
import type { InFlight } from './request-table.ts';
import type { Witness } from './witness.ts';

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
  /** Adds a batch to the request table. */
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

interface Batches<B extends ReadBatch> {
  /** Those to send at the end of this turn. */
  open: B[];
  readonly pool: B[];
  create(): B;
}

export class BatchedReads implements BatchListener {
  readonly #options: BatchedReadsOptions;
  readonly #context: RequestContext;
  readonly #clock: Clock;
  readonly #comparisons: Batches<Comparison>;
  readonly #lookups: Batches<Lookup>;
  readonly #remoteReads = new RemoteReadPool();
  #isSendDue = false;
  #replies = 0;
  /** By key hash: until when to read individually. */
  readonly #differedUntilMs = new Float64Array(DIFFERED_CELLS);
  /** The latest of those times. Usually it has passed, and a read need not load its cell. */
  #anyDifferedUntilMs = 0;
  readonly #send = () => this.#sendAll();
  /** In one turn of 16, latency is ignored when choosing the peer, which keeps the other estimates current. */
  #isExploring = false;
  /** Reads in batches, sent or not. */
  waiting = 0;
  batchesInFlight = 0;

  constructor(options: BatchedReadsOptions) {
    this.#options = options;
    this.#context = options.context;
    this.#clock = options.context.clock;
    this.#comparisons = { open: [], pool: [], create: () => new Comparison(this.#clock, options.held, this) };
    this.#lookups = { open: [], pool: [], create: () => new Lookup(this.#context, this.#remoteReads, this) };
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
    const startMs = nowMs - responder.terms.waitedMs;
    if (!hasLiveSelf(owners)) return this.#tryLookUp(key, owners, startMs, timeoutMs, responder, token);
    const peer = pickPeer(owners, undefined, this.#isExploring);
    if (peer === undefined) return false;
    this.waiting++;
    const { witness } = responder;
    const comparison =
      witness === undefined
        ? this.#openFor(this.#comparisons, peer, 1)
        : this.#openForWitness(witness, owners, peer);
    comparison.add(key, startMs, timeoutMs, responder, token);
    return true;
  }

  /** Keeps a caller's reads with one peer, although the best one may differ from key to key, and from turn to turn. */
  #openForWitness(witness: Witness, owners: readonly ReplicaPeer[], best: ReplicaPeer): Comparison {
    const { room } = witness;
    witness.room = 1;
    witness.peer ??= best;
    const kept = witness.peer as ReplicaPeer;
    const suits = kept === best || (owners.includes(kept) && isResponsive(kept) && !isFarther(kept, best));
    return this.#openFor(this.#comparisons, suits ? kept : best, room);
  }

  #tryLookUp(
    key: KeyRef,
    owners: readonly ReplicaPeer[],
    startMs: number,
    timeoutMs: number,
    responder: Responder,
    token: number,
  ): boolean {
    const expectedBytes = responder.terms.account?.expectedRecordBytes ?? 0;
    const known = responder.knownRecord?.(token);
    if (known === undefined && expectedBytes > LOOKED_UP_BYTES_MAX) return false;
    if (responder.onWatermark !== undefined && this.#context.placement.featureLevel < LOOKUP_WATERMARKS_LEVEL)
      return false;
    const first = pickPeer(owners, undefined, this.#isExploring);
    const second = pickPeer(owners, first, this.#isExploring);
    if (first === undefined || second === undefined) return false;
    const read = this.#remoteReads.take(key, startMs, timeoutMs, responder, token);
    read.known = known;
    this.waiting++;
    this.#openFor(this.#lookups, first, 1).add(read, known === undefined);
    this.#openFor(this.#lookups, second, 1).add(read, false);
    return true;
  }

  /** Only a peer's last batch takes reads, so that it gets them in the order in which they started. */
  #openFor<B extends ReadBatch>(batches: Batches<B>, peer: ReplicaPeer, room: number): B {
    const { open } = batches;
    let last = open.length - 1;
    while (last >= 0 && open[last]!.peer !== peer) last--;
    if (last >= 0 && open[last]!.room >= room) return open[last]!;
    const batch = batches.pool.pop() ?? batches.create();
    batch.peer = peer;
    batch.placement = this.#context.placement;
    if (!this.#isSendDue) this.#options.flusher.beforeFlush(this.#send);
    this.#isSendDue = true;
    open.push(batch);
    return batch;
  }

  #sendAll(): void {
    this.#isSendDue = false;
    this.#isExploring = (this.#context.random.u32() & 15) === 0;
    if (this.#comparisons.open.length > 0) this.#sendOpen(this.#comparisons);
    if (this.#lookups.open.length > 0) this.#sendOpen(this.#lookups);
  }

  #sendOpen(batches: Batches<ReadBatch>): void {
    const { open } = batches;
    batches.open = [];
    for (let i = 0; i < open.length; i++) this.#sendOne(open[i]!);
  }

  #sendOne(batch: ReadBatch): void {
    const { placement, hybridClock } = this.#context;
    const peer = batch.peer!;
    if (!peer.isLive || batch.placement !== placement) return batch.fallBackAll();
    batch.close();
    if (batch.count === 0) return this.#release(batch);
    this.#options.enter(batch);
    this.batchesInFlight++;
    batch.sentMs = this.#clock.monotonicMs();
    batch.hedgeMs = batch.sentMs + hedgeDelayMs(peer);
    peer.replyTimes.onSent(batch.id);
    batch.write(hybridClock.current());
  }

  onAnswers(batch: ReadBatch, frame: Frame): void {
    observeLatency(batch.peer!, this.#clock.monotonicMs() - batch.sentMs);
    batch.onAnswers(frame, ++this.#replies);
  }

  onAgreed(
    key: KeyRef,
    record: KnownRecord,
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

  onSlow({ peer, sentMs, count }: ReadBatch, nowMs: number): void {
    this.#context.counters.hedges += count;
    // Penalize the peer once per read, so that the fallback reads prefer a faster replica.
    for (let i = 0; i < count; i++) observeLatency(peer!, nowMs - sentMs);
  }

  onDone(batch: ReadBatch): void {
    if (batch.id !== 0) {
      this.batchesInFlight--;
      this.#options.leave(batch);
    }
    this.#release(batch);
  }

  #release(batch: ReadBatch): void {
    batch.reset();
    const { pool }: Batches<ReadBatch> = batch instanceof Comparison ? this.#comparisons : this.#lookups;
    if (pool.length < POOL_MAX) pool.push(batch);
  }
}

function hasLiveSelf(owners: readonly ReplicaPeer[]): boolean {
  for (let i = 0; i < owners.length; i++) if (owners[i]!.isSelf) return owners[i]!.isLive;
  return false;
}

/**
 * The fastest other replica that is neither down nor suspect.
 * @param isAny ignore latency.
 */
function pickPeer(
  owners: readonly ReplicaPeer[],
  except: ReplicaPeer | undefined,
  isAny: boolean,
): ReplicaPeer | undefined {
  let best: ReplicaPeer | undefined;
  for (let i = 0; i < owners.length; i++) {
    const peer = owners[i]!;
    if (peer.isSelf || peer === except || !peer.isLive || peer.isSuspect) continue;
    if (best === undefined || isBetterToAsk(peer, best, isAny)) best = peer;
  }
  return best;
}
