/**
 * A transaction record: the one key whose state decides a transaction. It is a provisional record in the system
 * keyspace, under the transaction's lane.
 *
 *     id · u8 state · [MessagePack { writes: [[key, value or nil, expiry, [true for a collection]], …], [round] }, if committed]
 *     id · u8 3 · u32 round, or 0 · root of a tree with the writes (`tree-format.ts`)
 *
 * The value of a paged collection is packed: its root, and every page that the root in its intent lacks.
 */

import { copyBytes, hasPrefix, latin1, latin1Bytes, setU32At, u32At } from '../../base/bytes.ts';
import { definite, type KvError } from '../../base/errors.ts';
import { TRANSACTION_KEY_PREFIX } from '../../base/system-keys.ts';
import { decodeValue, isCollection } from '../../collections/collection.ts';
import type { NamedPage, PageRef } from '../../collections/tree/page-source.ts';
import { isTreeEncoding } from '../../collections/tree/root.ts';
import type { KeyState } from '../../ops/key-view.ts';
import { arrayField, type Body, decodeBody, encodeBody } from '../../wire/body.ts';
import { ID_BYTES, LANE_BYTES, type TransactionId } from './intent.ts';

const STATES = ['pending', 'committed', 'aborted'] as const;
export type TransactionState = (typeof STATES)[number];

/** The state byte of a committed record whose writes are in a tree. */
const PAGED = STATES.length;
const ROUND_AT = ID_BYTES + 1;
const ROOT_AT = ROUND_AT + 4;

/** The new pages of a written collection that are still in the tree of the record. Both methods throw KvError if a page of that tree is missing. */
export interface NewPages {
  slices(): AsyncIterable<readonly NamedPage[]>;
  /** Undefined for each page that is not new. */
  find(refs: readonly PageRef[]): Promise<(Uint8Array | undefined)[]>;
}

export interface WrittenState extends KeyState {
  /** If set, the value is a root without its new pages. */
  readonly newPages?: NewPages | undefined;
}

/** New states, by key in Latin-1. */
export type Writes = ReadonlyMap<string, WrittenState>;
export const NO_WRITES: Writes = new Map();

export interface TransactionRecord {
  readonly id: TransactionId;
  readonly state: TransactionState;
  /** Empty unless it is committed. A paged record has the root of their tree. */
  readonly writes: Writes | Uint8Array;
  /** The round of the attempt that was committed, from 1 on, if it made offers. */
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
  if (writes instanceof Uint8Array) return encodePaged(id, writes, round);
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

function encodePaged(id: TransactionId, root: Uint8Array, round = 0): KeyState {
  const value = new Uint8Array(ROOT_AT + root.length);
  value.set(id);
  value[ID_BYTES] = PAGED;
  setU32At(value, ROUND_AT, round);
  value.set(root, ROOT_AT);
  return { value, expiryMs: 0, isProvisional: true, endsWithRoot: true };
}

/** The result does not refer to `bytes`. @throws KvError `STORAGE_FAILED` if they are no transaction record. */
export function decodeTransactionRecord(bytes: Uint8Array): TransactionRecord {
  if (bytes[ID_BYTES] === PAGED) return decodePaged(bytes);
  const state = STATES[bytes[ID_BYTES]!];
  const body: Body =
    state === 'committed' ? (decodeBody(bytes.subarray(ID_BYTES + 1)) ?? {}) : { writes: [] };
  const list = arrayField(body, 'writes');
  if (state === undefined || list === undefined || !list.every(isWrite)) throw malformedRecord();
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

function decodePaged(bytes: Uint8Array): TransactionRecord {
  const [id, root] = [copyBytes(bytes.subarray(0, ID_BYTES)), copyBytes(bytes.subarray(ROOT_AT))];
  if (!isTreeEncoding(root)) throw malformedRecord();
  return { id, state: 'committed', writes: root, ...roundField(u32At(bytes, ROUND_AT) || undefined) };
}

export function malformedRecord(): KvError {
  return definite('STORAGE_FAILED', 'the record of a transaction is malformed');
}

function roundField(round: unknown): { round?: number } {
  return typeof round === 'number' ? { round } : {};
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
