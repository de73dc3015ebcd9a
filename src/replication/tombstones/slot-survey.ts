/**
 * Reads a whole slot, for the cases in which the due index or the Merkle tree cannot answer for it. A survey refills the
 * index, so that the next round does not have to read the slot again.
 */

import { copyBytes } from '../../base/bytes.ts';
import type { Slot } from '../../ring/slot.ts';
import { DueKey } from '../../storage/due/due-queue.ts';
import { keyOfEngineKey, wholeSlot } from '../../storage/keyspace.ts';
import type { Parts } from '../replica/local-parts.ts';
import type { DueWork } from './due-work.ts';

export interface SurveyParts extends Parts<'storage' | 'dueIndex' | 'isSound' | 'hasher'> {
  readonly work: DueWork;
}

/** Called for each record; returns whether its key is due. */
type Select = (key: DueKey, record: Uint8Array) => boolean;

/** After reading this many records, a request skips its further slots, so that it ends in time. */
export const READS_PER_REQUEST = 50_000;
/** Small slots are read together up to these sizes. A slot takes several event-loop turns, which are long on a busy node. */
const TOGETHER_MAX = { slots: 32, records: 2048, bytes: 512 * 1024 };

/** @returns the selected keys by slot. A slot is missing if it was skipped, or a record is corrupt. @throws KvError `STORAGE_FAILED`. */
export async function surveySlots(
  parts: SurveyParts,
  slots: readonly Slot[],
  select: Select,
): Promise<Map<Slot, DueKey[]>> {
  const found = new Map<Slot, DueKey[]>();
  let [records, bytes] = [0, 0];
  const survey = async (slot: Slot): Promise<void> => {
    const keys = await surveySlot(parts, slot, (key, record) => {
      records++;
      bytes += key.length + record.length;
      return select(key, record);
    });
    if (keys !== undefined) found.set(slot, keys);
  };
  for (let at = 0, count = 1; at < slots.length && records < READS_PER_REQUEST;) {
    for (const result of await Promise.allSettled(slots.slice(at, at + count).map(survey)))
      if (result.status === 'rejected') throw result.reason;
    at += count;
    const fitting = at * Math.min(TOGETHER_MAX.records / records, TOGETHER_MAX.bytes / bytes);
    count = Math.min(TOGETHER_MAX.slots, 4 * count, Math.ceil(fitting));
  }
  return found;
}

async function surveySlot(parts: SurveyParts, slot: Slot, select: Select): Promise<DueKey[] | undefined> {
  const { storage, dueIndex, work, isSound, hasher } = parts;
  const fill = dueIndex.beginFilling(slot);
  const selected: DueKey[] = [];
  const { isComplete, corruptSlots } = await storage.generation.scan(
    wholeSlot(slot),
    (entries, { bytes }) => {
      for (const [engineKey, record] of entries) {
        if (!isSound(engineKey, record)) return 'stop';
        const key = DueKey.of(hasher, keyOfEngineKey(engineKey), record);
        dueIndex.fill(key, record);
        if (!select(key, record)) continue;
        // The key is a view, which would keep the whole read buffer in memory.
        key.bytes = copyBytes(key.bytes);
        selected.push(key);
      }
      return entries.length > 0 && work.chargeReads(entries.length, bytes);
    },
  );
  if (!isComplete || corruptSlots.has(slot)) return undefined;
  dueIndex.finishFilling(slot, fill);
  return selected;
}
