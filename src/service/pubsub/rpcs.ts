/** The peer RPCs of pub/sub. */
import { latin1, latin1Bytes } from '../../base/bytes.js';
import { COLLECTIONS_LEVEL } from '../../membership/config/feature-level.js';
import { peerRpc } from '../../wire/peer-rpc.js';
import * as s from '../../wire/schema.js';
import { type Message, NAME_BYTES_MAX, TOPIC_KINDS, type TopicKind } from './topics.js';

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

/** A topic's kind and name, and a value. */
function topicWith<T>(value: s.Schema<T>): s.Schema<readonly [TopicKind, Uint8Array, T]> {
  return s.where(s.tuple(topicKind, s.bytes, value), ([kind, name]) => name.length <= NAME_BYTES_MAX[kind]);
}

const interest = s.convert(
  topicWith(s.count),
  ([kind, name, count]): Interest => ({ kind, name: latin1(name), count }),
  ({ kind, name, count }) => [kind, latin1Bytes(name), count] as const,
);
const message = s.convert(
  topicWith(s.bytes),
  ([kind, name, payload]): Message | undefined =>
    kind === 'pattern' ? undefined : { kind, channel: latin1(name), payload },
  ({ kind, channel, payload }) => [kind, latin1Bytes(channel), payload] as const,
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
