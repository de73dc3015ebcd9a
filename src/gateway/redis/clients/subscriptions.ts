/**
 * The subscriptions of one Redis connection, and the delivery of its messages.
 *
 * A message goes straight to the outbox, where it falls between two whole replies. The commands that change
 * subscriptions run alone, so their replies do too. No message therefore follows the confirmation of UNSUBSCRIBE, and
 * messages are held back until SUBSCRIBE has been confirmed. They also wait for the reply to the connection's own PUBLISH, as in Redis 7.4.
 */

import { latin1Bytes } from '../../../base/bytes.ts';
import type { Subscriber } from '../../../features/notify/pubsub/local-subscribers.ts';
import type { Connection } from '../../../ports/network.ts';
import type { Grants } from '../../../service/access/grants.ts';
import {
  byKind,
  type Message,
  SUBSCRIBER_BYTES_MAX,
  sizeOf,
  TOPIC_KINDS,
  type TopicKind,
} from '../../../service/channels.ts';
import type { FaultBoundary } from '../../../service/fault-boundary.ts';
import type { ServiceSession } from '../../../service/session.ts';
import type { Outbox } from '../../../wire/outbox.ts';
import { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import { COPIED_EVENT_BYTES_MAX, type ConnectionMemory } from '../../connection-memory.ts';
import type { GatewayHost } from '../../host.ts';
import { isSentinelTopic, matchesOnPort, patternsOfEvent, requirePortTopics } from '../sentinel-topics.ts';
import type { ClusterView } from './cluster-view.ts';
import { messageHeader } from './message-encoding.ts';

/** A connection to which invalidations are redirected subscribes to it. */
export const INVALIDATION_CHANNEL = '__redis__:invalidate';

const LINE_END = latin1Bytes('\r\n');

const ALLOWED_IN_RESP2 = /^([ps]?(un)?subscribe|ping|quit|reset)$/;
const ONLY_THESE = 'only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context';

/** A channel or pattern, and the connection's number of subscriptions after it was added or removed. */
export type Confirmation = readonly [name: string | undefined, count: number];

export interface SubscribingClient {
  readonly host: GatewayHost;
  readonly connection: Connection;
  readonly outbox: Outbox;
  readonly memory: ConnectionMemory;
  readonly store: ServiceSession;
  readonly faults: FaultBoundary;
  readonly sentinelAddress: string | undefined;
  readonly clusterView: ClusterView | undefined;
  readonly protocol: 2 | 3;
  readonly unreadBytes: number;
  closeAfterReplies(): void;
  kill(): void;
}

export class Subscriptions implements Subscriber {
  readonly #session: SubscribingClient;
  readonly #names = byKind(() => new Set<string>());
  readonly #writer: ReplyWriter;
  /** The index of the reply for which new messages wait: 0 for none, and Infinity while SUBSCRIBE waits for the peers. */
  #awaitedReply = 0;
  readonly #held: [message: Message, pattern: string | undefined, awaitedReply: number][] = [];
  #heldBytes = 0;
  /** The rules that last allowed all subscriptions. */
  #checkedGrants: Grants | undefined;

  constructor(session: SubscribingClient) {
    this.#session = session;
    this.#writer = new ReplyWriter(session.outbox);
  }

  get isActive(): boolean {
    return this.#confirmedCount('channel') + this.#confirmedCount('shard') > 0;
  }

  /** In RESP2 a client cannot tell a message from a reply, so a subscriber may run only a few commands. */
  get isRestricted(): boolean {
    return this.#session.protocol === 2 && this.isActive;
  }

  /** Whether {@link onSentinelEvent} would deliver an event on this channel. */
  listensTo(channel: string): boolean {
    return this.#names.channel.has(channel) || this.#patternsOf(channel).length > 0;
  }

  namesOf(kind: TopicKind): ReadonlySet<string> {
    return this.#names[kind];
  }

  countOf(kind: TopicKind): number {
    return this.#names[kind].size;
  }

  /** @param name the command's full name. */
  refusalOf(name: string): string | undefined {
    return this.isRestricted && !ALLOWED_IN_RESP2.test(name)
      ? `ERR Can't execute '${name}': ${ONLY_THESE}`
      : undefined;
  }

  /** Calls `confirm`, which must reply, once the peers know. @throws KvError, and then changes nothing. */
  add(
    kind: TopicKind,
    names: readonly string[],
    confirm: (confirmations: readonly Confirmation[]) => void,
  ): void {
    const own = this.#names[kind];
    if (this.#isOnSentinelPort()) requirePortTopics([...own, ...names]);
    const added = [...new Set(names)].filter((name) => !own.has(name) && !this.#isForSentinel(kind, name));
    const announced = this.#session.host.notify.pubsub.subscribe(this, kind, added);
    const confirmations = names.map((name): Confirmation => {
      own.add(name);
      return [name, this.#confirmedCount(kind)];
    });
    // The caller has checked the new names against the current rules only.
    if (this.#checkedGrants !== this.#session.store.access.principal.grants) this.#checkedGrants = undefined;
    this.holdUntil(Infinity);
    this.#session.memory.account.setSubscriber(true);
    announced.then(() => confirm(confirmations)).catch(this.#session.faults.onFault);
  }

  holdUntil(replyIndex: number): void {
    this.#awaitedReply = Math.max(this.#awaitedReply, replyIndex);
  }

  /** Sends the messages that have waited for this reply. After {@link add}, call it right after writing the confirmations. */
  release(replyIndex = Infinity): void {
    if (this.#awaitedReply === 0) return;
    if (replyIndex >= this.#awaitedReply) this.#awaitedReply = 0;
    const count = this.#held.findLastIndex(([, , awaitedReply]) => awaitedReply <= replyIndex) + 1;
    for (const [message, pattern] of this.#held.splice(0, count)) {
      this.#write(message, pattern);
      this.#heldBytes -= sizeOf(message);
      this.#session.memory.account.share(message.payload, -1);
    }
  }

  /** Without names, it removes all of the kind. Resolves once the peers know. */
  async remove(kind: TopicKind, given: readonly string[]): Promise<readonly Confirmation[]> {
    const own = this.#names[kind];
    const names = given.length > 0 ? given : [...own];
    if (names.length === 0) return [[undefined, this.#confirmedCount(kind)]];
    const confirmations = names.map((name): Confirmation => {
      own.delete(name);
      return [name, this.#confirmedCount(kind)];
    });
    this.#session.memory.account.setSubscriber(this.isActive);
    await this.#session.host.notify.pubsub.unsubscribe(this, kind, names);
    return confirmations;
  }

  /** Ends all subscriptions, without confirmations. */
  clear(): void {
    for (const kind of TOPIC_KINDS) {
      void this.#session.host.notify.pubsub.unsubscribe(this, kind, this.#names[kind]);
      this.#names[kind].clear();
    }
    this.#session.memory.account.setSubscriber(false);
  }

  /** Closes the connection, and returns false, if its user may no longer have one of its subscriptions. */
  checkAccess(): boolean {
    const { principal } = this.#session.store.access;
    const { grants } = principal;
    if (grants !== undefined && grants === this.#checkedGrants) return true;
    const isAllowed = TOPIC_KINDS.every((kind) =>
      [...this.#names[kind]].every(
        (name) => grants !== undefined && (grants.allowsTopic(kind, name) || this.#isForSentinel(kind, name)),
      ),
    );
    if (isAllowed) this.#checkedGrants = grants;
    else {
      this.#logDisconnect(`the user ${principal.name} may no longer use one of its channels`);
      this.#session.closeAfterReplies();
    }
    return isAllowed;
  }

  onMessage(message: Message, pattern: string | undefined): boolean {
    return this.#session.faults.run(() => this.#deliver(message, pattern)) ?? false;
  }

  /** The Redis protocol has no notice of a gap, but libraries reload their state after a reconnect. */
  onLoss(): void {
    // Invalidations come from this node, and the tracker replaces any that it misses.
    if (
      this.#confirmedCount('channel') + this.#confirmedCount('shard') === 1 &&
      this.#names.channel.has(INVALIDATION_CHANNEL)
    )
      return;
    this.#logDisconnect('it may have missed a message');
    this.#session.faults.run(() => this.#session.closeAfterReplies());
  }

  onSentinelEvent(message: Message): void {
    if (this.#names.channel.has(message.channel)) this.onMessage(message, undefined);
    for (const pattern of this.#patternsOf(message.channel)) this.onMessage(message, pattern);
  }

  #isOnSentinelPort(): boolean {
    return this.#session.sentinelAddress !== undefined;
  }

  #isForSentinel(kind: TopicKind, name: string): boolean {
    return this.#isOnSentinelPort() || isSentinelTopic(kind, name);
  }

  #patternsOf(eventChannel: string): string[] {
    if (this.#isOnSentinelPort())
      return [...this.#names.pattern].filter((pattern) => matchesOnPort(pattern, eventChannel));
    return patternsOfEvent(eventChannel).filter((pattern) => this.#names.pattern.has(pattern));
  }

  #deliver(message: Message, pattern: string | undefined): boolean {
    // In RESP3 a subscriber can log in as another user.
    if (!this.checkAccess()) return false;
    if (message.event !== undefined && !this.#session.store.access.maySee(message.event.key)) return false;
    if (
      message.event !== undefined &&
      this.#session.clusterView?.reportsEventsOf(message.event.key) === false
    )
      return false;
    if (!this.#session.memory.account.admitEvent()) return false;
    if (this.#session.unreadBytes + this.#heldBytes + sizeOf(message) > SUBSCRIBER_BYTES_MAX) {
      this.#session.host.notify.pubsub.counters.slowSubscribers++;
      this.#logDisconnect('it is not reading its messages fast enough');
      this.#session.kill();
      return false;
    }
    if (this.#awaitedReply === 0) this.#write(message, pattern);
    else {
      this.#held.push([message, pattern, this.#awaitedReply]);
      this.#heldBytes += sizeOf(message);
      this.#session.memory.account.share(message.payload, 1);
    }
    return true;
  }

  /** As in Redis, channels and patterns count together, and shard channels separately. */
  #confirmedCount(kind: TopicKind): number {
    const { channel, pattern, shard } = this.#names;
    return kind === 'shard' ? shard.size : channel.size + pattern.size;
  }

  #write(message: Message, pattern: string | undefined): void {
    const { payload } = message;
    const writer = this.#writer;
    writer.protocol = this.#session.protocol;
    writer.push(pattern === undefined ? 3 : 4);
    writer.raw(messageHeader(message, pattern));
    if (payload.length <= COPIED_EVENT_BYTES_MAX) writer.raw(payload);
    else this.#session.memory.sendEvent(payload);
    writer.raw(LINE_END);
  }

  #logDisconnect(reason: string): void {
    const { host, connection } = this.#session;
    host.log.warn('disconnected a subscriber', { from: connection.remote, reason });
  }
}
