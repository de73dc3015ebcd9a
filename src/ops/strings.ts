/** Operations on a value as a number or as a string of bytes. An absent key counts as 0, or as empty. Errors have Redis's texts. */
import { copyBytes, latin1, latin1Bytes } from '../base/bytes.ts';
import { definite } from '../base/errors.ts';
import { VALUE_BYTES_MAX } from '../base/limits.ts';
import { spendOnCopy, spendOnScan } from '../base/work-meter.ts';
import { stringField } from '../wire/body.ts';
import { addDecimals, formatDecimal, parseDecimal } from './decimal.ts';
import { EXPIRE } from './expiry.ts';
import { isInt64, NOT_AN_INTEGER, parseInt64, requireInt64, requireInteger, valueField } from './fields.ts';
import { ABSENT, type FoundKey, type FoundString } from './key-view.ts';
import {
  type Exists,
  type OperationType,
  type Outcome,
  onString,
  type StringOperation,
} from './operation-type.ts';
import { editString, readString } from './string-value.ts';

type Addend = { readonly by: string };
/** The sum, as it is stored. */
type Sum = { readonly value: string };
type Length = { readonly length: number };
/** Inclusive. Negative positions count from the end. */
export type Range = { readonly first: number; readonly last: number };

/** The sum of two such integers is exact without BigInt, whose conversions are slow. */
const SMALL_INTEGER = /^(?:0|-?[1-9]\d{0,14})$/;

/** Adds to a 64-bit integer. */
const INCREMENT: StringOperation<Addend, Sum> = {
  command: { name: 'incrby', category: 'string', isFast: true },
  access: 'write',
  grows: true,
  isChangeRequest: true,
  events: () => ['incrby'],
  parse: (body) => ({ by: requireInt64(stringField(body, 'by') ?? '1') }),
  apply({ by }, found) {
    const text = numberIn(found);
    if (SMALL_INTEGER.test(text) && SMALL_INTEGER.test(by))
      return storeSum(String(Number(text) + Number(by)), found);
    const current = parseInt64(text);
    if (current === undefined) throw definite('BAD_REQUEST', NOT_AN_INTEGER);
    const sum = current + BigInt(by);
    if (!isInt64(sum)) throw definite('BAD_REQUEST', 'increment or decrement would overflow');
    return storeSum(String(sum), found);
  },
};

/**
 * INCRBY and then PEXPIREAT NX, as for the fixed window of a rate limit. It has a name of its own, because an older node would ignore
 * the expiry of an `increment`.
 */
const INCREMENT_EXPIRING: StringOperation<Addend & { readonly expiry: number }, Sum> = {
  ...INCREMENT,
  events: (_args, { expiryMs }) => (expiryMs === 0 ? ['incrby', 'expire'] : ['incrby']),
  parse: (body, nowMs) => ({ ...INCREMENT.parse(body, nowMs), expiry: EXPIRE.parse(body, nowMs).expiry }),
  apply({ by, expiry }, found, nowMs) {
    const { next, result } = INCREMENT.apply({ by }, found, nowMs);
    if (found.expiryMs !== 0) return { next, result };
    return { next: expiry <= nowMs ? ABSENT : { value: next!.value, expiryMs: expiry }, result };
  },
};

/** Adds to a decimal number. */
const ADD: StringOperation<Addend, Sum> = {
  command: { name: 'incrbyfloat', category: 'string', isFast: true },
  access: 'write',
  grows: true,
  isChangeRequest: true,
  events: () => ['incrbyfloat'],
  parse: (body) => ({ by: stringField(body, 'by') ?? '' }),
  apply({ by }, found) {
    const [current, addend] = [parseDecimal(numberIn(found)), parseDecimal(by)];
    if (current === undefined || addend === undefined)
      throw definite('BAD_REQUEST', 'value is not a valid float');
    if (current === 'infinite' || addend === 'infinite')
      throw definite('BAD_REQUEST', 'increment would produce NaN or Infinity');
    return storeSum(formatDecimal(addDecimals(current, addend)), found);
  },
};

const APPEND: OperationType<{ readonly value: Uint8Array }, Length> = {
  command: { name: 'append', category: 'string', isFast: true },
  access: 'blind',
  grows: true,
  isChangeRequest: true,
  events: () => ['append'],
  parse: (body) => ({ value: valueField(body) }),
  apply: ({ value }, found) => writeAt(readString(found).length, value, found),
};

/** Overwrites bytes from an offset on, after padding a shorter value with zeros. */
const OVERWRITE: OperationType<{ readonly offset: number; readonly value: Uint8Array }, Length> = {
  command: { name: 'setrange', category: 'string' },
  access: 'blind',
  grows: true,
  isChangeRequest: true,
  events: () => ['setrange'],
  parse: (body) => ({ offset: requireInteger(body, 'offset', 0, VALUE_BYTES_MAX), value: valueField(body) }),
  apply: ({ offset, value }, found) =>
    value.length === 0 ? { result: { length: readString(found).length } } : writeAt(offset, value, found),
};

export const GET_RANGE: OperationType<Range, Exists & { readonly value: Uint8Array }> = {
  command: { name: 'getrange', category: 'string' },
  access: 'read',
  parse: (body) => ({ first: requirePosition(body.first), last: requirePosition(body.last) }),
  apply(range, found) {
    const string = readString(found);
    const part = string.read(...rangeWithin(range, string.length));
    spendOnCopy(part.length);
    return { result: { exists: found.value !== undefined, value: copyBytes(part) } };
  },
};

export const STRING_OPERATIONS = {
  increment: onString(INCREMENT),
  incrementExpiring: onString(INCREMENT_EXPIRING),
  add: onString(ADD),
  append: APPEND,
  overwrite: OVERWRITE,
  getRange: GET_RANGE,
};

/** The part of `length` items that a range covers, as [from, to). */
export function rangeWithin({ first, last }: Range, length: number): [from: number, to: number] {
  if (first < 0 && last < 0 && first > last) return [0, 0];
  const from = Math.max(0, first < 0 ? length + first : first);
  const to = Math.min(length - 1, Math.max(0, last < 0 ? length + last : last));
  return from > to || length === 0 ? [0, 0] : [from, to + 1];
}

/**
 * Redis allows 64-bit positions. Those beyond 2^53 are rounded, which is harmless: they are past the end of any value.
 */
function requirePosition(position: unknown): number {
  if (Number.isInteger(position)) return position as number;
  throw definite('BAD_REQUEST', NOT_AN_INTEGER);
}

function writeAt(offset: number, bytes: Uint8Array, found: FoundKey): Outcome<Length> {
  return editString(found, offset + bytes.length, (string) => {
    string.write(offset, bytes);
    return { length: string.length };
  });
}

function numberIn({ value }: FoundString): string {
  spendOnScan(value?.length ?? 0);
  return value === undefined ? '0' : latin1(value);
}

function storeSum(sum: string, { expiryMs }: FoundString): Outcome<Sum> {
  return { next: { value: latin1Bytes(sum), expiryMs }, result: { value: sum } };
}
