/** Channels and their messages, as far as access rules and programs know them. `features/notify/pubsub/` delivers the messages. */

import { latin1, latin1Bytes } from '../base/bytes.ts';
import { databaseOf, userKey } from '../base/databases.ts';
import { definite } from '../base/errors.ts';
import { CHANNEL_BYTES_MAX, PATTERN_BYTES_MAX, VALUE_BYTES_MAX } from '../base/limits.ts';
import type { Membership } from '../membership/availability.ts';
import { requireMembership } from '../membership/availability.ts';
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

/** @throws KvError */
export function requirePublishable(
  placement: Membership,
  kind: ChannelKind,
  channelBytes: number,
  payloadBytes: number,
): void {
  requireMembership(placement);
  requireNameLength(kind, channelBytes);
  if (payloadBytes > VALUE_BYTES_MAX)
    throw definite('TOO_LARGE', `a message may have at most ${VALUE_BYTES_MAX} bytes, got ${payloadBytes}`);
}

/** What a program that publishes needs of its node. */
export interface MessageSink {
  /** @throws KvError `BUSY` if too many messages wait for delivery. */
  requireRoom(): void;
  expectedReceivers(message: Message): number;
  publishAll(messages: readonly Message[], id?: PublicationId): Promise<unknown>;
}
