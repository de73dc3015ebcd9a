/**
 * Keeps all watches of a client attached to nodes. Any node can serve any watch, so they share one link, and a watch that
 * fails moves to the node that failed longest ago. Watches prefer near nodes, and return to one that has recovered.
 *
 * A watch that has never had a complete listing gives up once it has failed on every node. An established one retries
 * through any outage, and gives up only after repeated refusals (`transport/refusals.ts`).
 * Without watches there is no timer and no link. A second instance does the same for subscriptions.
 */
import { definite, type KvError } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Address } from '../../ports/network.ts';
import type { Random } from '../../ports/random.ts';
import type { RingObserver } from '../dispatcher.ts';
import { AbortWatch } from '../timing/abort-watch.ts';
import { Alarm } from '../timing/alarm.ts';
import type { ClientNode } from '../transport/client-node.ts';
import { refusalError } from '../transport/errors.ts';
import type { NodePool } from '../transport/node-pool.ts';
import { EXTRA_ATTEMPTS } from '../transport/refusals.ts';
import { isPermanent, reconnectDelayMs } from '../transport/retry.ts';
import type { Stream, StreamTransport } from './stream.ts';
import { type LinkListener, WatchLink } from './watch-link.ts';

const TICK_MS = 1000;
/** How long watches stay away from a near node that failed them. It doubles with each return, because a move repeats the listings. */
const AWAY_MS_FIRST = 10_000;
const AWAY_MS_MAX = 300_000;

export class Watches implements StreamTransport, LinkListener {
  readonly #clock: Clock;
  readonly #random: Random;
  #pool!: NodePool;
  #ring!: RingObserver;
  readonly #streams = new Set<Stream>();
  /** Watches between two attempts. They retry together, so an outage costs one connection attempt per round. */
  readonly #waiting = new Set<Stream>();
  readonly #links = new Map<Address, WatchLink>();
  /** The link that takes new watches. */
  #current: WatchLink | undefined;
  readonly #failedAtMs = new Map<Address, number>();
  readonly #retry: Alarm;
  readonly #tick: Alarm;
  readonly #aborts = new AbortWatch<Stream>(abort);
  #awayMs = AWAY_MS_FIRST;
  #isClosed = false;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
    this.#retry = new Alarm(clock, () => this.#onRetry());
    this.#tick = new Alarm(clock, () => this.#onTick());
  }

  /** Completes construction. */
  attach(pool: NodePool, ring: RingObserver): void {
    this.#pool = pool;
    this.#ring = ring;
  }

  start(stream: Stream): void {
    const { signal, label } = stream.spec;
    if (signal?.aborted) return abort(stream);
    if (this.#isClosed)
      return stream.end(definite('CLOSED', `${label} was not started: the client is closed`));
    if (signal !== undefined) this.#aborts.add(signal, stream);
    this.#streams.add(stream);
    this.#link().add(stream);
  }

  grant(stream: Stream, credit: number): void {
    for (const link of this.#links.values()) link.grant(stream, credit);
  }

  stop(stream: Stream): void {
    const { signal } = stream.spec;
    if (signal !== undefined) this.#aborts.remove(signal, stream);
    this.#streams.delete(stream);
    this.#waiting.delete(stream);
    for (const link of this.#links.values()) link.remove(stream);
  }

  /** Ends all watches without an error. */
  close(): void {
    this.#isClosed = true;
    for (const stream of this.#streams) stream.close();
    for (const link of this.#links.values()) this.#drop(link);
    this.#retry.cancel();
    this.#tick.cancel();
  }

  onWatchFailed(link: WatchLink, stream: Stream, error: KvError): void {
    if (isPermanent(error)) return stream.end(error);
    this.#avoid(link);
    this.#retryLater(stream, link, error);
  }

  onLinkFailed(link: WatchLink, streams: readonly Stream[], error: KvError): void {
    this.#drop(link);
    this.#avoid(link);
    for (const stream of streams) this.#retryLater(stream, link, error);
  }

  #retryLater(stream: Stream, { address }: WatchLink, error: KvError): void {
    const nowMs = this.#clock.monotonicMs();
    const { nodes } = this.#pool;
    stream.failures++;
    // A member has accepted the watch, and will serve it once it has a quorum again.
    if (error.code === 'QUORUM_UNAVAILABLE') stream.refusals.onAccepted();
    else stream.refusals.onFailed(address, error, nowMs);
    const cannotStart = !stream.wasEstablished && stream.failures >= nodes.length + EXTRA_ATTEMPTS;
    const final = cannotStart ? error : stream.refusals.verdict(nodes);
    if (final !== undefined) return stream.end(refusalError(final));
    this.#waiting.add(stream);
    this.#retry.fireBy(nowMs + reconnectDelayMs(stream.failures, this.#random), nowMs);
  }

  #onRetry(): void {
    for (const stream of this.#waiting) this.#link().add(stream);
    this.#waiting.clear();
  }

  #onTick(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const link of this.#links.values()) {
      if (link.isIdle) this.#drop(link);
      else link.onTick();
    }
    if (this.#streams.size === 0) return this.#retry.cancel();
    if (this.#pool.proximity.hasPreference) this.#moveNearer(nowMs);
    // A client that only watches must learn of new members before the ones that it knows have left.
    this.#ring.onUse(nowMs);
    this.#tick.fireBy(nowMs + TICK_MS, nowMs);
  }

  #moveNearer(nowMs: number): void {
    const { nodes, proximity } = this.#pool;
    const target = proximity.members(this.#random.u32()).find((node) => this.#isUsable(node, nowMs));
    if (target === undefined) return;
    for (const link of [...this.#links.values()]) {
      const node = nodes.find(({ address }) => address === link.address);
      if (proximity.rankOf(node) <= proximity.rankOf(target)) continue;
      if (this.#failedAtMs.delete(target.address)) this.#awayMs = Math.min(2 * this.#awayMs, AWAY_MS_MAX);
      this.#drop(link);
      for (const stream of link.streams) this.#linkTo(target).add(stream);
    }
  }

  #isUsable({ address, isLive, health }: ClientNode, nowMs: number): boolean {
    const failedAtMs = this.#failedAtMs.get(address) ?? Number.NEGATIVE_INFINITY;
    return isLive && health === 'ready' && nowMs >= failedAtMs + this.#awayMs;
  }

  #link(): WatchLink {
    return this.#current ?? this.#linkTo(this.#bestNode());
  }

  #linkTo({ address }: ClientNode): WatchLink {
    this.#current = this.#links.get(address) ?? new WatchLink(address, this.#pool, this);
    this.#links.set(address, this.#current);
    const nowMs = this.#clock.monotonicMs();
    this.#tick.fireBy(nowMs + TICK_MS, nowMs);
    return this.#current;
  }

  /** Among the nodes that have not failed, a connected one is known to be reachable. Chance spreads the clients. */
  #bestNode(): ClientNode {
    const ranked = this.#pool.nodes.map((node) => ({
      node,
      failedAtMs: this.#failedAtMs.get(node.address) ?? -Number.MAX_VALUE,
      rank: (node.isLive ? 0 : 2) + (node.health === 'ready' ? 0 : 1),
      distance: this.#pool.proximity.rankOf(node) + this.#random.next(),
    }));
    ranked.sort((a, b) => a.failedAtMs - b.failedAtMs || a.rank - b.rank || a.distance - b.distance);
    return ranked[0]!.node;
  }

  #avoid(link: WatchLink): void {
    this.#failedAtMs.set(link.address, this.#clock.monotonicMs());
    if (this.#current === link) this.#current = undefined;
  }

  #drop(link: WatchLink): void {
    link.close();
    this.#links.delete(link.address);
    if (this.#current === link) this.#current = undefined;
  }
}

function abort(stream: Stream): void {
  stream.end(definite('ABORTED', `${stream.spec.label} was aborted`, stream.spec.signal?.reason));
}
