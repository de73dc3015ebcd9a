/** Keeps frames beyond the decoder's callback. The decoder reuses its frame and its buffer. */
import { Frame } from './frame.ts';

/** Short frames share a buffer of up to this size, because an overloaded node copies thousands. */
const SHARED_BYTES_MAX = 4096;

/** The length of the key and the body. */
export function payloadBytes(frame: Frame): number {
  return frame.keyLength + frame.bodyLength;
}

/** @param last the caller's latest copy, whose buffer may have room. */
export function copyFrame(frame: Frame, last?: Frame): Frame {
  const length = payloadBytes(frame);
  const usedBytes = last === undefined ? 0 : last.bodyStart + last.bodyLength;
  const copy = new Frame();
  if (last !== undefined && usedBytes + length <= last.bytes.length) {
    copy.bytes = last.bytes;
    copy.view = last.view;
    copy.keyStart = usedBytes;
  } else {
    copy.bytes = new Uint8Array(Math.max(length, Math.min(4 * usedBytes, SHARED_BYTES_MAX)));
    copy.view = new DataView(copy.bytes.buffer);
  }
  copy.bytes.set(frame.bytes.subarray(frame.keyStart, frame.keyStart + length), copy.keyStart);
  copy.type = frame.type;
  copy.flags = frame.flags;
  copy.id = frame.id;
  copy.keyLength = frame.keyLength;
  copy.bodyStart = copy.keyStart + frame.keyLength;
  copy.bodyLength = frame.bodyLength;
  return copy;
}
