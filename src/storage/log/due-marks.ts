/**
 * A *due mark* is one word beside each entry of the index: the record's {@link DueKind} in the top two bits, and below them the step of
 * time in which it becomes due. It is 0 if the record is never due, or has not been read since the start. Marks are never stored.
 */
import { type DueKind, FIELD_TTL, KEY_TTL, TOMBSTONE } from '../../ports/due-entries.js';
import {
  hasDueTime,
  isTombstone,
  RECORD_HEADER_BYTES,
  recordDueMs,
  recordExpiryMs,
  recordTime,
} from '../../version/record.js';
import { timeToWallMs, VERSION_EPOCH_MS } from '../../version/version.js';
import { SLOT_GROUPS } from './key-index.js';
import type { KeyTable } from './key-table.js';

const KIND_SHIFT = 30;
const STEP_MAX = 2 ** KIND_SHIFT - 1;
/** The steps span the range of version times, from 2020 to 2089. A later deadline gets the last one. */
const STEP_MS = 2048;
const KINDS = 4;

export function markOf(bytes: Uint8Array, start: number, length: number): number {
  if (length < RECORD_HEADER_BYTES) return 0;
  if (isTombstone(bytes, start))
    return (TOMBSTONE << KIND_SHIFT) | stepOf(timeToWallMs(recordTime(bytes, start)));
  if (!hasDueTime(bytes, start)) return 0;
  const dueMs = recordDueMs(bytes, start);
  return ((dueMs === recordExpiryMs(bytes, start) ? KEY_TTL : FIELD_TTL) << KIND_SHIFT) | stepOf(dueMs);
}

export function kindOfMark(mark: number): DueKind | undefined {
  return (mark >>> KIND_SHIFT || undefined) as DueKind | undefined;
}

function stepOf(wallMs: number): number {
  return Math.max(0, Math.min(STEP_MAX, Math.floor((wallMs - VERSION_EPOCH_MS) / STEP_MS))) | 0;
}

/** Searches the marks of a slot only if one of them may be due. */
export class DueMarks {
  /** By slot and kind, a lower bound on the steps. */
  readonly #earliest = new Int32Array(SLOT_GROUPS * KINDS).fill(STEP_MAX);

  /** Call it for each mark other than 0 that a slot gets. */
  onMarked(slot: number, mark: number): void {
    const at = slot * KINDS + (mark >>> KIND_SHIFT);
    if ((mark & STEP_MAX) < this.#earliest[at]!) this.#earliest[at] = mark & STEP_MAX;
  }

  /** The first words of the entries that may be due by `untilMs`. */
  find(table: KeyTable, slot: number, kind: DueKind, untilMs: number): number[] {
    const found: number[] = [];
    const until = stepOf(untilMs);
    if (until < this.#earliest[slot * KINDS + kind]!) return found;
    const marks = table.marks();
    let earliest = STEP_MAX;
    for (let bucket = 0; bucket < marks.length; bucket++) {
      const mark = marks[bucket]!;
      if (mark >>> KIND_SHIFT !== kind) continue;
      earliest = Math.min(earliest, mark & STEP_MAX);
      if ((mark & STEP_MAX) <= until) found.push(table.entryOf(bucket));
    }
    this.#earliest[slot * KINDS + kind] = earliest;
    return found;
  }
}
