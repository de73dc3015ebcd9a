/** Query and header parameters: their parsers, defaults and OpenAPI descriptions. */

import { latin1 } from '../../base/bytes.ts';
import { DATABASE_COUNT, parseDatabase } from '../../base/databases.ts';
import { durationMs } from '../../base/duration.ts';
import {
  EXPIRY_MS_MAX,
  REQUEST_TIMEOUT_MS_DEFAULT,
  REQUEST_TIMEOUT_MS_MAX,
  TIMESTAMP_MS_MIN,
} from '../../base/limits.ts';
import { fromBase64 } from '../../base/text-bytes.ts';
import { VALUE_TYPES, type ValueType } from '../../collections/collection.ts';
import { REPLICAS_MAX } from '../../membership/config/cluster-config.ts';
import { parseTimestampMs, parseTtlMs } from './expiry.ts';
import { BASE64, type Schema, VALUE_TYPE } from './schema.ts';

export interface Parameter<T> {
  readonly name: string;
  readonly in: 'query' | 'header';
  readonly description: string;
  readonly isRequired?: true;
  /** Describes the valid values in errors and OpenAPI, for example "a whole number from 1 to 7". */
  readonly allowed: string;
  /** The valid values, as far as JSON Schema can express them. Defaults to any string. */
  readonly schema?: Schema;
  /** The value if the parameter is absent. */
  readonly fallback: T;
  /** Returns undefined for an invalid value. */
  readonly parse: (bytes: Uint8Array) => T | undefined;
}

/** The pattern checks only the syntax; the node checks the upper limit. */
const DURATION: Schema = {
  type: 'string',
  pattern: '^(\\d*[1-9]\\d*(\\.\\d+)?|0+\\.\\d*[1-9]\\d*)( *(ms|s|m|h|d)( *\\d+(\\.\\d+)? *(ms|s|m|h|d))*)?$',
};

export const R: Parameter<number> = quorum('r', 'read quorum');
export const W: Parameter<number> = quorum('w', 'write quorum');

export const DB: Parameter<number> = {
  name: 'db',
  in: 'query',
  description: 'database (default 0)',
  allowed: `a whole number from 0 to ${DATABASE_COUNT - 1}`,
  schema: { type: 'integer', minimum: 0, maximum: DATABASE_COUNT - 1 },
  fallback: 0,
  parse: (bytes) => parseDatabase(latin1(bytes)),
};

export const TIMEOUT: Parameter<number> = {
  name: 'timeout',
  in: 'query',
  description: `request timeout (default ${REQUEST_TIMEOUT_MS_DEFAULT / 1000} s)`,
  allowed: `a duration up to ${REQUEST_TIMEOUT_MS_MAX / 1000}s, such as 500ms or 2s`,
  schema: DURATION,
  fallback: 0,
  parse: (bytes) => {
    const timeoutMs = durationMs(latin1(bytes), 's');
    return timeoutMs !== undefined && timeoutMs <= REQUEST_TIMEOUT_MS_MAX ? timeoutMs : undefined;
  },
};

const TTL = {
  description: 'time to live (by default, the key does not expire)',
  allowed: 'a number of seconds, or a duration such as 500ms, 10m, 2h or 1d',
  schema: DURATION,
  fallback: 0,
  parse: (bytes: Uint8Array) => parseTtlMs(latin1(bytes)),
};
export const TTL_QUERY: Parameter<number> = { ...TTL, name: 'ttl', in: 'query' };
export const TTL_HEADER: Parameter<number> = { ...TTL, name: 'Quoral-TTL', in: 'header' };

const TYPE = {
  description:
    'type of the value (default string); for any other, the body is JSON with `value` or `valueBase64`',
  allowed: `one of ${VALUE_TYPES.join(', ')}`,
  schema: VALUE_TYPE,
  fallback: undefined,
  parse: (bytes: Uint8Array) => VALUE_TYPES.find((name) => name === latin1(bytes)),
};
export const TYPE_QUERY: Parameter<ValueType | undefined> = { ...TYPE, name: 'type', in: 'query' };
export const TYPE_HEADER: Parameter<ValueType | undefined> = { ...TYPE, name: 'Quoral-Type', in: 'header' };

export const EXPIRES_AT: Parameter<number> = {
  name: 'expires_at',
  in: 'query',
  description: 'expiry time',
  allowed: 'a time in milliseconds since 1970',
  schema: { type: 'integer', minimum: TIMESTAMP_MS_MIN, maximum: EXPIRY_MS_MAX },
  fallback: 0,
  parse: (bytes) => parseTimestampMs(latin1(bytes)),
};

export const BY: Parameter<string> = {
  name: 'by',
  in: 'query',
  description: 'amount to add (default 1)',
  allowed: 'a 64-bit integer such as 5 or -1, or a decimal number such as 0.5',
  schema: { type: 'number' },
  fallback: '1',
  parse: (bytes) => {
    const text = latin1(bytes);
    if (isInteger(text)) return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? text : undefined;
    return /^-?\d{1,20}(?:\.\d{1,20})?(?:e[+-]?\d{1,3})?$/i.test(text) ? text : undefined;
  },
};

/** The operation that adds a valid value of {@link BY}. */
export function additionOf(by: string): { readonly op: 'increment' | 'add'; readonly by: string } {
  return isInteger(by) ? { op: 'increment', by: String(BigInt(by)) } : { op: 'add', by };
}

function isInteger(number: string): boolean {
  return /^-?\d{1,20}$/.test(number);
}

export const KEY_BASE64: Parameter<Uint8Array | undefined> = {
  name: 'keyBase64',
  in: 'query',
  description: 'replaces the key in the path, for keys such as ".." that HTTP clients normalize away',
  allowed: 'base64 or base64url',
  schema: { ...BASE64, minLength: 2 },
  fallback: undefined,
  parse: bytesFromBase64,
};

/** Upstash clients that cannot set the Authorization header send this. It is a secret: never quote or log it. */
export const TOKEN: Parameter<Uint8Array | undefined> = {
  name: '_token',
  in: 'query',
  description: 'access token (ignored)',
  allowed: 'any text',
  fallback: undefined,
  parse: (bytes) => bytes,
};

export const LIMIT: Parameter<number> = {
  name: 'limit',
  in: 'query',
  description: 'maximum number of entries to return',
  allowed: 'a positive whole number',
  schema: { type: 'integer', minimum: 1 },
  fallback: Number.POSITIVE_INFINITY,
  parse: (bytes) => {
    const text = latin1(bytes);
    return /^[1-9]\d{0,14}$/.test(text) ? Number(text) : undefined;
  },
};

/** A boolean parameter. Its name alone, as in `?all`, means true. */
export function flag(name: string, description: string): Parameter<boolean> {
  return {
    name,
    in: 'query',
    description,
    allowed: 'true, false, or empty (meaning true)',
    schema: { enum: [true, false, ''] },
    fallback: false,
    parse: (bytes) => {
      const text = latin1(bytes);
      return text === '' || text === 'true' ? true : text === 'false' ? false : undefined;
    },
  };
}

function quorum(name: string, description: string): Parameter<number> {
  return {
    name,
    in: 'query',
    description: `${description} (0 or omitted for the cluster default)`,
    allowed: `a whole number from 0 to ${REPLICAS_MAX}`,
    schema: { type: 'integer', minimum: 0, maximum: REPLICAS_MAX },
    fallback: 0,
    parse: (bytes) => {
      const text = latin1(bytes);
      const replicas = /^\d$/.test(text) ? Number(text) : REPLICAS_MAX + 1;
      return replicas <= REPLICAS_MAX ? replicas : undefined;
    },
  };
}

/** Decodes base64 or base64url, with or without padding; undefined if invalid. */
export function bytesFromBase64(bytes: Uint8Array): Uint8Array | undefined {
  // An unescaped `+` in a query has been decoded as a space.
  const text = latin1(bytes).replaceAll(' ', '+').replaceAll('-', '+').replaceAll('_', '/');
  return fromBase64(text.padEnd(Math.ceil(text.length / 4) * 4, '='));
}
