/**
 * Reads a whole slot, for the cases in which the due index or the Merkle tree cannot answer for it. A survey refills the
 * index, so that the next round does not have to read the slot again.
 */

import { copyBytes } from '../../base/bytes.js';
import type { KeyHasher } from '../../ring/hash.js';
import type { Slot } from '../../ring/slot.js';
import { ChunkSize } from '../../storage/chunk-size.js';
import { dueOf } from '../../storage/due-index.js';
import { DueKey } from '../../storage/due-table.js';
import { keyOfEngineKey, slotRange } from '../../storage/keyspace.js';
import { recordNode } from '../../version/record.js';
import type { Parts } from '../replica/local-parts.js';

export type SurveyParts = Parts<'store' | 'committer' | 'dueIndex' | 'scheduler' | 'isSound' | 'hasher'>;

/** After reading this many records, a request skips further slots that need reading, so that it ends in time. */
export const READS_PER_REQUEST = 50_000;

/**
 * @param select called for each record; returns whether its key is due.
 * @returns the selected keys; undefined if a record is corrupt or storage has failed.
 */
export async function surveySlot(
  parts: SurveyParts,
  slot: Slot,
  select: (key: DueKey, record: Uint8Array) => boolean,
): Promise<DueKey[] | undefined> {
  const { store, committer, dueIndex, scheduler, isSound, hasher } = parts;
  const fill = dueIndex.beginFilling(slot);
  if (!(await committer.whenCommitted())) return undefined;
  const { from, to } = slotRange(slot);
  const iterator = store.iterate(from, to);
  const selected: DueKey[] = [];
  const chunk = new ChunkSize();
  try {
    for (let isLast = false; !isLast; ) {
      const entries = await iterator.next(chunk.records);
      let bytes = 0;
      for (const [engineKey, record] of entries) {
        if (!isSound(engineKey, record)) return undefined;
        const key = dueKeyOf(hasher, keyOfEngineKey(engineKey), record);
        dueIndex.fill(key, record);
        bytes += record.length;
        if (!select(key, record)) continue;
        // The key is a view, which would keep the whole read buffer in memory.
        key.bytes = copyBytes(key.bytes);
        selected.push(key);
      }
      isLast = entries.length < chunk.records;
      chunk.onRead(entries.length, bytes);
      if (entries.length > 0) await scheduler.turn('collection', { read: entries.length, bytes });
    }
    if (iterator.corruptSlots?.has(slot) === true) return undefined;
  } finally {
    await iterator.close();
  }
  dueIndex.finishFilling(slot, fill);
  return selected;
}

function dueKeyOf(hasher: KeyHasher, bytes: Uint8Array, record: Uint8Array): DueKey {
  const key = new DueKey();
  hasher.hash(bytes);
  key.set(bytes, 0, bytes.length, hasher.hi, hasher.lo);
  key.due = dueOf(record, 0);
  key.node = recordNode(record);
  return key;
}
