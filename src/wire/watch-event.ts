/** The body of an EVENT, which a node sends for a client's WATCH. See FORMAT.md for the fields. */

import { EXPIRY_MS_MAX } from '../base/limits.ts';
import {
  decodeValue,
  encodeValue,
  typeOf,
  VALUE_TYPES,
  type Value,
  type ValueType,
} from '../collections/collection.ts';
import { lacksContents } from '../collections/omitted.ts';
import { VERSION_TIME_MAX, type Version } from '../version/version.ts';
import type { Body } from './body.ts';
import * as s from './schema.ts';

/** The most watches that one connection may have open. */
export const CONNECTION_WATCHES_MAX = 16_384;

/** One state of a key. */
export interface WatchedState {
  readonly key: Uint8Array;
  /** Undefined if the key is absent. */
  readonly type: ValueType | undefined;
  /** Undefined if the key is absent, or the watch omits values. */
  readonly value: Value | undefined;
  /** The value is omitted, because it does not fit in a frame. */
  readonly isTooLarge?: true;
  /** 0 for none. */
  readonly expiryMs: number;
  /** An absent key may have time 0. */
  readonly version: Version;
}

export function stateBody(
  { key, value, expiryMs, version }: Omit<WatchedState, 'type'>,
  hasValues: boolean,
): s.Infer<typeof STATE> & { readonly kind: 'state' } {
  const isTooLarge = hasValues && lacksContents(value);
  return {
    kind: 'state',
    key,
    time: version.time,
    node: version.node,
    type: value && typeOf(value),
    expiry: value === undefined || expiryMs === 0 ? undefined : expiryMs,
    value: hasValues && !isTooLarge ? value && encodeValue(value) : undefined,
    ...(isTooLarge && { isTooLarge }),
  };
}

const STATE = s.map({
  key: s.bytes,
  time: s.integer(0, VERSION_TIME_MAX),
  node: s.integer(0, 0xffffffff),
  type: s.optional(s.oneOf(...VALUE_TYPES)),
  expiry: s.lenient(s.integer(0, EXPIRY_MS_MAX)),
  value: s.lenient(s.bytes),
  isTooLarge: s.flag,
});

/** Undefined if the body is malformed. */
export function parseState(body: Body): WatchedState | undefined {
  const state = s.parse(STATE, body);
  if (state === undefined) return undefined;
  const { key, time, node, type, expiry: expiryMs = 0, value: bytes, isTooLarge } = state;
  const value = type && bytes && decodeValue(bytes, type !== 'string');
  return { key, type, value, expiryMs, version: { time, node }, ...(isTooLarge && { isTooLarge }) };
}
