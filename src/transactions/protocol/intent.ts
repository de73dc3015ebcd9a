/**
 * An intent: the value of a key while a transaction has locked it. It holds the key's previous state.
 *
 *     id · u8 kind · u64 expiry · version · mark · u64 watermark · u16 length · coordinator · value
 *
 * The kind is 0 for an absent key, 1 for a string and 2 for a collection. Of a paged collection, the value is the root, which
 * keeps its pages on the replicas.
 */

import { copyOfRange, u64At, viewOf, writeU64 } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { decodeValue, isCollection, isPaged, recordBytesOf } from '../../collections/collection.ts';
import { type FoundKey, type KeyState, provisionalBytes } from '../../ops/key-view.ts';
import { versionAt, writeVersion } from '../../version/record.ts';
import { NO_VERSION, VERSION_BYTES } from '../../version/version.ts';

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

export interface Intent {
  readonly id: TransactionId;
  /** The name of the member that runs the transaction. */
  readonly coordinator: string;
  readonly previous: FoundKey;
}

/** The state that locks a key. */
export function encodeIntent({ id, coordinator, previous }: Intent): KeyState {
  const name = Buffer.from(coordinator);
  const held = previous.value && recordBytesOf(previous.value);
  const value = new Uint8Array(NAME_AT + name.length + (held?.length ?? 0));
  const view = viewOf(value);
  value.set(id);
  value[KIND_AT] = previous.value === undefined ? 0 : isCollection(previous.value) ? 2 : 1;
  writeU64(view, EXPIRY_AT, previous.expiryMs);
  writeVersion(view, VERSION_AT, previous.version);
  writeVersion(view, MARK_AT, previous.mark ?? NO_VERSION);
  writeU64(view, WATERMARK_AT, previous.watermark ?? 0);
  view.setUint16(NAME_LENGTH_AT, name.length);
  value.set(name, NAME_AT);
  if (held !== undefined) value.set(held, NAME_AT + name.length);
  return { value, expiryMs: 0, isProvisional: true, endsWithRoot: isPaged(previous.value) };
}

/** The previous value is a view into `bytes`. @throws KvError `STORAGE_FAILED` if they are no intent. */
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
    value: isPresent ? decodeValue(bytes.subarray(valueAt), bytes[KIND_AT] === 2) : undefined,
    expiryMs: u64At(bytes, EXPIRY_AT),
    version: versionAt(bytes, VERSION_AT),
    mark: mark.time === 0 ? undefined : mark,
    watermark: isPresent ? undefined : u64At(bytes, WATERMARK_AT),
  };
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
