/**
 * Pub/sub across the cluster. Each node knows its own subscribers, and how many each connected peer has for each channel
 * and pattern (`announcer.ts`). The publisher's node sends a message directly to the peers with a match
 * (`remote-node.ts`), which deliver it and never pass it on. Nothing is stored or retried.
 *
 * Gateways check a caller's access to a channel before they call this class.
 */
import { definite } from '../../base/errors.js';
import { VALUE_BYTES_MAX } from '../../base/limits.js';
import { requireFeature } from '../../membership/availability.js';
import { COLLECTIONS_LEVEL } from '../../membership/feature-level.js';
import type { Body } from '../../wire/body.js';
import { Announcer } from './announcer.js';
import type { Link, LinkPorts } from './link.js';
import { parseInterests, parseMessages } from './peer-messages.js';
import { RemoteNode } from './remote-node.js';
import {
  byKind,
  type ChannelKind,
  type Message,
  requireNameLength,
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

export interface Subscriber {
  /**
   * May unsubscribe, but must not publish.
   * @param pattern the matching pattern, for a pattern's subscriber.
   * @returns whether it has accepted the message.
   */
  onMessage(message: Message, pattern: string | undefined): boolean;
}

export interface PubSubOptions extends LinkPorts {
  readonly links: () => Iterable<Link>;
  readonly placement: () => { readonly epoch: number; readonly featureLevel: number };
}

export class PubSub {
  /** Totals since the start. Gateways count `slowSubscribers`. */
  readonly counters = { published: 0, delivered: 0, forwarded: 0, dropped: 0, slowSubscribers: 0 };
  readonly #options: PubSubOptions;
  readonly #local = new TopicTable<Set<Subscriber>>();
  readonly #subscriptions = { ...byKind(() => 0) };
  readonly #announcer: Announcer;
  /** The peers that have announced subscribers on their current connection. */
  readonly #remote = new Map<Link, RemoteNode>();

  constructor(options: PubSubOptions) {
    this.#options = options;
    this.#announcer = new Announcer(this.#local, options.links, options);
  }

  /** @throws KvError if this node is no member, or older nodes may still be members. */
  requireAvailable(): void {
    requireFeature('pub/sub commands', COLLECTIONS_LEVEL, this.#options.placement());
  }

  /**
   * Messages are delivered from now on. Resolves when all responding peers send them too.
   * @param names distinct, and new to this subscriber.
   * @throws KvError, and then subscribes to none.
   */
  subscribe(subscriber: Subscriber, kind: TopicKind, names: readonly string[]): Promise<unknown> {
    this.requireAvailable();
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
    this.requireAvailable();
    requireNameLength(kind, channelBytes);
    if (payloadBytes > VALUE_BYTES_MAX)
      throw definite('TOO_LARGE', `a message may have at most ${VALUE_BYTES_MAX} bytes, got ${payloadBytes}`);
  }

  /**
   * Every subscriber receives the messages of this node in the order of these calls.
   * @param message has passed {@link requirePublishable}.
   * @returns the number of receivers, once the responding peers have confirmed theirs. It never rejects.
   */
  async publish(message: Message): Promise<number> {
    this.counters.published++;
    let receivers = this.#deliver(message);
    const confirmations: Promise<number>[] = [];
    for (const node of this.#remote.values()) {
      if (node.subscribersOf(message) === 0) continue;
      const confirmed = node.forward(message);
      if (node.isResponding) confirmations.push(confirmed);
    }
    for (const confirmed of confirmations) receivers += await confirmed;
    return receivers;
  }

  /** The number of receivers that {@link publish} would have now. */
  expectedReceivers(message: Message): number {
    const own = this.#local.sum(message, ({ size }) => size);
    return this.#responding().reduce((sum, node) => sum + node.subscribersOf(message), own);
  }

  /** The number of patterns that {@link publish} tries. */
  get patternsTried(): number {
    let count = this.#local.of('pattern').size;
    for (const { interest } of this.#remote.values()) count += interest.of('pattern').size;
    return count;
  }

  /** The channels or patterns that have a subscriber in the cluster. */
  topics(kind: TopicKind): Set<string> {
    const names = new Set(this.#local.of(kind).keys());
    for (const { interest } of this.#responding())
      for (const name of interest.of(kind).keys()) names.add(name);
    return names;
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

  /** Handles INTEREST. The sender may have learned of the feature level before this node, so it is not checked. */
  async onInterest(link: Link, body: Body): Promise<Body> {
    const interests = parseInterests(body);
    requireOpen(link);
    const node = this.#remote.get(link) ?? new RemoteNode(link, this.#options, this.counters);
    this.#remote.set(link, node);
    for (const { kind, name, count } of interests) {
      if (count === 0) node.interest.delete(kind, name);
      else node.interest.set(kind, name, count);
    }
    return {};
  }

  /** Handles PUBLISH. */
  async onPublish(link: Link, body: Body): Promise<Body> {
    const messages = parseMessages(body);
    requireOpen(link);
    return { receivers: messages.map((message) => this.#deliver(message)) };
  }

  onLinkUp(link: Link): void {
    this.#announcer.onLinkUp(link);
  }

  onLinkDown(link: Link): void {
    this.#remote.get(link)?.close();
    this.#remote.delete(link);
  }

  /** A closed link goes down only when its peer closes the connection too. */
  onClusterChange(): void {
    for (const link of this.#remote.keys()) if (link.isClosed) this.onLinkDown(link);
  }

  #deliver(message: Message): number {
    const receivers = this.#local.sum(message, (subscribers, pattern) => {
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

/** A frame that is still arriving on a replaced link could come after newer ones on its successor. */
function requireOpen(link: Link): void {
  if (link.isClosed) throw definite('CLOSED', 'this link has been closed');
}
