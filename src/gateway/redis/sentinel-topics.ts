/**
 * The channels and patterns on which Sentinel clients listen. They are no part of pub/sub: only the subscriber's own node sends to them, so
 * no user can forge an event, and an application's pattern such as `*` matches none.
 */
import type { TopicKind } from '../../service/pubsub/topics.js';

const EVENT = /^([-+]|\[-\+\])(switch-master|[so]down|slave|sentinel|(slave|replica)-reconf-done)$/;

export const SENTINEL_TOPIC_BYTES_MAX = 32;

export function isSentinelTopic(kind: TopicKind, name: string): boolean {
  // node-redis omits the sign from this one pattern, so it matches nothing, as in Redis.
  return kind !== 'shard' && (EVENT.test(name) || (kind === 'pattern' && name === 'switch-master'));
}

/** The Sentinel patterns that match an event's channel. */
export function patternsOfEvent(channel: string): readonly string[] {
  return [channel, `[-+]${channel.slice(1)}`];
}
