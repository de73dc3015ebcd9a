/** The peer RPCs of pub/sub. */
import { latin1, latin1Bytes } from '../../base/bytes.js';
import { COLLECTIONS_LEVEL } from '../../membership/config/feature-level.js';
import { peerRpc } from '../../wire/peer-rpc.js';
import * as s from '../../wire/schema.js';
import {
  EVENT_FORMS,
  type Message,
  messageOfEvent,
  NAME_BYTES_MAX,
  TOPIC_KINDS,
  type TopicKind,
} from './topics.js';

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

const message = s.convert(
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

export const INTEREST = peerRpc('INTEREST', 0x7b, {
  level: COLLECTIONS_LEVEL,
  request: s.map({ topics: s.array(interest) }),
  reply: s.empty,
});

export const PUBLISH = peerRpc('PUBLISH', 0x7c, {
  level: COLLECTIONS_LEVEL,
  request: s.map({ messages: s.array(message) }),
  reply: s.map({ receivers: s.array(s.count) }),
});
