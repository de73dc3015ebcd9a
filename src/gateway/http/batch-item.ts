/**
 * Parses the body of a batch request, which has one operation per line:
 *
 *     {"op":"get","key":"user:7"}
 *     {"op":"set","key":"session:1","value":"x","ttl":"10m"}
 *     {"op":"delete","keyBase64":"/wA="}
 */

import { KvError } from '../../base/errors.js';
import type { Value } from '../../collections/collection.js';
import {
  bodyText,
  EXPIRY_FIELDS,
  expiryIn,
  invalid,
  keyIn,
  opIn,
  TYPED_VALUE_FIELDS,
  typedValueIn,
} from './json-fields.js';
import { parseObject } from './json-object.js';

export interface BatchItem {
  readonly op: 'get' | 'set' | 'delete';
  readonly key: Uint8Array;
  /** Empty unless `op` is `set`. */
  readonly value: Value;
  /** For `set`: the TTL in ms, or the expiry time in ms since 1970. Each is 0 if not given. */
  readonly ttlMs: number;
  readonly expiresAtMs: number;
}

const OPERATIONS = {
  get: { fields: [] },
  set: { fields: [...TYPED_VALUE_FIELDS, ...EXPIRY_FIELDS] },
  delete: { fields: [] },
};
const NONE = new Uint8Array(0);

/** Skips empty lines. @throws KvError `BAD_REQUEST` that names the first invalid line. */
export function parseBatch(body: Uint8Array, collectionBytesMax: number): BatchItem[] {
  const items: BatchItem[] = [];
  for (const [i, line] of bodyText(body).split('\n').entries()) {
    try {
      if (line.trim() !== '') items.push(parseItem(line, collectionBytesMax));
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      throw invalid(`line ${i + 1}: ${error.message}; no operation was executed`);
    }
  }
  return items;
}

function parseItem(line: string, collectionBytesMax: number): BatchItem {
  const fields = parseObject(line);
  if (fields === undefined) throw invalid('expected a JSON object such as {"op":"get","key":"k"}');
  const op = opIn(fields, OPERATIONS);
  return {
    op,
    key: keyIn(fields),
    value: op === 'set' ? typedValueIn(fields, collectionBytesMax) : NONE,
    ...expiryIn(fields),
  };
}
