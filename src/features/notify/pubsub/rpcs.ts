/** The peer RPCs of pub/sub. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import {
  type Address,
  EVENT_FORMS,
  type Message,
  messageOfEvent,
  NAME_BYTES_MAX,
  TOPIC_KINDS,
  type TopicKind,
} from '../../../service/channels.ts';
import { peerRpc } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';
import type { Missed } from './missed-topics.ts';
import type { Position } from './topic-log.ts';

/** The number of a node's subscribers to a channel or pattern. */
export interface Interest {
  readonly kind: TopicKind;
  readonly name: string;
  readonly count: number;
}

const topicKind = s.convert(
  s.count,
  (index) => TOPIC_KINDS[index],
  (kind) => TOPIC_KINDS.indexOf(kind),
);

const interest = s.convert(
  s.where(s.tuple(topicKind, s.bytes, s.count), ([kind, name]) => name.length <= NAME_BYTES_MAX[kind]),
  ([kind, name, count]): Interest => ({ kind, name: latin1(name), count }),
  ({ kind, name, count }) => [kind, latin1Bytes(name), count] as const,
);
/** The forms of an event continue the numbers of the kinds. */
const MESSAGE_KINDS = [...TOPIC_KINDS, ...EVENT_FORMS];

const plainMessage = s.convert(
  s.tuple(s.count, s.bytes, s.bytes),
  ([index, name, payload]): Message | undefined => {
    const kind = MESSAGE_KINDS[index];
    if (kind === undefined || kind === 'pattern' || name.length > NAME_BYTES_MAX.channel) return undefined;
    if (kind === 'channel' || kind === 'shard') return { kind, channel: latin1(name), payload };
    return messageOfEvent({ form: kind, name: latin1(name), key: payload });
  },
  ({ kind, channel, payload, event }) =>
    [
      MESSAGE_KINDS.indexOf(event?.form ?? kind),
      latin1Bytes(event?.name ?? channel),
      event?.key ?? payload,
    ] as const,
);

const messageId = s.map({ publication: s.string, index: s.count, isRepeat: s.boolean });

/** An id follows the three usual items. */
const message = s.convert(
  s.array(s.opaque, 4),
  (items): Message | undefined => {
    const plain = s.parse(plainMessage, items.slice(0, 3));
    if (plain === undefined || items.length === 3) return plain;
    const id = s.parse(messageId, items[3]);
    return id && { ...plain, id };
  },
  (each) => {
    const items = plainMessage.write(each) as unknown[];
    return each.id === undefined ? items : [...items, each.id];
  },
);

const position = s.convert(
  s.tuple(s.string, s.count),
  ([run, count]): Position => ({ run, count }),
  ({ run, count }) => [run, count] as const,
);

const address = s.convert(
  s.tuple(topicKind, s.bytes),
  ([kind, name]): Address | undefined => (kind === 'pattern' ? undefined : { kind, channel: latin1(name) }),
  ({ kind, channel }) => [kind, latin1Bytes(channel)] as const,
);

const missed = s.convert(
  s.nullable(s.array(address)),
  (addresses): Missed => addresses ?? 'all',
  (each) => (each === 'all' ? null : each),
);

export const INTEREST = peerRpc('INTEREST', 0x7b, {
  request: s.map({ topics: s.array(interest) }),
  reply: s.empty,
});

export const PUBLISH = peerRpc('PUBLISH', 0x7c, {
  request: s.map({
    messages: s.array(message),
    position: s.optional(position),
    missed: s.optional(missed),
    dueMs: s.optional(s.number),
  }),
  reply: s.map({ receivers: s.array(s.count) }),
});

export const MISSED = peerRpc('MISSED', 0xad, {
  feature: 'missed-messages',
  request: s.map({ since: s.optional(position), isReconnect: s.boolean }),
  reply: s.map({ missed }),
});
