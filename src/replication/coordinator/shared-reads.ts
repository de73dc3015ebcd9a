/**
 * Reads that need one other replica beside this node's own, which is nearly all of them: those of one turn of the event loop travel, and
 * are answered, as one message for each replica that is asked ({@link Comparison}). That saves most of what a read costs.
 *
 * They are answered by the same rule as any read (`read-quorum.ts`): two replicas hold the very same version. Where that is not so the usual
 * read follows, which knows what to do; keys for which it happened lately are read so at once.
 */

import { quorumOf } from '../../membership/cluster-config.js';
import type { Clock } from '../../ports/clock.js';
import type { KeyRef } from '../../ring/key-ref.js';
import { slotOf } from '../../ring/slot.js';
import { isTombstone } from '../../version/record.js';
import { writeReplicaCompare } from '../../wire/comparison-messages.js';
import type { Frame } from '../../wire/frame.js';
import type { Flusher } from '../../wire/outbox.js';
import type { ReplicaPeer, Responder } from '../peer.js';
import type { HeldVersions } from '../replica/held-versions.js';
import { Comparison, type ReadEnds, SHORT_KEY_BYTES } from './comparison.js';
import { hedgeDelayMs, observeLatency } from './latency.js';
import type { RequestContext } from './request.js';
import type { InFlight } from './request-table.js';

/** Of more replicas, two are no majority. */
const REPLICAS_MAX = 3;
const NEEDED = 2;
/** How long a key is read by itself after replicas have differed on it. */
const DIFFERED_MS = 1000;
/** By hash; keys share them. */
const DIFFERED_CELLS = 4096;
const POOL_MAX = 64;

export interface SharedReadsOptions {
  readonly context: RequestContext;
  readonly held: HeldVersions;
  readonly flusher: Flusher;
  /** It waits for a reply from now on. */
  readonly enter: (inFlight: InFlight) => void;
  readonly leave: (inFlight: InFlight) => void;
  /** A read has been answered, after so long. */
  readonly onAnswered: (elapsedMs: number) => void;
  /** A read has to be done in the usual way. It began at `startMs`, and its time counts from there. */
  readonly readAlone: (
    key: KeyRef,
    startMs: number,
    budgetMs: number,
    responder: Responder,
    token: number,
  ) => void;
}

export class SharedReads implements ReadEnds {
  readonly #options: SharedReadsOptions;
  readonly #context: RequestContext;
  readonly #clock: Clock;
  /** Those that will be sent at the end of this turn. */
  #open: Comparison[] = [];
  readonly #pool: Comparison[] = [];
  /** Until when keys with these hashes are read by themselves. */
  readonly #differedUntilMs = new Float64Array(DIFFERED_CELLS);
  readonly #send = () => this.#sendAll();
  /** In some turns another replica than the fastest is asked, so that its figure stays true. */
  #isExploring = false;
  /** Reads that wait here. */
  waiting = 0;
  /** Of the records that those will be answered with which are under way. */
  bytes = 0;
  /** Messages about them that have no answer yet. */
  asked = 0;

  constructor(options: SharedReadsOptions) {
    this.#options = options;
    this.#context = options.context;
    this.#clock = options.context.clock;
  }

  /** Takes a read that asks for the default quorum, if it is one of those. */
  take(key: KeyRef, budgetMs: number, responder: Responder, token: number): boolean {
    if (key.length > SHORT_KEY_BYTES) return false;
    const { placement, waitedMs } = this.#context;
    const owners = placement.owners(slotOf(key.hashHi));
    const { length } = owners;
    if (length > REPLICAS_MAX || quorumOf(placement.readQuorum, length) !== NEEDED) return false;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#differedUntilMs[key.hashLo & (DIFFERED_CELLS - 1)]!) return false;
    const peer = otherOf(owners, this.#isExploring);
    if (peer === undefined) return false;
    this.waiting++;
    this.#openFor(peer).add(key, nowMs - waitedMs, budgetMs, responder, token);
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
    if (!peer.isLive || comparison.placement !== placement) return comparison.leaveAll();
    comparison.look();
    if (comparison.count === 0) return this.#release(comparison);
    this.bytes += comparison.recordBytes;
    this.#options.enter(comparison);
    this.asked++;
    comparison.sentMs = this.#clock.monotonicMs();
    comparison.hedgeMs = comparison.sentMs + hedgeDelayMs(peer);
    peer.replyTimes.onSent(comparison.id);
    writeReplicaCompare(peer.outbox, comparison.id, hybridClock.current(), placement.epoch, comparison.named);
  }

  /** A replica says which versions it holds. */
  onCompared(comparison: Comparison, frame: Frame): void {
    const nowMs = this.#clock.monotonicMs();
    observeLatency(comparison.peer!, nowMs - comparison.sentMs);
    comparison.onCompared(frame);
  }

  onAgreed(key: KeyRef, startMs: number, sentMs: number, responder: Responder, token: number): void {
    this.waiting--;
    const { bytes, start, length } = this.#options.held.record;
    const nowMs = this.#clock.monotonicMs();
    const elapsedMs = nowMs - startMs;
    this.#options.onAnswered(elapsedMs);
    const { meter } = this.#context;
    const isAbsent = isTombstone(bytes, start);
    meter.onAnswer(meter.operations.get, responder, key, isAbsent, elapsedMs, nowMs - sentMs);
    responder.onRead(token, bytes, start, length);
  }

  onLeft(
    key: KeyRef,
    startMs: number,
    budgetMs: number,
    responder: Responder,
    token: number,
    hasDiffered: boolean,
  ): void {
    this.waiting--;
    if (hasDiffered)
      this.#differedUntilMs[key.hashLo & (DIFFERED_CELLS - 1)] = this.#clock.monotonicMs() + DIFFERED_MS;
    this.#options.readAlone(key, startMs, budgetMs, responder, token);
  }

  onSlow({ peer, sentMs, count }: Comparison, nowMs: number): void {
    this.#context.counters.hedges += count;
    // Each of them asks whoever is fastest now.
    for (let i = 0; i < count; i++) observeLatency(peer!, nowMs - sentMs);
  }

  onDone(comparison: Comparison): void {
    if (comparison.id !== 0) {
      this.asked--;
      this.bytes -= comparison.recordBytes;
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
 * Of the replicas that this node is one of, the other one that answers fastest; undefined: it is none, or there is nobody else to ask.
 * @param isAny whichever answers.
 */
function otherOf(owners: readonly ReplicaPeer[], isAny: boolean): ReplicaPeer | undefined {
  let isOwner = false;
  let best: ReplicaPeer | undefined;
  for (let i = 0; i < owners.length; i++) {
    const peer = owners[i]!;
    if (peer.isSelf) isOwner = peer.isLive;
    else if (peer.canCompare && peer.isLive && !peer.isSuspect)
      if (best === undefined || isAny || peer.latencyMs < best.latencyMs) best = peer;
  }
  return isOwner ? best : undefined;
}
