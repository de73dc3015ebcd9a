/** Validation of the argument fields that several operations share. Each function throws a definite KvError. */
import { definite } from '../base/errors.ts';
import { EXPIRY_MS_MAX, VALUE_BYTES_MAX } from '../base/limits.ts';
import { type Body, bytesField, integerField } from '../wire/body.ts';

const INT64 = /^-?\d{1,19}$/;
const CANONICAL_INTEGER = /^(?:0|-?[1-9]\d{0,18})$/;
const INT64_DIGITS = 19;
/** A double holds every integer of this many digits, and converts to a BigInt faster than a text does. */
const EXACT_DIGITS = 15;

export const NOT_AN_INTEGER = 'value is not an integer or out of range';

export function valueField(body: Body): Uint8Array {
  const value = bytesField(body, 'value');
  if (value === undefined) throw definite('BAD_REQUEST', 'value must be bytes');
  requireValueSize(value.length);
  return value;
}

export function requireValueSize(bytes: number): number {
  if (bytes <= VALUE_BYTES_MAX) return bytes;
  throw definite('TOO_LARGE', `a value of ${bytes} bytes is over the limit of ${VALUE_BYTES_MAX}`);
}

export function requireInteger(
  body: Body,
  name: string,
  min = -Number.MAX_SAFE_INTEGER,
  max = Number.MAX_SAFE_INTEGER,
): number {
  const value = integerField(body, name, min, max);
  if (value === undefined) throw definite('BAD_REQUEST', `${name} is out of range`);
  return value;
}

/** 64-bit integers are encoded as decimal strings. */
export function requireInt64(text: unknown): string {
  if (typeof text === 'string' && INT64.test(text) && isInt64(BigInt(text))) return text;
  throw definite('BAD_REQUEST', NOT_AN_INTEGER);
}

/** Parses as Redis does: without a plus sign, leading zeros or spaces. Undefined if the text is invalid or out of range. */
export function parseInt64(text: string): bigint | undefined {
  if (!CANONICAL_INTEGER.test(text)) return undefined;
  if (text.length <= EXACT_DIGITS) return BigInt(Number(text));
  const value = BigInt(text);
  return isInt64(value) ? value : undefined;
}

/** {@link parseInt64} as a number. Values beyond 2^53 are rounded. */
export function parseRounded(text: string): number | undefined {
  const isInRange =
    text.length < INT64_DIGITS ? CANONICAL_INTEGER.test(text) : parseInt64(text) !== undefined;
  return isInRange ? Number(text) : undefined;
}

export function isInt64(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}

/** The expiry as Unix time in ms, from `ttl` (by this node's clock) or `expiry`. Undefined if neither is given. */
export function expiryField(body: Body, nowMs: number): number | undefined {
  const ttl = integerField(body, 'ttl', 1, EXPIRY_MS_MAX);
  const expiry = ttl === undefined ? integerField(body, 'expiry', 1, EXPIRY_MS_MAX) : nowMs + ttl;
  if (expiry !== undefined && expiry <= EXPIRY_MS_MAX) return expiry;
  if (body.ttl === undefined && body.expiry === undefined) return undefined;
  throw definite('BAD_REQUEST', `the expiry is out of range: at most ${EXPIRY_MS_MAX} ms since 1970`);
}
