/** Parameters of requests, in the query or among the headers: what they may be, and what they are when nobody says. */

import { latin1 } from '../../base/bytes.js';
import { durationMs } from '../../base/duration.js';
import { EXPIRY_MS_MAX, REQUEST_TIMEOUT_MS_DEFAULT, REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.js';
import { fromBase64 } from '../../base/text-bytes.js';
import { REPLICAS_MAX } from '../../membership/cluster-config.js';
import { lifetimeMs, MOMENT_MS_MIN, momentMs } from './expiry.js';
import { BASE64, type Schema } from './schema.js';

export interface Parameter<T> {
  readonly name: string;
  readonly in: 'query' | 'header';
  readonly description: string;
  /** Whether the request is refused without it. */
  readonly isRequired?: true;
  /** What it may be, as in "a whole number from 1 to 7". */
  readonly allowed: string;
  /** The same as JSON Schema, as far as that can say it; text unless told. */
  readonly schema?: Schema;
  /** When it is not given. */
  readonly fallback: T;
  /** Undefined: not allowed. */
  readonly parse: (bytes: Uint8Array) => T | undefined;
}

/** How long it may be, the node says. */
const DURATION: Schema = {
  type: 'string',
  pattern: '^(\\d*[1-9]\\d*(\\.\\d+)?|0+\\.\\d*[1-9]\\d*)(ms|s|m|h|d)?$',
};

export const R: Parameter<number> = quorum('r', 'replicas that must agree on a read');
export const W: Parameter<number> = quorum('w', 'replicas that must accept a write');

export const TIMEOUT: Parameter<number> = {
  name: 'timeout',
  in: 'query',
  description: `how long the request may take; ${REQUEST_TIMEOUT_MS_DEFAULT / 1000} s unless told`,
  allowed: `a duration up to ${REQUEST_TIMEOUT_MS_MAX / 1000}s, as 500ms or 2s`,
  schema: DURATION,
  fallback: 0,
  parse: (bytes) => {
    const budgetMs = durationMs(asciiOf(bytes), 's');
    return budgetMs !== undefined && budgetMs <= REQUEST_TIMEOUT_MS_MAX ? budgetMs : undefined;
  },
};

const TTL = {
  description: 'how long the key lives; for ever unless told',
  allowed: 'a number of seconds, or a duration such as 500ms, 10m, 2h or 1d',
  schema: DURATION,
  fallback: 0,
  parse: (bytes: Uint8Array) => lifetimeMs(asciiOf(bytes)),
};
export const TTL_QUERY: Parameter<number> = { ...TTL, name: 'ttl', in: 'query' };
export const TTL_HEADER: Parameter<number> = { ...TTL, name: 'Quoral-TTL', in: 'header' };

export const EXPIRES_AT: Parameter<number> = {
  name: 'expires_at',
  in: 'query',
  description: 'when the key expires',
  allowed: 'a moment in milliseconds since 1970',
  schema: { type: 'integer', minimum: MOMENT_MS_MIN, maximum: EXPIRY_MS_MAX },
  fallback: 0,
  parse: (bytes) => momentMs(asciiOf(bytes)),
};

export const BY: Parameter<string> = {
  name: 'by',
  in: 'query',
  description: 'what is added; 1 unless told',
  allowed: 'a number of 64 bits such as 5 or -1, or a decimal one such as 0.5',
  schema: { type: 'number' },
  fallback: '1',
  parse: (bytes) => {
    const text = asciiOf(bytes);
    if (isWhole(text)) return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? text : undefined;
    return /^-?\d{1,20}(?:\.\d{1,20})?(?:e[+-]?\d{1,3})?$/i.test(text) ? text : undefined;
  },
};

export function isWhole(number: string): boolean {
  return /^-?\d{1,20}$/.test(number);
}

export const KEY_BASE64: Parameter<Uint8Array | undefined> = {
  name: 'keyBase64',
  in: 'query',
  description:
    'the key, with nothing in its place in the path: for those that clients tidy away there, such as ".."',
  allowed: 'base64, also of the kind for URLs',
  schema: { ...BASE64, minLength: 2 },
  fallback: undefined,
  parse: bytesFromBase64,
};

export const LIMIT: Parameter<number> = {
  name: 'limit',
  in: 'query',
  description: 'most entries to answer with',
  allowed: 'a whole number from 1',
  schema: { type: 'integer', minimum: 1 },
  fallback: Number.POSITIVE_INFINITY,
  parse: (bytes) => {
    const text = asciiOf(bytes);
    return /^[1-9]\d{0,14}$/.test(text) ? Number(text) : undefined;
  },
};

/** What is on when its name is there. */
export function flag(name: string, description: string): Parameter<boolean> {
  return {
    name,
    in: 'query',
    description,
    allowed: 'true, false, or there without a value',
    schema: { enum: [true, false, ''] },
    fallback: false,
    parse: (bytes) => {
      const text = asciiOf(bytes);
      return text === '' || text === 'true' ? true : text === 'false' ? false : undefined;
    },
  };
}

function quorum(name: string, description: string): Parameter<number> {
  return {
    name,
    in: 'query',
    description: `${description}; 0 or nothing: as the cluster is set`,
    allowed: `a whole number from 0 to ${REPLICAS_MAX}`,
    schema: { type: 'integer', minimum: 0, maximum: REPLICAS_MAX },
    fallback: 0,
    parse: (bytes) => {
      const text = asciiOf(bytes);
      const replicas = /^\d$/.test(text) ? Number(text) : REPLICAS_MAX + 1;
      return replicas <= REPLICAS_MAX ? replicas : undefined;
    },
  };
}

/** For what must be ASCII to be allowed: any other byte stays a character that nothing here takes. */
export function asciiOf(bytes: Uint8Array): string {
  return latin1(bytes);
}

/** Bytes in either kind of base64, with padding or without; undefined: it is none. */
export function bytesFromBase64(bytes: Uint8Array): Uint8Array | undefined {
  // In a query, a plus that was not escaped has come as a space.
  const text = asciiOf(bytes).replaceAll(' ', '+').replaceAll('-', '+').replaceAll('_', '/');
  return fromBase64(text.padEnd(Math.ceil(text.length / 4) * 4, '='));
}
