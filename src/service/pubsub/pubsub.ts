/**
 * Pub/sub across the cluster. Each node knows its own subscribers, and how many each connected peer has for each channel
 * and pattern (`announcer.ts`). The publisher's node sends a message directly to the peers with a match
 * (`remote-node.ts`), which deliver it and never pass it on. No message is stored or retried.
 *
 * Gateways check a caller's access to a channel before they call this class.
 */

import { newCounters, PUBSUB_COUNTERS } from '../../base/counters.js';
import { definite } from '../../base/errors.js';
import { VALUE_BYTES_MAX } from '../../base/limits.js';
import { COPIED_BYTES_PER_STEP, spend } from '../../base/work-meter.js';
import { type Availability, requireFeature } from '../../membership/availability.js';
import { COLLECTIONS_LEVEL } from '../../membership/config/feature-level.js';
import type { Reach } from '../../ops/key-events.js';
import type { WorkBudget } from '../../scheduling/work-budget.js';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.js';
import { Announcer } from './announcer.js';
import { DeliveryQueue } from './delivery-queue.js';
import type { Link, LinkPorts } from './link.js';
import { RemoteNode } from './remote-node.js';
import { INTEREST, PUBLISH } from './rpcs.js';
import {
  byKind,
  type ChannelKind,
  type Message,
  requireNameLength,
  sizeOf,
  type TopicKind,
  TopicTable,
} from './topics.js';

/** Per node. Every peer holds a copy of the names, and tries every pattern on every message. */
export const TOPICS_MAX: Readonly<Record<TopicKind, number>> = {
  channel: 100_000,
  pattern: 10_000,
  shard: 100_000,
};
/** Per node and kind. */
const SUBSCRIPTIONS_MAX = 1_000_000;
const MESSAGE_STEPS = 100;
/** For each receiver, besides copying the message. */
const DELIVERY_STEPS = 50;
/** Receivers share a larger message. */
const COPIED_BYTES_MAX = 16 * 1024;
const LISTED_NAME_STEPS = 50;

export interface Subscriber {
  /**
   * May unsubscribe, but must not publish.
   * @param pattern the matching pattern, for a pattern's subscriber.
   * @returns whether it has accepted the message.
   */
  onMessage(message: Message, pattern: string | undefined): boolean;
}

export interface PubSubOptions extends LinkPorts {
  readonly work: WorkBudget;
  readonly links: () => Iterable<Link>;
  readonly placement: () => { readonly epoch: number; readonly featureLevel: number };
}

export class PubSub {
  readonly handlers = [
    handle(INTEREST, (request, link: Link) => this.onInterest(link, request)),
    handle(PUBLISH, (request, link: Link) => this.onPublish(link, request)),
  ];
  /** Totals since the start. Gateways count `slowSubscribers`. */
  readonly counters = newCounters(PUBSUB_COUNTERS);
  /** Counts the connections to peers. A peer's messages from before its connection are lost. */
  linksOpened = 0;
  /** Resolves when those peers know this node's subscriptions. */
  linksInformed: Promise<unknown> = Promise.resolve();
  readonly #options: PubSubOptions;
  readonly #local = new TopicTable<Set<Subscriber>>();
  readonly #subscriptions = { ...byKind(() => 0) };
  readonly #deliveries: DeliveryQueue;
  readonly #announcer: Announcer;
  /** The peers that have announced subscribers on their current connection. */
  readonly #remote = new Map<Link, RemoteNode>();

  constructor(options: PubSubOptions) {
    this.#options = options;
    this.#deliveries = new DeliveryQueue(options.work);
    this.#announcer = new Announcer(this.#local, options.links, options);
  }

  /** @throws KvError if this node is no member, or older nodes may still be members. */
  requireAvailable(): void {
    requirePubSub(this.#options.placement());
  }

  /**
   * Messages are delivered from now on. Resolves when all responding peers send them too.
   * @param names distinct, and new to this subscriber.
   * @throws KvError, and then subscribes to none.
   */
  subscribe(subscriber: Subscriber, kind: TopicKind, names: readonly string[]): Promise<unknown> {
    if (names.length > 0) this.requireAvailable();
    this.#requireRoom(kind, names);
    let announced: Promise<unknown> = Promise.resolve();
    for (const name of names) {
      this.#local.set(kind, name, (this.#local.of(kind).get(name) ?? new Set<Subscriber>()).add(subscriber));
      this.#subscriptions[kind]++;
      announced = this.#announcer.onChange(kind, name);
    }
    return announced;
  }

  /** Delivery ends at once. Resolves when all responding peers know. */
  unsubscribe(subscriber: Subscriber, kind: TopicKind, names: Iterable<string>): Promise<unknown> {
    let announced: Promise<unknown> = Promise.resolve();
    for (const name of names) {
      const subscribers = this.#local.of(kind).get(name);
      if (subscribers?.delete(subscriber) !== true) continue;
      if (subscribers.size === 0) this.#local.delete(kind, name);
      this.#subscriptions[kind]--;
      announced = this.#announcer.onChange(kind, name);
    }
    return announced;
  }

  /** @throws KvError if such a message cannot be published. */
  requirePublishable(kind: ChannelKind, channelBytes: number, payloadBytes: number): void {
    requirePublishable(this.#options.placement(), kind, channelBytes, payloadBytes);
  }

  /** A transaction asks before its commit, so that no message is refused afterwards. @throws KvError `BUSY` */
  requireRoom(): void {
    if (this.#deliveries.isFull)
      throw definite('BUSY', 'too many messages wait for delivery on this node; try again after a pause');
  }

  /**
   * Every subscriber receives the messages of this node in the order of these calls.
   * @param message has passed {@link requirePublishable} and {@link requireRoom}.
   * @returns the number of receivers, once the responding peers have confirmed theirs. It never rejects.
   */
  publish(message: Message): Promise<number> {
    this.counters.published++;
    return this.#deliveries.add(sizeOf(message), this.#deliverAndForward(message));
  }

  /** {@link publish} for the messages of a transaction. */
  publishAll(messages: readonly Message[]): Promise<unknown> {
    return Promise.all(messages.map((message) => this.publish(message)));
  }

  /**
   * {@link publish} for keyspace notifications, which a full queue drops, because their changes are committed.
   * @param messages made one by one, within the work budget. Until then they take `bytes`.
   */
  publishEvents(messages: Iterable<Message>, count: number, bytes: number, reach: Reach = 'cluster'): void {
    if (this.#deliveries.isFull) this.counters.eventsDropped += count;
    else void this.#deliveries.add(bytes, this.#deliverEvents(messages, reach));
  }

  /** Whether a subscription on this node may match keyspace notifications. */
  get wantsEvents(): boolean {
    return this.#local.mayMatchEvents;
  }

  linksWantingEvents(): Link[] {
    const links = [];
    for (const [link, { interest }] of this.#remote) if (interest.mayMatchEvents) links.push(link);
    return links;
  }

  /** The number of receivers that {@link publish} would have now. @throws KvError if the current work meter is exhausted. */
  expectedReceivers(message: Message): number {
    const own = withoutPause(this.#local.sum(message, ({ size }) => size));
    return this.#responding().reduce((sum, node) => sum + withoutPause(node.subscribersOf(message)), own);
  }

  /** The distinct channels or patterns that have a subscriber in the cluster. */
  *topics(kind: TopicKind): Generator<string> {
    const seen = new Set<string>();
    for (const table of [this.#local, ...this.#responding().map(({ interest }) => interest)])
      for (const name of table.of(kind).keys()) {
        spend(LISTED_NAME_STEPS + name.length / COPIED_BYTES_PER_STEP);
        if (seen.has(name)) continue;
        seen.add(name);
        yield name;
      }
  }

  /** A channel's subscribers in the cluster, without those of patterns. */
  subscriberCount(kind: ChannelKind, channel: string): number {
    const own = this.#local.of(kind).get(channel)?.size ?? 0;
    return this.#responding().reduce((sum, { interest }) => sum + (interest.of(kind).get(channel) ?? 0), own);
  }

  /** The distinct names, and the subscriptions to them, on this node. */
  localCounts(kind: TopicKind): { readonly topics: number; readonly subscriptions: number } {
    return { topics: this.#local.of(kind).size, subscriptions: this.#subscriptions[kind] };
  }

  async onInterest(link: Link, { topics }: RequestOf<typeof INTEREST>): Promise<ReplyOf<typeof INTEREST>> {
    requireOpen(link);
    const node = this.#remote.get(link) ?? new RemoteNode(link, this.#options, this.counters);
    this.#remote.set(link, node);
    for (const { kind, name, count } of topics) {
      if (count === 0) node.interest.delete(kind, name);
      else node.interest.set(kind, name, count);
    }
    return {};
  }

  async onPublish(link: Link, { messages }: RequestOf<typeof PUBLISH>): Promise<ReplyOf<typeof PUBLISH>> {
    requireOpen(link);
    if (this.#deliveries.isFull) {
      this.counters.dropped += messages.length;
      return { receivers: messages.map(() => 0) };
    }
    const deliveries = messages.map((message) =>
      this.#deliveries.add(sizeOf(message), this.#deliver(message)),
    );
    return { receivers: await Promise.all(deliveries) };
  }

  onTick(): void {
    this.#announcer.onTick();
  }

  onLinkUp(link: Link): void {
    const informed = this.#announcer.onLinkUp(link);
    this.linksOpened++;
    this.linksInformed = this.linksInformed.then(() => informed);
  }

  onLinkDown(link: Link): void {
    this.#remote.get(link)?.close();
    this.#remote.delete(link);
  }

  /** A closed link goes down only when its peer closes the connection too. */
  onClusterChange(): void {
    for (const link of this.#remote.keys()) if (link.isClosed) this.onLinkDown(link);
  }

  *#deliverEvents(messages: Iterable<Message>, reach: Reach): Generator<void, number> {
    for (const message of messages) {
      this.counters.events++;
      void (yield* reach === 'node' ? this.#deliver(message) : this.#deliverAndForward(message));
      yield;
    }
    return 0;
  }

  *#deliverAndForward(message: Message): Generator<void, number | Promise<number>> {
    const receivers = yield* this.#deliver(message);
    const confirmations: Promise<number>[] = [];
    for (const [link, node] of [...this.#remote]) {
      // The link may go down during a pause.
      if ((yield* node.subscribersOf(message)) === 0 || this.#remote.get(link) !== node) continue;
      const confirmed = node.forward(message);
      if (node.isResponding) confirmations.push(confirmed);
    }
    if (confirmations.length === 0) return receivers;
    return Promise.all(confirmations).then((counts) => counts.reduce((sum, count) => sum + count, receivers));
  }

  *#deliver(message: Message): Generator<void, number> {
    spend(MESSAGE_STEPS);
    const steps = DELIVERY_STEPS + Math.min(sizeOf(message), COPIED_BYTES_MAX) / COPIED_BYTES_PER_STEP;
    const receivers = yield* this.#local.sum(message, (subscribers, pattern) => {
      spend(subscribers.size * steps);
      let count = 0;
      for (const subscriber of subscribers) if (subscriber.onMessage(message, pattern)) count++;
      return count;
    });
    this.counters.delivered += receivers;
    return receivers;
  }

  #responding(): RemoteNode[] {
    return [...this.#remote.values()].filter((node) => node.isResponding);
  }

  #requireRoom(kind: TopicKind, names: readonly string[]): void {
    for (const name of names) requireNameLength(kind, name.length);
    const known = this.#local.of(kind);
    const noun = kind === 'pattern' ? 'patterns' : 'channels';
    const advice = 'unsubscribe from others, or use another node';
    if (known.size + names.filter((name) => !known.has(name)).length > TOPICS_MAX[kind])
      throw definite(
        'TOO_LARGE',
        `a node may have subscribers to at most ${TOPICS_MAX[kind]} ${noun}; ${advice}`,
      );
    if (this.#subscriptions[kind] + names.length > SUBSCRIPTIONS_MAX)
      throw definite(
        'TOO_LARGE',
        `a node may have at most ${SUBSCRIPTIONS_MAX} subscriptions to ${noun}; ${advice}`,
      );
  }
}

function withoutPause<T>(task: Generator<void, T>): T {
  for (;;) {
    const next = task.next();
    if (next.done === true) return next.value;
  }
}

/** A frame that is still arriving on a replaced link could come after newer ones on its successor. */
function requireOpen(link: Link): void {
  if (link.isClosed) throw definite('CLOSED', 'this link has been closed');
}

function requirePubSub(placement: Availability): void {
  requireFeature('pub/sub commands', COLLECTIONS_LEVEL, placement);
}

/** @throws KvError */
export function requirePublishable(
  placement: Availability,
  kind: ChannelKind,
  channelBytes: number,
  payloadBytes: number,
): void {
  requirePubSub(placement);
  requireNameLength(kind, channelBytes);
  if (payloadBytes > VALUE_BYTES_MAX)
    throw definite('TOO_LARGE', `a message may have at most ${VALUE_BYTES_MAX} bytes, got ${payloadBytes}`);
}
