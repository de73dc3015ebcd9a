/**
 * An intent: the value of a key while a transaction has locked it. It holds the key's previous state.
 *
 *     id · u8 kind · u64 expiry · version · mark · u64 watermark · u16 length · coordinator · value
 *
 * The kind is 0 for an absent key, 1 for a string and 2 for a collection. Of a paged collection, the value is the root, which
 * keeps its pages on the replicas.
 */

import { ARENA_BYTES_MIN, ByteArena } from '../../base/byte-arena.ts';
import { copyOfRange, setU32At, setU64At, toBytes, u64At } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { decodeValue, isCollection, isPaged, recordBytesOf } from '../../collections/collection.ts';
import { type FoundKey, type KeyState, provisionalBytes } from '../../ops/key-view.ts';
import { versionAt } from '../../version/record.ts';
import { NO_VERSION, VERSION_BYTES, type Version } from '../../version/version.ts';

/** A transaction's id: its lane, and a `u32` sequence number in that lane. */
export type TransactionId = Uint8Array;
export const LANE_BYTES = 16;
export const ID_BYTES = LANE_BYTES + 4;

const KIND_AT = ID_BYTES;
const EXPIRY_AT = KIND_AT + 1;
const VERSION_AT = EXPIRY_AT + 8;
const MARK_AT = VERSION_AT + VERSION_BYTES;
const WATERMARK_AT = MARK_AT + VERSION_BYTES;
const NAME_LENGTH_AT = WATERMARK_AT + 8;
const NAME_AT = NAME_LENGTH_AT + 2;

const utf8 = new TextDecoder();
/** For the intents of short values. No state refers to them, so none keeps a chunk alive. */
const arena = new ByteArena();
let lastCoordinator: { readonly text: string; readonly bytes: Uint8Array } = { text: '', bytes: toBytes('') };

export interface Intent {
  readonly id: TransactionId;
  /** The name of the member that runs the transaction. */
  readonly coordinator: string;
  readonly previous: FoundKey;
}

/** The state that locks a key. */
export function encodeIntent({ id, coordinator, previous }: Intent): KeyState {
  if (lastCoordinator.text !== coordinator)
    lastCoordinator = { text: coordinator, bytes: toBytes(coordinator) };
  const name = lastCoordinator.bytes;
  const held = previous.value && recordBytesOf(previous.value);
  const value = allocate(NAME_AT + name.length, held?.length ?? 0);
  value.set(id);
  value[KIND_AT] = previous.value === undefined ? 0 : isCollection(previous.value) ? 2 : 1;
  setU64At(value, EXPIRY_AT, previous.expiryMs);
  setVersionAt(value, VERSION_AT, previous.version);
  setVersionAt(value, MARK_AT, previous.mark ?? NO_VERSION);
  setU64At(value, WATERMARK_AT, previous.watermark ?? 0);
  value[NAME_LENGTH_AT] = name.length >>> 8;
  value[NAME_LENGTH_AT + 1] = name.length;
  value.set(name, NAME_AT);
  if (held !== undefined) value.set(held, NAME_AT + name.length);
  return { value, expiryMs: 0, isProvisional: true, endsWithRoot: isPaged(previous.value) };
}

function allocate(headerBytes: number, valueBytes: number): Uint8Array {
  const length = headerBytes + valueBytes;
  if (valueBytes >= ARENA_BYTES_MIN) return new Uint8Array(length);
  const at = arena.reserve(length);
  return arena.chunk.subarray(at, at + length);
}

function setVersionAt(bytes: Uint8Array, at: number, { time, node }: Version): void {
  setU64At(bytes, at, time);
  setU32At(bytes, at + 8, node);
}

/** The previous value may be a view into `bytes`. @throws KvError `STORAGE_FAILED` if they are no intent. */
export function decodeIntent(bytes: Uint8Array): Intent {
  const coordinator = utf8.decode(bytes.subarray(NAME_AT, valueStartIn(bytes)));
  return { id: copyOfRange(bytes, 0, ID_BYTES), coordinator, previous: previousIn(bytes) };
}

/** The part of {@link decodeIntent} that each lock and release needs. */
export function previousIn(bytes: Uint8Array): FoundKey {
  const valueAt = valueStartIn(bytes);
  const isPresent = bytes[KIND_AT] !== 0;
  const mark = versionAt(bytes, MARK_AT);
  return {
    value: isPresent ? decodeValue(valueIn(bytes, valueAt), bytes[KIND_AT] === 2) : undefined,
    expiryMs: u64At(bytes, EXPIRY_AT),
    version: versionAt(bytes, VERSION_AT),
    mark: mark.time === 0 ? undefined : mark,
    watermark: isPresent ? undefined : u64At(bytes, WATERMARK_AT),
  };
}

function valueIn(bytes: Uint8Array, at: number): Uint8Array {
  const length = bytes.length - at;
  return length < ARENA_BYTES_MIN ? copyOfRange(bytes, at, length) : bytes.subarray(at);
}

function valueStartIn(bytes: Uint8Array): number {
  const valueAt = NAME_AT + ((bytes[NAME_LENGTH_AT]! << 8) | bytes[NAME_LENGTH_AT + 1]!);
  if (bytes.length < valueAt)
    throw definite('STORAGE_FAILED', 'the key holds a malformed intent; overwrite or delete it');
  return valueAt;
}

/** Whether the state is an intent, or the record, of this transaction. Both start with its id. */
export function belongsTo(state: KeyState, id: TransactionId): boolean {
  if (state.isProvisional !== true) return false;
  const value = provisionalBytes(state);
  for (let i = 0; i < ID_BYTES; i++) if (value[i] !== id[i]) return false;
  return true;
}
