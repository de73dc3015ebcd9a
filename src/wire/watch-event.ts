/** The body of an EVENT, which a node sends for a client's WATCH. See FORMAT.md for the fields. */

import { EXPIRY_MS_MAX } from '../base/limits.js';
import {
  decodeValue,
  encodeValue,
  typeOf,
  VALUE_TYPES,
  type Value,
  type ValueType,
} from '../collections/collection.js';
import { lacksContents } from '../collections/omitted.js';
import { VERSION_TIME_MAX, type Version } from '../version/version.js';
import { type Body, bytesField, integerField } from './body.js';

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
): Body {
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

/** Undefined if the body is malformed. */
export function parseState(body: Body): WatchedState | undefined {
  const key = bytesField(body, 'key');
  const time = integerField(body, 'time', 0, VERSION_TIME_MAX);
  const node = integerField(body, 'node', 0, 0xffffffff);
  const type = VALUE_TYPES.find((name) => name === body.type);
  if (key === undefined || time === undefined || node === undefined || type !== body.type) return undefined;
  const bytes = bytesField(body, 'value');
  const expiryMs = integerField(body, 'expiry', 0, EXPIRY_MS_MAX) ?? 0;
  const value = type && bytes && decodeValue(bytes, type !== 'string');
  return {
    key,
    type,
    value,
    expiryMs,
    version: { time, node },
    ...(body.isTooLarge === true && { isTooLarge: true }),
  };
}
