/** Builds the requests of `publish` and `subscribe`. */
import { type BytesLike, copyBytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { CHANNEL_BYTES_MAX, PATTERN_BYTES_MAX, VALUE_BYTES_MAX } from '../../base/limits.ts';
import { SUBSCRIPTION_TOPICS_MAX } from '../../wire/pubsub-messages.ts';
import { POST_RPC } from '../../wire/requests/messaging.ts';
import type { SubscribeOptions, Topics } from '../options/messaging-options.ts';
import { checkNames } from '../options/option-names.ts';
import { type OperationOptions, signalOf } from '../options/options.ts';
import { isList, optionalListOf } from '../requests/iterables.ts';
import { bodyRequest, isBytesLike } from '../requests/operations.ts';
import { showKey } from '../transport/errors.ts';
import type { Request } from '../transport/request.ts';
import { boundedBytes } from './arguments.ts';
import type { SubscriptionSpec } from './subscription.ts';

const BUFFER_BYTES_DEFAULT = 32 * 1024 * 1024;

/** A channel, several channels, or channels and patterns. */
export type SubscribeTarget = BytesLike | Iterable<BytesLike> | (Topics & SubscribeOptions);

/** @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
export function publishRequest(
  channel: BytesLike,
  message: BytesLike,
  { options, timeoutMs }: { readonly options: OperationOptions; readonly timeoutMs: number },
): Request {
  checkNames(options, 'add');
  const body = {
    channel: channelBytes(channel),
    payload: boundedBytes(message, 'a message', VALUE_BYTES_MAX),
  };
  const request = bodyRequest(
    { rpc: POST_RPC, body, result: ({ receivers }) => receivers },
    options,
    timeoutMs,
  );
  request.bodyBytes = body.channel.length + body.payload.length;
  return request;
}

/** @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
export function subscriptionSpec(target: SubscribeTarget, given: SubscribeOptions): SubscriptionSpec {
  checkNames(given, 'subscribe');
  const options = { ...topicsOf(target), ...given };
  const { onGap, bufferBytesMax = BUFFER_BYTES_DEFAULT } = options;
  if (onGap !== undefined && typeof onGap !== 'function')
    throw definite('BAD_REQUEST', 'onGap must be a function');
  if (!Number.isSafeInteger(bufferBytesMax) || bufferBytesMax < 1)
    throw definite('BAD_REQUEST', 'bufferBytesMax must be a positive integer');
  const channels = optionalListOf(options.channels, 'channels').map((name) => copyBytes(channelBytes(name)));
  const patterns = optionalListOf(options.patterns, 'patterns').map((name) =>
    copyBytes(boundedBytes(name, 'a pattern', PATTERN_BYTES_MAX)),
  );
  const count = channels.length + patterns.length;
  if (count === 0 || count > SUBSCRIPTION_TOPICS_MAX)
    throw definite(
      'BAD_REQUEST',
      `subscribe takes 1 to ${SUBSCRIPTION_TOPICS_MAX} channels and patterns, not ${count}`,
    );
  const label = `SUBSCRIBE ${showKey(channels[0] ?? patterns[0]!)}${count > 1 ? ` and ${count - 1} more` : ''}`;
  return { label, channels, patterns, onGap, bufferBytesMax, signal: signalOf(options) };
}

function topicsOf(target: SubscribeTarget): Topics & SubscribeOptions {
  if (isBytesLike(target)) return { channels: [target] };
  if (isList(target)) return { channels: target };
  checkNames(target, 'subscribeTopics');
  return target as Topics;
}

function channelBytes(name: BytesLike): Uint8Array {
  return boundedBytes(name, 'a channel name', CHANNEL_BYTES_MAX);
}
