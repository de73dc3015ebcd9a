/**
 * The subscriptions of one native connection. SUBSCRIBE opens a stream of MESSAGE frames, and UNWATCH or an ERROR ends it.
 * A RESULT says that the subscription is active on all responding nodes, so a repeated one reports a possible gap.
 *
 * Messages cannot wait, so a client that does not read them is disconnected, as in the Redis protocol.
 */
import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { definite, type KvError, requireKvError } from '../../base/errors.ts';
import type { Subscriber } from '../../features/notify/pubsub/local-subscribers.ts';
import type { Grants } from '../../service/access/grants.ts';
import { PSUBSCRIBE, SUBSCRIBE } from '../../service/access/permission.ts';
import { type Message, requireNameLength, SUBSCRIBER_BYTES_MAX, sizeOf } from '../../service/channels.ts';
import type { ServiceSession } from '../../service/session.ts';
import { writeBody } from '../../wire/body.ts';
import { writeError } from '../../wire/error-message.ts';
import type { Frame } from '../../wire/frame.ts';
import { RESULT } from '../../wire/message-type.ts';
import type { Outbox } from '../../wire/outbox.ts';
import { SUBSCRIPTION_TOPICS_MAX, writeMessage } from '../../wire/pubsub-messages.ts';
import type { RequestOf } from '../../wire/requests/client-rpc.ts';
import { SUBSCRIBE_REQUEST } from '../../wire/requests/messaging.ts';
import { COPIED_EVENT_BYTES_MAX, type ConnectionMemory } from '../connection-memory.ts';
import type { GatewayHost } from '../host.ts';
import { requestIn } from './requests.ts';

const CONNECTION_SUBSCRIPTIONS_MAX = 16_384;
const KINDS = ['channel', 'pattern'] as const;
const PERMISSIONS = { channel: SUBSCRIBE, pattern: PSUBSCRIBE };

type Kind = (typeof KINDS)[number];
/** The distinct names, with their positions in the request, from 1. */
type Topics = Readonly<Record<Kind, ReadonlyMap<string, number>>>;

interface Subscription extends Subscriber {
  readonly id: number;
  readonly topics: Topics;
  isActive: boolean;
}

export class NativeSubscriptions {
  readonly #host: GatewayHost;
  readonly #outbox: Outbox;
  readonly #store: ServiceSession;
  readonly #memory: ConnectionMemory;
  readonly #open = new Map<number, Subscription>();
  // The state at the last review.
  #grants: Grants | undefined;
  #linksOpened = 0;
  #wasCutOff = false;

  constructor(host: GatewayHost, outbox: Outbox, store: ServiceSession, memory: ConnectionMemory) {
    this.#host = host;
    this.#outbox = outbox;
    this.#store = store;
    this.#memory = memory;
    memory.account.setSubscriber(true);
  }

  onSubscribe(frame: Frame): void {
    this.review();
    try {
      this.#subscribe(frame.id, topicsOf(requestIn(frame, SUBSCRIBE_REQUEST)));
    } catch (error) {
      this.#end(frame.id, requireKvError(error));
    }
  }

  /** An unknown id is not an error, because the subscription's own ERROR may be in transit. */
  close(id: number): void {
    const subscription = this.#open.get(id);
    if (subscription === undefined) return;
    this.#open.delete(id);
    for (const kind of KINDS)
      void this.#host.notify.pubsub.unsubscribe(subscription, kind, subscription.topics[kind].keys());
  }

  closeAll(): void {
    for (const id of this.#open.keys()) this.close(id);
  }

  /** Tells the subscriptions what has changed in the user's rules and in this node's links. The client's pings drive it. */
  review(): void {
    const { pubsub } = this.#host.notify;
    const { routing } = this.#host.service;
    this.#checkAccess();
    // A client that finds no better node may come back, because pub/sub needs no quorum.
    if (routing.isCutOff && !this.#wasCutOff) {
      const error = definite('QUORUM_UNAVAILABLE', 'this node is cut off from its cluster; use another node');
      for (const id of this.#open.keys()) this.#end(id, error);
    }
    this.#wasCutOff = routing.isCutOff;
    if (this.#linksOpened === pubsub.linksOpened) return;
    this.#linksOpened = pubsub.linksOpened;
    for (const subscription of this.#open.values()) this.#confirm(subscription, pubsub.linksInformed);
  }

  #subscribe(id: number, topics: Topics): void {
    if (id === 0 || this.#open.has(id)) throw definite('BAD_REQUEST', `the request id ${id} is in use`);
    if (this.#open.size >= CONNECTION_SUBSCRIPTIONS_MAX)
      throw definite(
        'TOO_LARGE',
        `a connection may have ${CONNECTION_SUBSCRIPTIONS_MAX} subscriptions; use a pattern`,
      );
    const denial = this.#denialOf(topics);
    if (denial !== undefined) throw denial;
    const subscription: Subscription = {
      id,
      topics,
      isActive: false,
      onMessage: (message, pattern) =>
        this.#store.faults.run(() => this.#deliver(subscription, message, pattern)) ?? false,
      onLoss: () => subscription.isActive && this.#confirm(subscription, Promise.resolve()),
    };
    this.#open.set(id, subscription);
    const { pubsub } = this.#host.notify;
    const announced = KINDS.map((kind) => pubsub.subscribe(subscription, kind, [...topics[kind].keys()]));
    this.#confirm(subscription, Promise.all(announced));
  }

  #confirm(subscription: Subscription, announced: Promise<unknown>): void {
    announced
      .then(() => {
        if (this.#open.get(subscription.id) !== subscription) return;
        subscription.isActive = true;
        writeBody(this.#outbox, RESULT, subscription.id, {});
      })
      .catch(this.#store.faults.onFault);
  }

  #deliver({ id, topics, isActive }: Subscription, message: Message, matched: string | undefined): boolean {
    this.#checkAccess();
    if (message.event !== undefined && !this.#store.access.maySee(message.event.key)) return false;
    if (!isActive || !this.#open.has(id) || !this.#memory.account.admitEvent()) return false;
    if (this.#outbox.pendingBytes + sizeOf(message) > SUBSCRIBER_BYTES_MAX) {
      const reason = 'it is not reading its messages fast enough';
      this.#host.log.warn('disconnected a subscriber', { from: this.#memory.remote, reason });
      this.#memory.disconnect();
      return false;
    }
    const { channel, payload } = message;
    const pattern = matched === undefined ? 0 : topics.pattern.get(matched)!;
    const isShared = payload.length > COPIED_EVENT_BYTES_MAX;
    writeMessage(this.#outbox, id, { channel: latin1Bytes(channel), pattern, payload }, isShared);
    if (isShared) this.#memory.sendEvent(payload);
    return true;
  }

  #checkAccess(): void {
    const { grants } = this.#store.access.principal;
    if (grants === this.#grants) return;
    this.#grants = grants;
    for (const { id, topics } of this.#open.values()) {
      const denial = this.#denialOf(topics);
      if (denial !== undefined) this.#end(id, denial);
    }
  }

  #denialOf(topics: Topics): KvError | undefined {
    const { access } = this.#store;
    for (const kind of KINDS)
      for (const name of topics[kind].keys()) {
        const denial = access.commandProblem(PERMISSIONS[kind]) ?? access.topicProblem(kind, name);
        if (denial !== undefined) return denial;
      }
    return undefined;
  }

  #end(id: number, { code, message }: KvError): void {
    this.close(id);
    writeError(this.#outbox, id, code, message, true);
  }
}

function topicsOf({ channels = [], patterns = [] }: RequestOf<typeof SUBSCRIBE_REQUEST>): Topics {
  const count = channels.length + patterns.length;
  if (count === 0 || count > SUBSCRIPTION_TOPICS_MAX)
    throw definite(
      'BAD_REQUEST',
      `SUBSCRIBE takes 1 to ${SUBSCRIPTION_TOPICS_MAX} channels and patterns, as bytes`,
    );
  return { channel: positionsOf('channel', channels), pattern: positionsOf('pattern', patterns) };
}

function positionsOf(kind: Kind, names: readonly Uint8Array[]): Map<string, number> {
  for (const name of names) requireNameLength(kind, name.length);
  return new Map(names.map((name, i) => [latin1(name), i + 1]));
}
