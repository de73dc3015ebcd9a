/**
 * Pub/sub across the cluster. Each node knows its own subscribers, and how many each connected peer has for each channel
 * and pattern (`announcer.ts`). The publisher's node sends a message directly to the peers with a match
 * (`remote-node.ts`), which deliver it and never pass it on. No message is stored or retried. Instead, a subscriber learns that it has
 * missed one (`loss-detector.ts`).
 *
 * Gateways check a caller's access to a channel before they call this class.
 */

import { newCounters, PUBSUB_COUNTERS } from '../../../base/counters.ts';
import { definite } from '../../../base/errors.ts';
import { COPIED_BYTES_PER_STEP, spend } from '../../../base/work-meter.ts';
import { type Membership, requireMembership } from '../../../membership/availability.ts';
import type { PublicationId, Reach } from '../../../ops/key-events.ts';
import { within } from '../../../ports/pause.ts';
import type { RoundTrips } from '../../../replication/round-trips.ts';
import type { WorkBudget } from '../../../scheduling/work-budget.ts';
import type { MessageSink } from '../../../service/channels.ts';
import {
  type Address,
  type ChannelKind,
  type Message,
  requirePublishable,
  sizeOf,
  type TopicKind,
} from '../../../service/channels.ts';
import { handle, type ReplyOf, type RequestOf } from '../../../wire/peer-rpc.ts';
import { Announcer } from './announcer.ts';
import { DeliveryQueue } from './delivery-queue.ts';
import type { Link } from './link.ts';
import { LocalSubscribers, type Subscriber, type Topic } from './local-subscribers.ts';
import { LossDetector } from './loss-detector.ts';
import { MissedTopics } from './missed-topics.ts';
import { RemoteNode, type RemoteNodePorts } from './remote-node.ts';
import { INTEREST, MISSED, PUBLISH } from './rpcs.ts';
import { TopicLog } from './topic-log.ts';

const LISTED_NAME_STEPS = 50;
/** The longest that a write waits for the confirmation of its events. A forwarded write must not time out on their account. */
const EVENT_WAIT_MS = 250;
const EVENT_WAIT_ROUND_TRIPS = 4;

export interface PubSubOptions extends Omit<RemoteNodePorts, 'eventWaitMs'> {
  /** Differs at each start of the node. */
  readonly run: string;
  readonly work: WorkBudget;
  readonly roundTrips: Pick<RoundTrips, 'waitMs'>;
  /** The failure detector's view of a member. */
  readonly isAlive: (member: string) => boolean;
  readonly links: () => Iterable<Link>;
  readonly placement: () => Membership;
}

export class PubSub implements MessageSink {
  readonly handlers = [
    handle(INTEREST, (request, link: Link) => this.onInterest(link, request)),
    handle(PUBLISH, (request, link: Link) => this.onPublish(link, request)),
    handle(MISSED, (request, link: Link) => this.onMissed(link, request)),
  ];
  /** Totals since the start. Gateways count `slowSubscribers`. */
  readonly counters = newCounters(PUBSUB_COUNTERS);
  /** Counts the connections to peers. A peer's messages from before its connection are lost. */
  linksOpened = 0;
  /** Resolves when those peers know this node's subscriptions. */
  linksInformed: Promise<unknown> = Promise.resolve();
  readonly #options: PubSubOptions & RemoteNodePorts;
  readonly #local: LocalSubscribers;
  readonly #log: TopicLog;
  readonly #deliveries: DeliveryQueue;
  readonly #announcer: Announcer;
  readonly #detector: LossDetector<Topic>;
  /** The connected peers, and those for which messages wait until their first connection. */
  readonly #remote = new Map<Link, RemoteNode>();
  /** The losses that wait in the delivery queue. Later ones join them, because the queue may be full. */
  readonly #losses = new Map<Reach, MissedTopics>();

  constructor(options: PubSubOptions) {
    this.#options = {
      ...options,
      eventWaitMs: () => options.roundTrips.waitMs(EVENT_WAIT_MS, EVENT_WAIT_ROUND_TRIPS),
    };
    this.#local = new LocalSubscribers(this.counters, options.clock);
    this.#log = new TopicLog(options.run);
    this.#deliveries = new DeliveryQueue(options.work);
    this.#detector = new LossDetector({
      ...options,
      topics: () => this.#local.topics(),
      onMissed: (missed, among) => void this.#deliveries.add(0, this.#local.reportLoss(missed, among)),
    });
    this.#announcer = new Announcer(this.#local.table, {
      ...options,
      onUnacknowledged: (link, topics) => this.#detector.onUnacknowledged(link, topics),
    });
  }

  /** @throws KvError if this node is no member. */
  requireAvailable(): void {
    requireMembership(this.#options.placement());
  }

  /**
   * Messages are delivered from now on. Resolves when all responding peers send them too.
   * @param names distinct, and new to this subscriber.
   * @throws KvError, and then subscribes to none.
   */
  subscribe(subscriber: Subscriber, kind: TopicKind, names: readonly string[]): Promise<unknown> {
    if (names.length > 0) this.requireAvailable();
    this.#local.requireRoom(kind, names);
    let announced: Promise<unknown> = Promise.resolve();
    for (const name of names)
      announced = this.#announcer.onChange(kind, name, this.#local.add(subscriber, kind, name));
    return announced;
  }

  /** Delivery ends at once. Resolves when all responding peers know. */
  unsubscribe(subscriber: Subscriber, kind: TopicKind, names: Iterable<string>): Promise<unknown> {
    let announced: Promise<unknown> = Promise.resolve();
    for (const name of names)
      if (this.#local.remove(subscriber, kind, name)) announced = this.#announcer.onChange(kind, name);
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
  publishAll(messages: readonly Message[], id?: PublicationId): Promise<unknown> {
    return Promise.all(Array.from(withIds(messages, id), (message) => this.publish(message)));
  }

  /**
   * {@link publish} for keyspace notifications, which a full queue drops, because their changes are committed.
   * @param messages made one by one, within the work budget. Until then they take `bytes`.
   * @returns their confirmation by the peers, or its timeout. Undefined if no peer can have a subscriber.
   */
  publishEvents(
    messages: Iterable<Message>,
    count: number,
    bytes: number,
    reach: Reach,
  ): Promise<unknown> | undefined {
    if (this.#deliveries.isFull) {
      this.counters.eventsDropped += count;
      return void this.lose(messages, reach);
    }
    const confirmations: Promise<number>[] = [];
    const sent = this.#deliveries.add(bytes, this.#deliverEvents(messages, reach, confirmations));
    if (reach === 'node' || this.linksWantingEvents().length === 0) return undefined;
    const { clock, eventWaitMs } = this.#options;
    return sent.then(() =>
      confirmations.length === 0 ? undefined : within(clock, eventWaitMs(), Promise.all(confirmations)),
    );
  }

  /** Tells the subscribers of these channels that they may have missed a message. */
  lose(missed: Iterable<Address> | 'all', reach: Reach = 'cluster'): void {
    const waiting = this.#losses.get(reach);
    if (waiting !== undefined) return waiting.add(missed);
    const topics = new MissedTopics();
    topics.add(missed);
    this.#losses.set(reach, topics);
    void this.#deliveries.add(0, this.#reportLoss(topics, reach));
  }

  /**
   * Records messages that reach the peers in another way, so that a peer without a connection learns of them.
   * @param unsent the connected peers that do not get them.
   */
  record(addresses: readonly Address[], unsent: readonly Link[]): void {
    for (const link of unsent) this.#remote.get(link)?.lose(addresses);
    for (const address of addresses) this.#log.add(address);
  }

  /** Whether a subscription on this node may match keyspace notifications. */
  get wantsEvents(): boolean {
    return this.#local.table.mayMatchEvents;
  }

  linksWantingEvents(): Link[] {
    const links = [];
    for (const [link, node] of this.#remote) if (node.wantsEvents) links.push(link);
    return links;
  }

  /** The number of receivers that {@link publish} would have now. @throws KvError if the current work meter is exhausted. */
  expectedReceivers(message: Message): number {
    const own = withoutPause(this.#local.table.sum(message, ({ size }) => size));
    return this.#responding().reduce((sum, node) => sum + withoutPause(node.subscribersOf(message)), own);
  }

  /** The distinct channels or patterns that have a subscriber in the cluster. */
  *topics(kind: TopicKind): Generator<string> {
    const seen = new Set<string>();
    for (const table of [this.#local.table, ...this.#responding().map(({ interest }) => interest)])
      for (const name of table.of(kind).keys()) {
        spend(LISTED_NAME_STEPS + name.length / COPIED_BYTES_PER_STEP);
        if (seen.has(name)) continue;
        seen.add(name);
        yield name;
      }
  }

  /** A channel's subscribers in the cluster, without those of patterns. */
  subscriberCount(kind: ChannelKind, channel: string): number {
    const own = this.#local.table.of(kind).get(channel)?.size ?? 0;
    return this.#responding().reduce((sum, { interest }) => sum + (interest.of(kind).get(channel) ?? 0), own);
  }

  /** The distinct names, and the subscriptions to them, on this node. */
  localCounts(kind: TopicKind): { readonly topics: number; readonly subscriptions: number } {
    return this.#local.counts(kind);
  }

  async onInterest(link: Link, { topics }: RequestOf<typeof INTEREST>): Promise<ReplyOf<typeof INTEREST>> {
    requireOpen(link);
    const node = this.#nodeOf(link);
    node.revision++;
    for (const { kind, name, count } of topics) {
      if (count === 0) node.interest.delete(kind, name);
      else node.interest.set(kind, name, count);
    }
    return {};
  }

  async onPublish(link: Link, request: RequestOf<typeof PUBLISH>): Promise<ReplyOf<typeof PUBLISH>> {
    requireOpen(link);
    const { messages, position, missed, dueMs = Infinity } = request;
    if (missed !== undefined) this.lose(missed, 'node');
    if (position !== undefined) this.#detector.onPosition(link, position);
    if (this.#deliveries.isFull) {
      this.counters.dropped += messages.length;
      this.lose(messages, 'node');
      return { receivers: messages.map(() => 0) };
    }
    const lateMs = (link.clockReading?.lowMs ?? -Infinity) - dueMs;
    const overdueSinceMs = lateMs >= 0 ? this.#options.clock.monotonicMs() - lateMs : undefined;
    const arrival = { source: link.name, overdueSinceMs };
    const deliveries = messages.map((message) =>
      this.#deliveries.add(sizeOf(message), this.#local.deliver(message, arrival)),
    );
    return { receivers: await Promise.all(deliveries) };
  }

  onMissed(link: Link, { since, isReconnect }: RequestOf<typeof MISSED>): ReplyOf<typeof MISSED> {
    requireOpen(link);
    return { missed: this.#nodeOf(link).missedSince(since, isReconnect) };
  }

  onTick(): void {
    this.#announcer.onTick();
    this.#detector.onTick();
    for (const [link, node] of this.#remote)
      if (link.isUp) node.onTick();
      else if (!link.isConnecting) this.#close(link);
  }

  onLinkUp(link: Link): void {
    const informed = this.#announcer.onLinkUp(link);
    this.#detector.onLinkUp(link);
    this.#nodeOf(link).flush();
    this.linksOpened++;
    this.linksInformed = this.linksInformed.then(() => informed);
  }

  onLinkDown(link: Link): void {
    this.#close(link);
    this.#detector.onLinkDown(link);
  }

  /** A closed link goes down only when its peer closes the connection too. */
  onClusterChange(): void {
    for (const link of this.#remote.keys()) if (link.isClosed) this.onLinkDown(link);
    this.#detector.onClusterChange();
  }

  #close(link: Link): void {
    this.#remote.get(link)?.close();
    this.#remote.delete(link);
  }

  #nodeOf(link: Link): RemoteNode {
    return this.#remote.getOrInsertComputed(
      link,
      () => new RemoteNode(link, this.#options, this.counters, this.#log),
    );
  }

  *#deliverEvents(
    messages: Iterable<Message>,
    reach: Reach,
    confirmations: Promise<number>[],
  ): Generator<void, number> {
    for (const message of messages) {
      this.counters.events++;
      const receivers = yield* reach === 'node'
        ? this.#local.deliver(message)
        : this.#deliverAndForward(message);
      if (typeof receivers !== 'number') confirmations.push(receivers);
      yield;
    }
    return 0;
  }

  *#deliverAndForward(message: Message): Generator<void, number | Promise<number>> {
    const receivers = yield* this.#local.deliver(message);
    const confirmations: Promise<number>[] = [];
    yield* this.#route(message, (node) => {
      const confirmed = node.forward(message);
      if (node.isResponding) confirmations.push(confirmed);
    });
    if (confirmations.length === 0) return receivers;
    return Promise.all(confirmations).then((counts) => counts.reduce((sum, count) => sum + count, receivers));
  }

  /** Calls `send` for each peer that may have a subscriber, and logs the message in the same step, so that no position passes an unsent one. */
  *#route(address: Address, send: (node: RemoteNode) => void): Generator<void, void> {
    // A peer may connect, or change its interest, during a pause.
    const unmatched = new Map<RemoteNode, number>();
    for (const node of [...this.#remote.values()]) {
      const { revision, isInterestKnown } = node;
      if (isInterestKnown && (yield* node.subscribersOf(address)) === 0) unmatched.set(node, revision);
    }
    // Otherwise a node that has just started would drop its first messages.
    for (const link of this.#options.links()) if (!link.isUp && link.isConnecting) this.#nodeOf(link);
    for (const node of this.#remote.values()) if (unmatched.get(node) !== node.revision) send(node);
    this.#log.add(address);
  }

  *#reportLoss(topics: MissedTopics, reach: Reach): Generator<void, number> {
    this.#losses.delete(reach);
    const { missed } = topics;
    if (reach === 'node') return yield* this.#local.reportLoss(missed);
    if (missed === 'all') {
      for (const node of this.#remote.values()) node.lose(missed);
      this.#log.addAll();
    } else for (const address of missed) yield* this.#route(address, (node) => node.lose([address]));
    return yield* this.#local.reportLoss(missed);
  }

  #responding(): RemoteNode[] {
    return [...this.#remote.values()].filter((node) => node.isResponding);
  }
}

/** Numbers the messages of a publication, if that has an id. */
export function* withIds(messages: Iterable<Message>, id: PublicationId | undefined): Generator<Message> {
  let index = 0;
  for (const message of messages)
    yield id === undefined ? message : { ...message, id: { ...id, index: index++ } };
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
