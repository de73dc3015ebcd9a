/** The atomic operations that clients can ask for. What is said of a value that does not fit is what Redis says. */
import { copyBytes, latin1, latin1Bytes } from '../../base/bytes.js';
import { definite } from '../../base/errors.js';
import { VALUE_BYTES_MAX } from '../../base/limits.js';
import type { FoundKey, KeyState } from '../../replication/atomic/operation.js';
import type { Version } from '../../version/version.js';
import type { Change } from './change.js';
import { addDecimals, formatDecimal, parseDecimal } from './decimal.js';

/** When a key is changed: always, or only if it is absent, present, or what it was at a version. */
export type Condition = 'always' | 'absent' | 'present' | Version;

/** When an expiry is changed, in the words of Redis: if there is none, if there is one, if the new one is later, or earlier. */
export type ExpiryCondition = 'NX' | 'XX' | 'GT' | 'LT';

export interface HeldValue {
  readonly value: Uint8Array;
  /** Milliseconds since 1970, 0 for none. */
  readonly expiryMs: number;
}

const INTEGER = /^(?:0|-?[1-9]\d{0,18})$/;
const INT64_MAX = 2n ** 63n - 1n;
const INT64_MIN = -(2n ** 63n);
const ABSENT: KeyState = { value: undefined, expiryMs: 0 };

/**
 * Stores a value. Answers whether the condition held.
 * @param expiryMs milliseconds since 1970, 0 for none; undefined keeps the one that the key has.
 */
export function replace(
  value: Uint8Array,
  expiryMs: number | undefined,
  condition: Condition,
): Change<boolean> {
  return (found, nowMs) => {
    if (!holds(condition, found)) return { answer: false };
    return { next: lasting(value, expiryMs ?? found.expiryMs, nowMs), answer: true };
  };
}

/** Deletes a key. Answers whether it was there, and the condition held. */
export function remove(condition: Condition): Change<boolean> {
  return (found) => {
    const isDone = found.value !== undefined && holds(condition, found);
    return { next: isDone ? ABSENT : undefined, answer: isDone };
  };
}

/** The same change, which answers with what was there before, too. */
export function withBefore<T>(change: Change<T>): Change<{ before: HeldValue | undefined; answer: T }> {
  return (found, nowMs) => {
    const before = copyOf(found);
    const { next, answer } = change(found, nowMs);
    return { next, answer: { before, answer } };
  };
}

/** Adds to an integer of 64 bits; an absent one is 0. */
export function increment(by: bigint): Change<bigint> {
  return (found) => {
    const before = found.value === undefined ? '0' : latin1(found.value);
    const value = INTEGER.test(before) ? BigInt(before) : undefined;
    if (value === undefined || !isInt64(value))
      throw definite('BAD_REQUEST', 'value is not an integer or out of range');
    const sum = value + by;
    if (!isInt64(sum)) throw definite('BAD_REQUEST', 'increment or decrement would overflow');
    return { next: { value: latin1Bytes(String(sum)), expiryMs: found.expiryMs }, answer: sum };
  };
}

/** Adds to a decimal number; an absent one is 0. Answers with the sum as it is stored. */
export function incrementDecimal(by: string): Change<string> {
  return (found) => {
    const before = found.value === undefined ? '0' : latin1(found.value);
    const [value, step] = [parseDecimal(before), parseDecimal(by)];
    if (value === undefined || step === undefined)
      throw definite('BAD_REQUEST', 'value is not a valid float');
    if (value === 'infinite' || step === 'infinite')
      throw definite('BAD_REQUEST', 'increment would produce NaN or Infinity');
    const sum = formatDecimal(addDecimals(value, step));
    return { next: { value: latin1Bytes(sum), expiryMs: found.expiryMs }, answer: sum };
  };
}

/** Adds bytes at the end. Answers with the length. */
export function append(bytes: Uint8Array): Change<number> {
  return (found) => {
    const before = found.value ?? new Uint8Array(0);
    const value = new Uint8Array(sizeWithinLimit(before.length + bytes.length));
    value.set(before);
    value.set(bytes, before.length);
    return { next: { value, expiryMs: found.expiryMs }, answer: value.length };
  };
}

/** Overwrites bytes from an offset on, with zeros up to there if the value is shorter. Answers with the length. */
export function overwrite(offset: number, bytes: Uint8Array): Change<number> {
  return (found) => {
    const before = found.value ?? new Uint8Array(0);
    if (bytes.length === 0) return { answer: before.length };
    const value = new Uint8Array(Math.max(before.length, sizeWithinLimit(offset + bytes.length)));
    value.set(before);
    value.set(bytes, offset);
    return { next: { value, expiryMs: found.expiryMs }, answer: value.length };
  };
}

/** Sets one bit, counted from the highest one of the first byte. Answers with what it was. */
export function setBit(offset: number, bit: 0 | 1): Change<number> {
  return (found) => {
    const at = Math.floor(offset / 8);
    const before = found.value ?? new Uint8Array(0);
    const value = new Uint8Array(Math.max(before.length, sizeWithinLimit(at + 1)));
    value.set(before);
    const mask = 0x80 >>> (offset % 8);
    const was = (value[at]! & mask) === 0 ? 0 : 1;
    value[at] = bit === 1 ? value[at]! | mask : value[at]! & ~mask;
    return { next: { value, expiryMs: found.expiryMs }, answer: was };
  };
}

/** Gives a key another expiry, if all conditions hold. What is over already deletes it. Answers whether it was done. */
export function expire(expiryMs: number, ...conditions: readonly ExpiryCondition[]): Change<boolean> {
  return ({ value, expiryMs: before }, nowMs) => {
    if (value === undefined || !conditions.every((condition) => mayExpire(before, expiryMs, condition)))
      return { answer: false };
    return { next: expiryMs <= nowMs ? ABSENT : { value, expiryMs }, answer: true };
  };
}

/** A value, unless it is over already. */
function lasting(value: Uint8Array, expiryMs: number, nowMs: number): KeyState {
  return expiryMs > 0 && expiryMs <= nowMs ? ABSENT : { value, expiryMs };
}

function mayExpire(before: number, after: number, condition: ExpiryCondition): boolean {
  // No expiry is later than any.
  const known = before === 0 ? Number.POSITIVE_INFINITY : before;
  if (condition === 'NX') return before === 0;
  if (condition === 'XX') return before !== 0;
  if (condition === 'GT') return after > known;
  return after < known;
}

/** Takes the expiry away. Answers whether there was one. */
export function persist(): Change<boolean> {
  return ({ value, expiryMs }) => {
    if (value === undefined || expiryMs === 0) return { answer: false };
    return { next: { value, expiryMs: 0 }, answer: true };
  };
}

function holds(condition: Condition, { value, version }: FoundKey): boolean {
  if (condition === 'always') return true;
  if (condition === 'absent') return value === undefined;
  if (condition === 'present') return value !== undefined;
  return value !== undefined && version.time === condition.time && version.node === condition.node;
}

function copyOf({ value, expiryMs }: FoundKey): HeldValue | undefined {
  return value === undefined ? undefined : { value: copyBytes(value), expiryMs };
}

function sizeWithinLimit(bytes: number): number {
  if (bytes <= VALUE_BYTES_MAX) return bytes;
  throw definite('TOO_LARGE', `a value of ${bytes} bytes is over the limit of ${VALUE_BYTES_MAX}`);
}

function isInt64(value: bigint): boolean {
  return value >= INT64_MIN && value <= INT64_MAX;
}
