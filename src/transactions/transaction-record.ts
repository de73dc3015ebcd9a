/**
 * A transaction record: the one key whose state decides a transaction. It is a provisional record in the system
 * keyspace, under the transaction's lane.
 *
 *     id · u8 state · [MessagePack { writes: [[key, value or nil, expiry, [true for a collection]], …], [round] }, if committed]
 *
 * The value of a paged collection is packed: its root, and every page that the root in its intent lacks.
 */

import { copyBytes, equalBytes, hasPrefix, latin1, latin1Bytes } from '../base/bytes.js';
import { definite } from '../base/errors.js';
import { TRANSACTION_KEY_PREFIX } from '../base/system-keys.js';
import { decodeValue, isCollection } from '../collections/collection.js';
import type { KeyState } from '../ops/key-view.js';
import { arrayField, type Body, decodeBody, encodeBody } from '../wire/body.js';
import { ID_BYTES, type Intent, LANE_BYTES, type TransactionId } from './intent.js';

const STATES = ['pending', 'committed', 'aborted'] as const;
export type TransactionState = (typeof STATES)[number];

/** New states, by key in Latin-1. */
export type Writes = ReadonlyMap<string, KeyState>;
export const NO_WRITES: Writes = new Map();

export interface TransactionRecord {
  readonly id: TransactionId;
  readonly state: TransactionState;
  /** Empty unless it is committed. */
  readonly writes: Writes;
  /** The round of the attempt that was committed, if it made offers. */
  readonly round?: number | undefined;
}

const NO_BYTES = new Uint8Array(0);

/** @param id a transaction's id, or only its lane. */
export function recordKeyOf(id: Uint8Array): Uint8Array {
  const key = new Uint8Array(TRANSACTION_KEY_PREFIX.length + LANE_BYTES);
  key.set(TRANSACTION_KEY_PREFIX);
  key.set(id.subarray(0, LANE_BYTES), TRANSACTION_KEY_PREFIX.length);
  return key;
}

export function isRecordKey(key: Uint8Array): boolean {
  return hasPrefix(key, TRANSACTION_KEY_PREFIX);
}

export function encodeTransactionRecord({ id, state, writes, round }: TransactionRecord): KeyState {
  const list = [...writes].map(([key, { value, expiryMs }]) =>
    isCollection(value)
      ? [latin1Bytes(key), value.pack(), expiryMs, true]
      : [latin1Bytes(key), value ?? null, expiryMs],
  );
  const body = state === 'committed' ? encodeBody({ writes: list, ...roundField(round) }) : NO_BYTES;
  const value = new Uint8Array(ID_BYTES + 1 + body.length);
  value.set(id);
  value[ID_BYTES] = STATES.indexOf(state);
  value.set(body, ID_BYTES + 1);
  return { value, expiryMs: 0, isProvisional: true };
}

/** The result does not refer to `bytes`. @throws KvError `STORAGE_FAILED` if they are no transaction record. */
export function decodeTransactionRecord(bytes: Uint8Array): TransactionRecord {
  const state = STATES[bytes[ID_BYTES]!];
  const body: Body =
    state === 'committed' ? (decodeBody(bytes.subarray(ID_BYTES + 1)) ?? {}) : { writes: [] };
  const list = arrayField(body, 'writes');
  if (state === undefined || list === undefined || !list.every(isWrite))
    throw definite('STORAGE_FAILED', 'the record of a transaction is malformed');
  const writes = list.map(([key, value, expiryMs, holdsCollection]): [string, KeyState] => [
    latin1(key),
    { value: value === null ? undefined : decodeValue(value, holdsCollection === true), expiryMs },
  ]);
  return {
    id: copyBytes(bytes.subarray(0, ID_BYTES)),
    state,
    writes: new Map(writes),
    ...roundField(body.round),
  };
}

function roundField(round: unknown): { round?: number } {
  return typeof round === 'number' ? { round } : {};
}

/**
 * What a key holds once its intent is resolved.
 * @param record the record under the intent's lane, if there is one. That of another transaction counts as missing.
 */
export function stateAfter(intent: Intent, key: Uint8Array, record: TransactionRecord | undefined): KeyState {
  const isOwn = record !== undefined && equalBytes(record.id, intent.id);
  return (isOwn ? record.writes.get(latin1(key)) : undefined) ?? intent.previous;
}

function isWrite(
  entry: unknown,
): entry is [key: Uint8Array, value: Uint8Array | null, expiryMs: number, holdsCollection?: unknown] {
  if (!Array.isArray(entry)) return false;
  const [key, value, expiryMs] = entry;
  return (
    key instanceof Uint8Array &&
    (value === null || value instanceof Uint8Array) &&
    Number.isSafeInteger(expiryMs)
  );
}
