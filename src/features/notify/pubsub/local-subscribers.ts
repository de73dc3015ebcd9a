/** This node's subscribers, by channel and pattern. It passes them their messages, and tells them when they have missed some. */

import type { PubSubCounters } from '../../../base/counters.ts';
import { definite } from '../../../base/errors.ts';
import { RecencyMap } from '../../../base/recency-map.ts';
import { COPIED_BYTES_PER_STEP, spend } from '../../../base/work-meter.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { MessageId } from '../../../service/channels.ts';
import {
  byKind,
  type Message,
  requireNameLength,
  sizeOf,
  TOPIC_KINDS,
  type TopicKind,
} from '../../../service/channels.ts';
import { type Arrival, EventOrder } from './event-order.ts';
import type { Missed } from './missed-topics.ts';
import { TopicTable } from './topic-table.ts';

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

export interface Subscriber {
  /**
   * May unsubscribe, but must not publish.
   * @param pattern the matching pattern, for a pattern's subscriber.
   * @returns whether it has accepted the message.
   */
  onMessage(message: Message, pattern: string | undefined): boolean;
  /** It may have missed a message, and must tell its client. It may unsubscribe. */
  onLoss(): void;
}

/** The subscribers of one channel or pattern. */
export type Topic = Set<Subscriber>;

export class LocalSubscribers {
  readonly table = new TopicTable<Topic>();
  readonly #subscriptions = { ...byKind(() => 0) };
  readonly #duplicates = new DuplicateFilter();
  readonly #order: EventOrder;
  readonly #counters: PubSubCounters;

  constructor(counters: PubSubCounters, clock: Clock) {
    this.#order = new EventOrder(clock);
    this.#counters = counters;
  }

  /** The distinct names, and the subscriptions to them. */
  counts(kind: TopicKind): { readonly topics: number; readonly subscriptions: number } {
    return { topics: this.table.of(kind).size, subscriptions: this.#subscriptions[kind] };
  }

  topics(): Set<Topic> {
    return new Set(TOPIC_KINDS.flatMap((kind) => [...this.table.of(kind).values()]));
  }

  /** @param name new to this subscriber. @returns the topic, if this is its first subscriber. */
  add(subscriber: Subscriber, kind: TopicKind, name: string): Topic | undefined {
    const topic = this.table.of(kind).get(name) ?? new Set();
    this.table.set(kind, name, topic.add(subscriber));
    this.#subscriptions[kind]++;
    return topic.size === 1 ? topic : undefined;
  }

  /** @returns false if it had no such subscription. */
  remove(subscriber: Subscriber, kind: TopicKind, name: string): boolean {
    const topic = this.table.of(kind).get(name);
    if (topic?.delete(subscriber) !== true) return false;
    if (topic.size === 0) this.table.delete(kind, name);
    this.#subscriptions[kind]--;
    return true;
  }

  /** @param arrival for a peer's message. @returns the number of receivers. */
  *deliver(message: Message, arrival?: Arrival): Generator<void, number> {
    spend(MESSAGE_STEPS);
    if (message.id !== undefined && !this.#duplicates.passes(message.id)) return 0;
    const { event } = message;
    if (event !== undefined && this.table.mayMatchEvents && this.#order.isOvertaken(event.key, arrival))
      yield* this.reportLoss([message]);
    const steps = DELIVERY_STEPS + Math.min(sizeOf(message), COPIED_BYTES_MAX) / COPIED_BYTES_PER_STEP;
    const receivers = yield* this.table.sum(message, (subscribers, pattern) => {
      spend(subscribers.size * steps);
      let count = 0;
      for (const subscriber of subscribers) if (subscriber.onMessage(message, pattern)) count++;
      return count;
    });
    this.#counters.delivered += receivers;
    return receivers;
  }

  /** Tells each subscriber of these channels once. @param among if set, only the subscribers of these topics. @returns their number. */
  *reportLoss(missed: Missed, among?: ReadonlySet<Topic>): Generator<void, number> {
    const topics = missed === 'all' ? this.topics() : new Set<Topic>();
    for (const address of missed === 'all' ? [] : missed) {
      spend(MESSAGE_STEPS);
      yield* this.table.sum(address, (topic) => topics.add(topic).size);
      yield;
    }
    const told = new Set<Subscriber>();
    for (const topic of among === undefined ? topics : topics.intersection(among))
      for (const subscriber of [...topic]) {
        if (told.has(subscriber) || !topic.has(subscriber)) continue;
        told.add(subscriber);
        spend(DELIVERY_STEPS);
        subscriber.onLoss();
        yield;
      }
    this.#counters.gaps += told.size;
    return told.size;
  }

  /** @throws KvError `TOO_LARGE` unless there is room for subscriptions to these names. */
  requireRoom(kind: TopicKind, names: readonly string[]): void {
    for (const name of names) requireNameLength(kind, name.length);
    const known = this.table.of(kind);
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

const PUBLICATIONS_MAX = 32_768;

/**
 * Lets each message of a forwarded transaction pass once. The arbiter publishes them, and the sender repeats them if the arbiter does not
 * report back. Both copies are in order, so a count for each publication is enough.
 */
class DuplicateFilter {
  /** A repeat follows its original within seconds. */
  readonly #originals = new RecencyMap<string, number>();
  /** The original of a frozen arbiter may follow much later. Repeats are rare, so this table remembers them for long. */
  readonly #repeats = new RecencyMap<string, number>();

  passes({ publication, index, isRepeat }: MessageId): boolean {
    const passed = Math.max(this.#originals.get(publication) ?? 0, this.#repeats.get(publication) ?? 0);
    if (index < passed) return false;
    const table = isRepeat ? this.#repeats : this.#originals;
    table.set(publication, index + 1);
    if (table.size > PUBLICATIONS_MAX) table.delete(table.oldest!.key);
    return true;
  }
}
