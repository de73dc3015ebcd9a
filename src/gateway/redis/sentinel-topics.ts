/**
 * The channels and patterns on which Sentinel clients listen. They are no part of pub/sub: only the subscriber's own node sends to them, so
 * no user can forge an event, and an application's pattern such as `*` matches none. On the sentinel port, no subscription is part of
 * pub/sub, and patterns match as usual.
 */
import { latin1Bytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { Glob } from '../../base/glob.ts';
import type { TopicKind } from '../../service/channels.ts';

const EVENT = /^([-+]|\[-\+\])(switch-master|[so]down|slave|sentinel|(slave|replica)-reconf-done)$/;

export const SENTINEL_TOPIC_BYTES_MAX = 32;
const PORT_TOPICS_MAX = 128;
const PORT_TOPIC_BYTES_MAX = 64;

export function isSentinelTopic(kind: TopicKind, name: string): boolean {
  // node-redis omits the sign from this one pattern, so it matches nothing, as in Redis.
  return kind !== 'shard' && (EVENT.test(name) || (kind === 'pattern' && name === 'switch-master'));
}

/** The limits of pub/sub do not cover the sentinel port. @throws KvError if a connection to it may not have these channels or patterns. */
export function requirePortTopics(names: readonly string[]): void {
  if (new Set(names).size <= PORT_TOPICS_MAX && names.every(({ length }) => length <= PORT_TOPIC_BYTES_MAX))
    return;
  const limit = `${PORT_TOPICS_MAX} channels or patterns of ${PORT_TOPIC_BYTES_MAX} bytes`;
  throw definite('TOO_LARGE', `the sentinel port allows ${limit}; use the main port for pub/sub`);
}

export function matchesOnPort(pattern: string, channel: string): boolean {
  return new Glob(latin1Bytes(pattern)).matches(latin1Bytes(channel));
}

/** The Sentinel patterns that match an event's channel. */
export function patternsOfEvent(channel: string): readonly string[] {
  return [channel, `[-+]${channel.slice(1)}`];
}
