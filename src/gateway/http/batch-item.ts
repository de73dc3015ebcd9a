/**
 * One line of a batch, such as
 *
 *     {"op":"get","key":"user:7"}
 *     {"op":"set","key":"session:1","value":"x","ttl":"10m"}
 *     {"op":"delete","keyBase64":"/wA="}
 */

import { definite } from '../../base/errors.js';
import { keyLengthProblem, VALUE_BYTES_MAX } from '../../base/limits.js';
import { fromBase64, textOf, utf8Of } from '../../base/text-bytes.js';
import { lifetimeMs, momentMs } from './expiry.js';
import { parseObject } from './json-object.js';

export interface BatchItem {
  readonly op: 'get' | 'set' | 'delete';
  readonly key: Uint8Array;
  /** Of a set. */
  readonly value: Uint8Array;
  /** Of a set: milliseconds that it lives, or at which it ends, since 1970; 0 for neither. */
  readonly ttlMs: number;
  readonly expiresAtMs: number;
}

type Fields = Readonly<Record<string, unknown>>;

const KEY_FIELDS = ['op', 'key', 'keyBase64'];
const FIELDS: Readonly<Record<string, readonly string[]>> = {
  get: KEY_FIELDS,
  set: [...KEY_FIELDS, 'value', 'valueBase64', 'ttl', 'expiresAt'],
  delete: KEY_FIELDS,
};
const NONE = new Uint8Array(0);

/** Empty lines are left out. @throws KvError `BAD_REQUEST` or `TOO_LARGE` that names the first line that is wrong. */
export function parseBatch(body: Uint8Array): BatchItem[] {
  const text = textOf(body);
  if (text === undefined)
    throw definite('BAD_REQUEST', 'the body is not UTF-8; give other bytes as keyBase64, valueBase64');
  const items: BatchItem[] = [];
  for (const [i, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue;
    const item = parseItem(line);
    if (typeof item === 'string') throw definite('BAD_REQUEST', `line ${i + 1}: ${item}; nothing was done`);
    items.push(item);
  }
  return items;
}

/** The item, or what is wrong with it. */
function parseItem(line: string): BatchItem | string {
  const fields = parseObject(line);
  if (fields === undefined) return 'it is no JSON object such as {"op":"get","key":"k"}';
  const { op } = fields;
  const known = typeof op === 'string' && Object.hasOwn(FIELDS, op) ? FIELDS[op] : undefined;
  if (known === undefined)
    return `"op" is ${JSON.stringify(op)}, but must be ${Object.keys(FIELDS).join(', ')}`;
  const unknown = Object.keys(fields).find((name) => !known.includes(name));
  if (unknown !== undefined) return `unknown field ${JSON.stringify(unknown)}: there are ${known.join(', ')}`;
  const key = bytesIn(fields, 'key');
  if (typeof key === 'string') return key;
  const problem = keyLengthProblem(key.length);
  if (problem !== undefined) return problem.message;
  const value = op === 'set' ? bytesIn(fields, 'value') : NONE;
  if (typeof value === 'string') return value;
  if (value.length > VALUE_BYTES_MAX) return `a value has at most ${VALUE_BYTES_MAX} bytes`;
  const { ttl, expiresAt } = fields;
  const ttlMs = ttl === undefined ? 0 : lifetimeMs(String(ttl));
  const expiresAtMs = expiresAt === undefined ? 0 : momentMs(String(expiresAt));
  if (ttlMs === undefined)
    return `"ttl" is ${JSON.stringify(ttl)}, but must be seconds, or a duration such as "10m"`;
  if (expiresAtMs === undefined) return '"expiresAt" must be a moment in milliseconds since 1970';
  if (ttlMs !== 0 && expiresAtMs !== 0) return '"ttl" and "expiresAt" say the same thing: give one of them';
  return { op: op as BatchItem['op'], key, value, ttlMs, expiresAtMs };
}

/** What a field has as text or as base64, or what is wrong with it. */
function bytesIn(fields: Fields, name: string): Uint8Array | string {
  const text = fields[name];
  const base64 = fields[`${name}Base64`];
  if ((text === undefined) === (base64 === undefined)) return `give either "${name}" or "${name}Base64"`;
  const bytes =
    typeof text === 'string' ? utf8Of(text) : typeof base64 === 'string' ? fromBase64(base64) : undefined;
  return bytes ?? (text === undefined ? `"${name}Base64" is no base64` : `"${name}" is no text`);
}
