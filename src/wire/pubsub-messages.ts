/** The client protocol's messages for pub/sub. CLIENTS.md describes their fields. */
import { copyBytes } from '../base/bytes.ts';
import type { Frame } from './frame.ts';
import { MESSAGE } from './message-type.ts';
import type { Outbox } from './outbox.ts';

/** The channels and patterns of one subscription. */
export const SUBSCRIPTION_TOPICS_MAX = 1024;
const PATTERN_FIELD_BYTES = 2;

export interface MessageFields {
  readonly channel: Uint8Array;
  /** The position of the matching pattern in the SUBSCRIBE, from 1; 0 if the channel itself is subscribed. */
  readonly pattern: number;
  readonly payload: Uint8Array;
}

/** @param isShared the caller sends the payload next, without copying it. */
export function writeMessage(
  outbox: Outbox,
  id: number,
  { channel, pattern, payload }: MessageFields,
  isShared = false,
): void {
  const bodyBytes = PATTERN_FIELD_BYTES + payload.length;
  const at = outbox.begin(MESSAGE, 0, id, channel.length, bodyBytes, isShared ? payload.length : 0);
  outbox.bytes.set(channel, at);
  outbox.view.setUint16(at + channel.length, pattern);
  if (!isShared) outbox.bytes.set(payload, at + channel.length + PATTERN_FIELD_BYTES);
}

/** Copies the bytes. Undefined if the frame is malformed, or no MESSAGE. */
export function readMessage(frame: Frame): MessageFields | undefined {
  if (frame.type !== MESSAGE || frame.bodyLength < PATTERN_FIELD_BYTES) return undefined;
  return {
    channel: copyBytes(frame.key()),
    pattern: frame.view.getUint16(frame.bodyStart),
    payload: copyBytes(frame.body().subarray(PATTERN_FIELD_BYTES)),
  };
}
