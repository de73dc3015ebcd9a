/**
 * Parses the body of a batch request, which has one operation per line:
 *
 *     {"op":"get","key":"user:7"}
 *     {"op":"set","key":"session:1","value":"x","ttl":"10m"}
 *     {"op":"delete","keyBase64":"/wA="}
 */

import { KvError } from '../../base/errors.ts';
import { spend, spendOnScan } from '../../base/work-meter.ts';
import type { Value } from '../../collections/collection.ts';
import {
  EXPIRY_FIELDS,
  expiryIn,
  invalid,
  keyIn,
  opIn,
  TYPED_VALUE_FIELDS,
  typedValueIn,
} from './json-fields.ts';
import { parseObject } from './json-object.ts';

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
const LINE_STEPS = 300;
const NONE = new Uint8Array(0);

/** Parses one line at a time, and skips empty ones. @throws KvError `BAD_REQUEST` that names an invalid line. */
export function* parseBatch(text: string, collectionBytesMax: number): Generator<BatchItem> {
  for (let [start, number] = [0, 1]; start < text.length; number++) {
    const end = text.indexOf('\n', start);
    const line = text.slice(start, end < 0 ? undefined : end);
    start += line.length + 1;
    if (line.trim() === '') continue;
    spend(LINE_STEPS);
    spendOnScan(line.length);
    try {
      yield parseItem(line, collectionBytesMax);
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      throw invalid(`line ${number}: ${error.message}; no operation was executed`);
    }
  }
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
