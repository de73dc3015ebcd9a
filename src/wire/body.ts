/**
 * MessagePack bodies, which all messages off the hot path use. This is the only file that imports the codec.
 *
 * Decoding a body never throws: an invalid body yields `undefined`, and the caller replies with BAD_REQUEST.
 * The codec refuses the keys `__proto__`, `constructor` and `prototype`, so names from users belong in lists, never in a map's keys.
 */

import { Decoder, Encoder } from '@msgpack/msgpack';
import { copyRange } from '../base/bytes.ts';
import { isBoundedBody } from './body-shape.ts';
import type { Frame } from './frame.ts';
import type { Outbox } from './outbox.ts';

const encoder = new Encoder({ ignoreUndefined: true });
const decoder = new Decoder();

/** A MessagePack map, not yet validated. */
export type Body = Readonly<Record<string, unknown>>;

/** Encodes `value` into a new buffer that the caller owns. */
export function encodeBody(value: unknown): Uint8Array {
  return encoder.encode(value);
}

/** Undefined unless `bytes` is exactly one MessagePack map. Byte strings in the result are copies. */
export function decodeBody(bytes: Uint8Array): Body | undefined {
  if (!isBoundedBody(bytes)) return undefined;
  try {
    // Copy first: the codec returns byte strings as views, and the receive buffer is reused.
    const value = decoder.decode(new Uint8Array(bytes));
    return isMap(value) ? value : undefined;
  } catch {
    return undefined; // The caller reports the malformed body to the sender.
  }
}

/** Any one MessagePack value, whose byte strings are views of `bytes`. Unlike {@link decodeBody}, it throws if that is invalid. */
export function decodeAny(bytes: Uint8Array): unknown {
  return decoder.decode(bytes);
}

/** The map in the frame's body; see {@link decodeBody}. */
export function frameBody(frame: Frame): Body | undefined {
  return decodeBody(frame.body());
}

/** Writes a frame with a MessagePack body and, optionally, a key. */
export function writeBody(
  outbox: Outbox,
  type: number,
  id: number,
  value: unknown,
  key?: Uint8Array,
  flags = 0,
): void {
  const body = encoder.encodeSharedRef(value);
  const keyBytes = key === undefined ? 0 : key.length;
  const at = outbox.begin(type, flags, id, keyBytes, body.length);
  if (key !== undefined) copyRange(outbox.bytes, at, key, 0, keyBytes);
  outbox.bytes.set(body, at + keyBytes);
}

export function isMap(value: unknown): value is Body {
  return (
    typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array)
  );
}

// Field readers. Each returns undefined if the field is missing or has the wrong type.

export function stringField(body: Body, name: string): string | undefined {
  const value = body[name];
  return typeof value === 'string' ? value : undefined;
}

/** A safe integer within [min, max]. */
export function integerField(body: Body, name: string, min: number, max: number): number | undefined {
  const value = body[name];
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max
    ? value
    : undefined;
}

export function bytesField(body: Body, name: string): Uint8Array | undefined {
  const value = body[name];
  return value instanceof Uint8Array ? value : undefined;
}

export function arrayField(body: Body, name: string): readonly unknown[] | undefined {
  const value = body[name];
  return Array.isArray(value) ? value : undefined;
}

/** An array of non-negative safe integers. */
export function countsField(body: Body, name: string): readonly number[] | undefined {
  const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
  const values = arrayField(body, name);
  return values?.every(isCount) === true ? values : undefined;
}

export function mapField(body: Body, name: string): Body | undefined {
  const value = body[name];
  return isMap(value) ? value : undefined;
}
