/** Operations on a key as a whole: read it, replace it, delete it. */

import { copyBytes } from '../base/bytes.ts';
import { definite, wrongType } from '../base/errors.ts';
import { spendOnCopy } from '../base/work-meter.ts';
import {
  type CollectionType,
  encodeValue,
  isCollection,
  isPaged,
  isTypedCollection,
  type Value,
  withoutContents,
} from '../collections/collection.ts';
import { unpaged } from '../collections/paged-string.ts';
import { sliceOf } from '../collections/slice.ts';
import type { Version } from '../version/version.ts';
import { type Body, integerField } from '../wire/body.ts';
import { expiryField, valueField } from './fields.ts';
import { type KeyEvent, withExpiry } from './key-events.ts';
import { ABSENT, type FoundKey } from './key-view.ts';
import type { Done, Exists, NoArgs, OperationType, Outcome } from './operation-type.ts';

export type VersionPair = readonly [time: number, node: number];
/** A write happens only if the key is absent, present, or present at this version. */
export type Condition = 'absent' | 'present' | VersionPair;

/** A value, and its expiry as Unix time in ms (0 for none). */
export type Entry = {
  /** With `isCollection`, the collection's encoding. */
  readonly value: Uint8Array;
  readonly expiry: number;
  /** Only if the operation had `anyType`. Without it, reading a collection fails. */
  readonly isCollection?: true;
};

export type AnyType = {
  readonly anyType?: boolean | undefined;
  /** Without it, the entry of a timed hash is an ordinary hash. */
  readonly fieldTtls?: boolean;
  /** Without it, the entry of an ordered hash is a sorted one. */
  readonly fieldOrder?: boolean;
  /** Of a collection with more bytes, the entry has only the type. */
  readonly contentsMax?: number;
};

export type SetArgs = {
  readonly value: Uint8Array;
  /** Unix time in ms. A time in the past deletes the key. */
  readonly expiry?: number | undefined;
  readonly keepExpiry?: boolean;
  readonly if?: Condition | undefined;
};

/** With `limit`, the entry of a collection has only a slice of its elements. */
export type SliceArgs = { readonly offset?: number | undefined; readonly limit?: number | undefined };

/** `size` comes with a slice, and counts the elements of the whole collection. */
const GET: OperationType<
  AnyType & SliceArgs,
  Exists & { readonly entry: Entry | null; readonly size?: number }
> = {
  command: { name: 'get', category: 'string', isFast: true },
  access: 'read',
  isChangeRequest: true,
  parse(body) {
    const limit = integerField(body, 'limit', 1, Number.MAX_SAFE_INTEGER);
    return limit === undefined
      ? {}
      : { limit, offset: integerField(body, 'offset', 0, Number.MAX_SAFE_INTEGER) };
  },
  apply(args, found) {
    const { value, expiryMs } = found;
    if (args.limit === undefined || !isTypedCollection(value))
      return { result: { exists: value !== undefined, entry: entryOf(found, args) } };
    const slice = { value: sliceOf(value, args.offset ?? 0, args.limit), expiryMs, version: found.version };
    return { result: { exists: true, entry: entryOf(slice, args), size: value.size } };
  },
};

/** Returns a key's existence, length in bytes and expiry, and the type of a collection, without its value. */
const DESCRIBE: OperationType<
  NoArgs,
  Exists & { readonly type?: CollectionType; readonly length: number; readonly expiry: number }
> = {
  command: GET.command,
  access: 'read',
  parse: () => ({}),
  apply: (_args, { value, expiryMs }) => ({
    result: {
      exists: value !== undefined,
      length: value?.length ?? 0,
      expiry: expiryMs,
      ...(isTypedCollection(value) && { type: value.type }),
    },
  }),
};

export const SET: OperationType<SetArgs, Done> = {
  command: { name: 'set', category: 'string' },
  access: 'blind',
  grows: true,
  isChangeRequest: true,
  events: setEvents,
  parse(body, nowMs) {
    const [value, keepExpiry] = [valueField(body), body.keepExpiry === true];
    return {
      value,
      expiry: keepExpiry ? undefined : expiryField(body, nowMs),
      keepExpiry,
      if: conditionField(body),
    };
  },
  apply: (args, found, nowMs) => setValue(args.value, args, found, nowMs),
};

export function setEvents({ expiry }: SetArgs): readonly KeyEvent[] {
  return withExpiry('set', Boolean(expiry));
}

export function setValue(value: Value, args: SetArgs, found: FoundKey, nowMs: number): Outcome<Done> {
  if (!holds(args.if, found)) return { result: { done: false } };
  const expiryMs = args.keepExpiry === true ? found.expiryMs : (args.expiry ?? 0);
  return { next: expiryMs > 0 && expiryMs <= nowMs ? ABSENT : { value, expiryMs }, result: { done: true } };
}

/** Deleting an absent key writes no tombstone. */
const DELETE: OperationType<{ readonly if?: Condition | undefined }, Done> = {
  command: { name: 'del', category: 'keyspace' },
  access: 'blind',
  isChangeRequest: true,
  events: () => [],
  parse: (body) => ({ if: conditionField(body) }),
  apply({ if: condition }, found) {
    const done = found.value !== undefined && holds(condition, found);
    return { next: done ? ABSENT : undefined, result: { done } };
  },
};

export const KEY_OPERATIONS = {
  get: GET,
  describe: DESCRIBE,
  set: SET,
  delete: DELETE,
};

/** A copy of the key's value; null if it is absent. @throws KvError `WRONG_TYPE` */
export function entryOf(
  { value, expiryMs }: FoundKey,
  { anyType, fieldTtls = false, fieldOrder = false, contentsMax = Number.POSITIVE_INFINITY }: AnyType,
): Entry | null {
  if (value === undefined) return null;
  if (isCollection(value) && value.isString) return { value: unpaged(value) as Uint8Array, expiry: expiryMs };
  if (isCollection(value) && anyType !== true) throw wrongType();
  if (isCollection(value) && value.length > contentsMax)
    return { value: encodeValue(withoutContents(value)), expiry: expiryMs, isCollection: true };
  // A tree pays for its own encoding, unless it is refused for its size.
  const flattened = isPaged(value) ? value.exported(fieldTtls).encode() : undefined;
  spendOnCopy(value.length);
  if (!isCollection(value)) return { value: copyBytes(value), expiry: expiryMs };
  return {
    value: copyBytes(flattened ?? (fieldOrder ? value : value.sorted()).exported(fieldTtls).encode()),
    expiry: expiryMs,
    isCollection: true,
  };
}

export function pairOf({ time, node }: Version): VersionPair {
  return [time, node];
}

export function isVersionPair(value: unknown): value is VersionPair {
  return Array.isArray(value) && value.length === 2 && value.every(Number.isSafeInteger);
}

export function hasVersion({ version }: FoundKey, [time, node]: VersionPair): boolean {
  return version.time === time && version.node === node && time >= 0;
}

export function holds(condition: Condition | undefined, found: FoundKey): boolean {
  if (condition === undefined) return true;
  if (condition === 'absent') return found.value === undefined;
  return found.value !== undefined && (condition === 'present' || hasVersion(found, condition));
}

export function conditionField({ if: condition }: Body): Condition | undefined {
  if (condition === undefined || isCondition(condition)) return condition;
  throw definite('BAD_REQUEST', 'the "if" condition must be "absent", "present" or a version');
}

export function isCondition(value: unknown): value is Condition {
  return value === 'absent' || value === 'present' || isVersionPair(value);
}
