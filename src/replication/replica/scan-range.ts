/** The replica's side of a scan: a bounded run of its records, ordered by slot and key. */

import { compareBytes, hasPrefix } from '../../base/bytes.js';
import { definite } from '../../base/errors.js';
import type { EngineIterator } from '../../ports/storage-engine.js';
import { keyOfEngineKey } from '../../storage/keyspace.js';
import type { RecordStore } from '../../storage/record-store.js';
import { headerOf } from '../../version/record.js';

export interface ScanRangeRequest {
  /** The engine key (slot and key) to start at, inclusive. */
  readonly from: Uint8Array;
  /** Only keys with this prefix are returned. */
  readonly prefix: Uint8Array;
  /** The maximum number of records, and their approximate maximum size. */
  readonly limit: number;
  readonly bytesMax: number;
  /** False omits the values. */
  readonly values: boolean;
  /** The coordinator accepts a list of keys with corrupt records. Nodes of version 0.1.0 do not. */
  readonly takesDamaged: boolean;
}

/** Engine key and record, as stored or without its value. */
export type ScanRangeEntry = [engineKey: Uint8Array, record: Uint8Array];

export interface ScanRangeResult {
  readonly entries: ScanRangeEntry[];
  /** The run covers everything before this engine key; null means everything to the end. */
  readonly upTo: Uint8Array | null;
  /** Slots whose entries must be ignored: the replica is non-voting on them, or cannot read all their keys. */
  readonly voteless?: readonly number[];
  /** Engine keys in the run whose records are corrupt. The replica does not vote on them. */
  readonly damaged?: readonly Uint8Array[];
}

/** Whether a stored record passes its checksum. The implementation starts recovery of one that fails. */
export type RecordCheck = (engineKey: Uint8Array, record: Uint8Array) => boolean;

const CHUNK = 256;
/** Most records examined in one run, matching or not. This bounds the work of a prefix scan. */
const EXAMINED_MAX = 16_384;

/** Returns only committed records, because it reads the engine directly. */
export async function scanRange(
  store: RecordStore,
  request: ScanRangeRequest,
  isIntact: RecordCheck,
): Promise<ScanRangeResult> {
  const iterator = store.iterate(request.from);
  try {
    const run = await readRun(iterator, request, isIntact);
    return { ...run, voteless: [...(iterator.corruptSlots ?? [])] };
  } finally {
    await iterator.close();
  }
}

async function readRun(
  iterator: EngineIterator,
  request: ScanRangeRequest,
  isIntact: RecordCheck,
): Promise<ScanRangeResult> {
  const entries: ScanRangeEntry[] = [];
  const corruptKeys: Uint8Array[] = [];
  let bytes = 0;
  for (let examined = 0; examined < EXAMINED_MAX; ) {
    const chunk = await iterator.next(Math.min(CHUNK, request.limit + 1));
    for (const [key, record] of chunk) {
      if (entries.length + corruptKeys.length >= request.limit)
        return { entries, damaged: corruptKeys, upTo: key };
      examined++;
      if (!hasPrefix(keyOfEngineKey(key), request.prefix)) continue;
      if (!isIntact(key, record)) {
        // End the run before the corrupt record, or fail if it is the first.
        if (!request.takesDamaged) return { entries, upTo: requireProgress(request, key) };
        corruptKeys.push(key);
        bytes += key.length;
        if (bytes > request.bytesMax) return { entries, damaged: corruptKeys, upTo: after(key) };
        continue;
      }
      const returned = request.values ? record : headerOf(record);
      bytes += key.length + returned.length;
      // One record may be as large as a frame, and is then returned alone.
      if (bytes > request.bytesMax && entries.length > 0) return { entries, damaged: corruptKeys, upTo: key };
      entries.push([key, returned]);
    }
    if (chunk.length === 0) return { entries, damaged: corruptKeys, upTo: null };
    if (examined >= EXAMINED_MAX)
      return { entries, damaged: corruptKeys, upTo: after(chunk[chunk.length - 1]![0]) };
  }
  return { entries, damaged: corruptKeys, upTo: null };
}

function requireProgress(request: ScanRangeRequest, key: Uint8Array): Uint8Array {
  if (compareBytes(key, request.from) > 0) return key;
  throw definite('STORAGE_FAILED', 'a record stored on this replica fails its checksum');
}

/** The smallest engine key after this one. */
export function after(engineKey: Uint8Array): Uint8Array {
  const next = new Uint8Array(engineKey.length + 1);
  next.set(engineKey);
  return next;
}
