/** Parses the fields that the JSON operations of batches and transactions share. Each function throws KvError. */

import { definite, type KvError } from '../../base/errors.ts';
import { keyLengthProblem, VALUE_BYTES_MAX } from '../../base/limits.ts';
import { fromBase64, textOf, utf8Of } from '../../base/text-bytes.ts';
import {
  type Collection,
  type CollectionType,
  VALUE_TYPES,
  type Value,
} from '../../collections/collection.ts';
import { collectionFromJson, encodedBytesMin, requireMilliseconds } from '../../collections/json.ts';
import { requireWholeSize } from '../../ops/collections/workspace.ts';
import { parseTimestampMs, parseTtlMs } from './expiry.ts';

export type Fields = Readonly<Record<string, unknown>>;

export const KEY_FIELDS = ['key', 'keyBase64'];
export const VALUE_FIELDS = ['value', 'valueBase64'];
export const TYPED_VALUE_FIELDS = ['type', ...VALUE_FIELDS, 'fieldExpiresAt'];
export const EXPIRY_FIELDS = ['ttl', 'expiresAt'];

export function invalid(message: string): KvError {
  return definite('BAD_REQUEST', message);
}

export function bodyText(body: Uint8Array): string {
  const text = textOf(body);
  if (text !== undefined) return text;
  throw invalid('the body is not valid UTF-8; use keyBase64 and valueBase64 for binary data');
}

/** Rejects unknown fields, so that a typo is not silently ignored. */
export function requireKnown(fields: Fields, known: readonly string[]): void {
  const unknown = Object.keys(fields).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw invalid(`unknown field ${JSON.stringify(unknown)}; valid fields are ${known.join(', ')}`);
}

/** The name of the operation. @param table the fields of each operation, besides its name and key. */
export function opIn<Op extends string>(
  fields: Fields,
  table: Readonly<Record<Op, { readonly fields: readonly string[] }>>,
): Op {
  const op = fields.op as Op;
  if (typeof op !== 'string' || !Object.hasOwn(table, op))
    throw invalid(`"op" is ${shown(op)}, but must be one of ${Object.keys(table).join(', ')}`);
  requireKnown(fields, ['op', ...KEY_FIELDS, ...table[op].fields]);
  return op;
}

export function keyIn(fields: Fields): Uint8Array {
  const key = bytesIn(fields, 'key');
  const problem = keyLengthProblem(key.length);
  if (problem !== undefined) throw invalid(problem.message);
  return key;
}

export function valueIn(fields: Fields): Uint8Array {
  const value = bytesIn(fields, 'value');
  if (value.length > VALUE_BYTES_MAX)
    throw invalid(`the value exceeds the limit of ${VALUE_BYTES_MAX} bytes`);
  return value;
}

/** A string, or the collection that `type` names. */
export function typedValueIn(fields: Fields, collectionBytesMax: number): Value {
  const { type: name = 'string' } = fields;
  const type = VALUE_TYPES.find((each) => each === name);
  if (type === undefined)
    throw invalid(`"type" is ${shown(name)}, but must be one of ${VALUE_TYPES.join(', ')}`);
  if (type !== 'string') return collectionIn(fields, type, collectionBytesMax);
  if (fields.fieldExpiresAt !== undefined) throw invalid('only a hash can have "fieldExpiresAt"');
  return valueIn(fields);
}

/** Building a collection far above the limit would block the node for seconds, so it is refused first. */
export function collectionIn(
  { value, valueBase64, fieldExpiresAt }: Fields,
  type: CollectionType,
  bytesMax: number,
): Collection {
  if ((value === undefined) === (valueBase64 === undefined))
    throw invalid('specify either "value" or "valueBase64"');
  const [contents, isBase64] = [value ?? valueBase64, value === undefined];
  requireWholeSize(encodedBytesMin(type, contents, isBase64), bytesMax, true);
  requireMilliseconds(fieldExpiresAt);
  return collectionFromJson(type, contents, isBase64, fieldExpiresAt);
}

/** The TTL in ms, or the expiry time in ms since 1970. Each is 0 if not given. */
export function expiryIn({ ttl, expiresAt }: Fields): {
  readonly ttlMs: number;
  readonly expiresAtMs: number;
} {
  const ttlMs = ttl === undefined ? 0 : parseTtlMs(scalarText(ttl));
  const expiresAtMs = expiresAt === undefined ? 0 : parseTimestampMs(scalarText(expiresAt));
  if (ttlMs === undefined)
    throw invalid(`"ttl" is ${shown(ttl)}, but must be seconds, or a duration such as "10m"`);
  if (expiresAtMs === undefined) throw invalid('"expiresAt" must be a time in milliseconds since 1970');
  if (ttlMs !== 0 && expiresAtMs !== 0) throw invalid('specify "ttl" or "expiresAt", not both');
  return { ttlMs, expiresAtMs };
}

/** A string or a number as text; empty for any other value, whose conversion could throw. */
export function scalarText(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}

/** A field's value for an error message. Arrays and objects may be nested too deeply to print. */
function shown(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  return Array.isArray(value) ? 'an array' : 'an object';
}

/** Decodes a field given as text or as base64. */
function bytesIn(fields: Fields, name: string): Uint8Array {
  const text = fields[name];
  const base64 = fields[`${name}Base64`];
  if ((text === undefined) === (base64 === undefined))
    throw invalid(`specify either "${name}" or "${name}Base64"`);
  const bytes =
    typeof text === 'string' ? utf8Of(text) : typeof base64 === 'string' ? fromBase64(base64) : undefined;
  if (bytes !== undefined) return bytes;
  throw invalid(
    text === undefined ? `"${name}Base64" is not valid base64` : `"${name}" is not a valid string`,
  );
}
