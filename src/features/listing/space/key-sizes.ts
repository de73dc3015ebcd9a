/** Measures this node's copies of keys. It reads no pages and only the start of a large record. It caches nothing. */
import { userKey } from '../../../base/databases.ts';
import { KvError } from '../../../base/errors.ts';
import { isSystemKey } from '../../../base/system-keys.ts';
import {
  isCollection,
  storedBytesOf,
  typeOf,
  type Value,
  type ValueType,
} from '../../../collections/collection.ts';
import type { EntryHead } from '../../../ports/entry-sizes.ts';
import type { Parts } from '../../../replication/replica/local-parts.ts';
import type { WorkBudget } from '../../../scheduling/work-budget.ts';
import { ChunkSize } from '../../../storage/chunks.ts';
import { keyOfEngineKey, SLOT_BYTES } from '../../../storage/keyspace.ts';
import { decodeIntent } from '../../../transactions/protocol/intent.ts';
import {
  isProvisional,
  isRecordShape,
  isTombstone,
  recordBytes,
  recordExpiryMs,
  recordValue,
  typedValue,
} from '../../../version/record.ts';

/** For the work budget: reading an entry, and adding it up. */
export const STEPS_PER_ENTRY = 1000;

export interface SpaceParts extends Parts<'engine' | 'hasher' | 'clock' | 'orderedKeys' | 'pages'> {
  readonly work: WorkBudget;
}

export interface KeySize {
  /** A view of the stored key. */
  readonly key: Uint8Array;
  readonly type: ValueType;
  /** For a paged collection, this includes its pages. */
  readonly valueBytes: number;
  readonly expiryMs: number;
  readonly isPaged: boolean;
}

/** Reads records by engine key, in chunks of bounded size. Omits absent ones. */
export async function* readHeads(
  { engine }: Parts<'engine'>,
  keys: readonly Uint8Array[],
): AsyncGenerator<EntryHead[]> {
  const chunkSize = new ChunkSize();
  for (let at = 0; at < keys.length;) {
    const chunk = keys.slice(at, at + chunkSize.records);
    at += chunk.length;
    const heads = await engine.sizes.heads(chunk);
    chunkSize.onRead(heads.length, bytesRead(heads));
    yield heads;
  }
}

export function wholeHead(key: Uint8Array, value: Uint8Array): EntryHead {
  return { key, head: value, valueBytes: value.length };
}

function bytesRead(heads: readonly EntryHead[]): number {
  return heads.reduce((sum, { key, head }) => sum + key.length + head.length, 0);
}

/** Undefined for a system key, and for one that is deleted, expired or corrupt. A locked key has its size from before the transaction. */
export function sizeOf(entry: EntryHead, nowMs: number): KeySize | undefined {
  const { head } = entry;
  const key = keyOfEngineKey(entry.key);
  if (isSystemKey(key) || !isRecordShape(head) || isTombstone(head)) return undefined;
  try {
    const { value, expiryMs } = contentOf(head);
    if (value === undefined || (expiryMs !== 0 && expiryMs <= nowMs)) return undefined;
    const isPaged = isCollection(value) && value.isPaged;
    const unreadBytes = isPaged ? 0 : entry.valueBytes - head.length;
    return { key, type: typeOf(value), valueBytes: storedBytesOf(value) + unreadBytes, expiryMs, isPaged };
  } catch (error) {
    if (error instanceof KvError) return undefined;
    throw error;
  }
}

/** The key's bytes, as MEMORY USAGE counts them. */
export function usageOf({ key, valueBytes, expiryMs }: KeySize): number {
  return SLOT_BYTES + userKey(key).length + recordBytes(valueBytes, expiryMs);
}

function contentOf(head: Uint8Array): { value: Value | undefined; expiryMs: number } {
  if (isProvisional(head)) return decodeIntent(recordValue(head, 0, head.length)).previous;
  return { value: typedValue(head, 0, head.length), expiryMs: recordExpiryMs(head) };
}
