/**
 * A *due mark* is one word beside each entry of the index: the record's {@link DueKind} in the top two bits, and below them the step of
 * time in which it becomes due. It is 0 if the record is never due, or has not been read since the start. Marks are never stored.
 */
import { type DueKind, FIELD_TTL, KEY_TTL, TOMBSTONE } from '../../ports/due-entries.ts';
import {
  hasDueTime,
  isTombstone,
  RECORD_HEADER_BYTES,
  recordDueMs,
  recordExpiryMs,
  recordTime,
} from '../../version/record.ts';
import { timeToWallMs, VERSION_EPOCH_MS } from '../../version/version.ts';
import { SLOT_GROUPS } from './key-index.ts';
import type { KeyTable, MarkObserver } from './key-table.ts';

const KIND_SHIFT = 30;
const STEP_MAX = 2 ** KIND_SHIFT - 1;
/** The steps span the range of version times, from 2020 to 2089. A later deadline gets the last one. */
const STEP_MS = 2048;
const KINDS = 4;
/** A search looks at one floor per block, which are 500 in a slot of a node with 200 million keys, and at one block per due key. */
const BLOCK_BUCKETS = 128;
const FLOORS_BLOCKS_MIN = 4;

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

/** Searches the marks of a slot only if one of them may be due, and in a large slot only the blocks in which one may be. */
export class DueMarks {
  /** The marks and floors that all searches have looked at. */
  searched = 0;
  /** By slot and kind, a lower bound on the steps. */
  readonly #earliest = new Int32Array(SLOT_GROUPS * KINDS).fill(STEP_MAX);

  /** Call it for each mark other than 0 that a slot gets. */
  onMarked(slot: number, mark: number): void {
    const at = slot * KINDS + (mark >>> KIND_SHIFT);
    if ((mark & STEP_MAX) < this.#earliest[at]!) this.#earliest[at] = mark & STEP_MAX;
  }

  /** Counts the entries that may be due by `untilMs`. @param found receives their first words. */
  find(table: KeyTable, slot: number, kind: DueKind, untilMs: number, found?: number[]): number {
    const until = stepOf(untilMs);
    if (until < this.#earliest[slot * KINDS + kind]!) return 0;
    const marks = table.marks();
    const blocks = Math.ceil(marks.length / BLOCK_BUCKETS);
    if (blocks >= FLOORS_BLOCKS_MIN) table.floors ??= new MarkFloors(blocks);
    const floors = table.floors?.steps;
    let [count, earliest] = [0, STEP_MAX];
    for (let block = 0; block < blocks; block++) {
      const floorAt = floorIndex(block, kind);
      let floor = floors === undefined ? 0 : floors[floorAt]!;
      if (floor <= until) {
        floor = STEP_MAX;
        const end = Math.min(marks.length, (block + 1) * BLOCK_BUCKETS);
        for (let bucket = block * BLOCK_BUCKETS; bucket < end; bucket++) {
          const mark = marks[bucket]!;
          if (mark >>> KIND_SHIFT !== kind) continue;
          floor = Math.min(floor, mark & STEP_MAX);
          if ((mark & STEP_MAX) > until) continue;
          count++;
          found?.push(table.entryOf(bucket));
        }
        if (floors !== undefined) floors[floorAt] = floor;
        this.searched += end - block * BLOCK_BUCKETS;
      }
      earliest = Math.min(earliest, floor);
    }
    this.searched += blocks;
    this.#earliest[slot * KINDS + kind] = earliest;
    return count;
  }
}

/** For each block of a table's buckets and each kind, a lower bound on the steps. It takes 0.1 bytes per key. */
class MarkFloors implements MarkObserver {
  /** 0 until a search has looked at the block. */
  readonly steps: Int32Array;

  constructor(blocks: number) {
    this.steps = new Int32Array(blocks * (KINDS - 1));
  }

  onMark(bucket: number, mark: number): void {
    const at = floorIndex(Math.floor(bucket / BLOCK_BUCKETS), mark >>> KIND_SHIFT);
    if ((mark & STEP_MAX) < this.steps[at]!) this.steps[at] = mark & STEP_MAX;
  }
}

function floorIndex(block: number, kind: number): number {
  return block * (KINDS - 1) + kind - 1;
}
