/** What a client can subscribe to, and a table that finds the subscriptions that a message matches. */

import { latin1, latin1Bytes } from '../base/bytes.ts';
import { databaseOf, userKey } from '../base/databases.ts';
import { definite } from '../base/errors.ts';
import { Glob } from '../base/glob.ts';
import { CHANNEL_BYTES_MAX, PATTERN_BYTES_MAX } from '../base/limits.ts';
import type { PublicationId } from '../ops/key-events.ts';

/** `shard` is the separate namespace of SPUBLISH, which no pattern matches. The index of a kind is its number on the wire. */
export const TOPIC_KINDS = ['channel', 'pattern', 'shard'] as const;
export type TopicKind = (typeof TOPIC_KINDS)[number];
export type ChannelKind = Exclude<TopicKind, 'pattern'>;

/** Redis's hard limit for a subscriber. The node's memory budget bounds the total. */
export const SUBSCRIBER_BYTES_MAX = 32 * 1024 * 1024;

export const NAME_BYTES_MAX: Readonly<Record<TopicKind, number>> = {
  channel: CHANNEL_BYTES_MAX,
  pattern: PATTERN_BYTES_MAX,
  shard: CHANNEL_BYTES_MAX,
};

export interface Address {
  readonly kind: ChannelKind;
  /** One character per byte, like every name of a channel or pattern in this folder. */
  readonly channel: string;
}

/** Its bytes never change, so all receivers share them. */
export interface Message extends Address {
  readonly payload: Uint8Array;
  /** Set in a keyspace notification, which reaches only the subscribers that may read its key. */
  readonly event?: MessageEvent;
  /** Set if two nodes may publish it. */
  readonly id?: MessageId;
}

export interface MessageId extends PublicationId {
  /** Its place in the publication. */
  readonly index: number;
}

export const EVENT_FORMS = ['keyspace', 'keyevent'] as const;
export type EventForm = (typeof EVENT_FORMS)[number];

export interface MessageEvent {
  readonly form: EventForm;
  readonly name: string;
  /** A stored key. */
  readonly key: Uint8Array;
}

export function messageOfEvent(event: MessageEvent): Message {
  const { form, name, key } = event;
  const [topic, payload] =
    form === 'keyspace' ? [latin1(userKey(key)), latin1Bytes(name)] : [name, userKey(key)];
  return { kind: 'channel', channel: `__${form}@${databaseOf(key)}__:${topic}`, payload, event };
}

/** Stands for a message's framing and bookkeeping, so that a limit in bytes also bounds the number of messages. */
export const MESSAGE_OVERHEAD_BYTES = 64;

/** The size with which a message counts against a buffer's limit. */
export function sizeOf({ channel, payload }: Message): number {
  return MESSAGE_OVERHEAD_BYTES + channel.length + payload.length;
}

/** @throws KvError `TOO_LARGE` */
export function requireNameLength(kind: TopicKind, length: number): void {
  if (length <= NAME_BYTES_MAX[kind]) return;
  const noun = kind === 'pattern' ? 'pattern' : 'channel name';
  throw definite('TOO_LARGE', `a ${noun} may have at most ${NAME_BYTES_MAX[kind]} bytes, got ${length}`);
}

export function byKind<T>(create: () => T): Readonly<Record<TopicKind, T>> {
  return { channel: create(), pattern: create(), shard: create() };
}

/** Judges a pattern only by its first character. */
function isEventTopic(kind: TopicKind, name: string): boolean {
  return kind === 'pattern' ? /^[_*?[\\]/.test(name) : kind === 'channel' && name.startsWith('__key');
}

export class TopicTable<V> {
  readonly #values = byKind(() => new Map<string, V>());
  readonly #globs = new Map<string, { readonly glob: Glob; readonly serial: number }>();
  #serial = 0;
  #eventTopics = 0;

  get mayMatchEvents(): boolean {
    return this.#eventTopics > 0;
  }

  of(kind: TopicKind): ReadonlyMap<string, V> {
    return this.#values[kind];
  }

  set(kind: TopicKind, name: string, value: V): void {
    if (!this.#values[kind].has(name) && isEventTopic(kind, name)) this.#eventTopics++;
    this.#values[kind].set(name, value);
    if (kind === 'pattern' && !this.#globs.has(name))
      this.#globs.set(name, { glob: new Glob(latin1Bytes(name)), serial: ++this.#serial });
  }

  delete(kind: TopicKind, name: string): void {
    if (this.#values[kind].delete(name) && isEventTopic(kind, name)) this.#eventTopics--;
    if (kind === 'pattern') this.#globs.delete(name);
  }

  /**
   * Adds up `count` over the message's channel and then each matching pattern. It yields where it may be paused, and the table may
   * change at those points and in `count`.
   */
  *sum(
    { kind, channel }: Address,
    count: (value: V, pattern: string | undefined) => number,
  ): Generator<void, number> {
    const exact = this.#values[kind].get(channel);
    let total = exact === undefined ? 0 : count(exact, undefined);
    if (kind === 'shard' || this.#globs.size === 0) return total;
    const bytes = latin1Bytes(channel);
    const lastSerial = this.#serial;
    for (const [pattern, { glob, serial }] of this.#globs) {
      // A pattern that is removed and added again during a pause must not count twice.
      if (serial > lastSerial) break;
      if (glob.matches(bytes)) total += count(this.#values.pattern.get(pattern)!, pattern);
      yield;
    }
    return total;
  }
}
