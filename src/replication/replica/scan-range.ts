/** The replica's side of a scan: a bounded run of its records, ordered by slot and key. */

import { copyBytes, hasPrefix, latin1 } from '../../base/bytes.ts';
import { hasUserPrefix } from '../../base/databases.ts';
import { TargetIndex } from '../../base/target-index.ts';
import type { EngineIterator } from '../../ports/storage-engine.ts';
import { isInPart } from '../../ring/scan-position.ts';
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import { type Deadline, LATE, NO_DEADLINE } from '../../scheduling/deadline.ts';
import { ChunkSize } from '../../storage/chunks.ts';
import { after, SLOT_BYTES, slotOfEngineKey, slotRange } from '../../storage/keyspace.ts';
import type { RecordStore } from '../../storage/records/record-store.ts';
import { summaryOf } from '../../version/record.ts';
import type { ReplyOf, RequestOf } from '../../wire/peer-rpc.ts';
import { type REPLICA_SCAN, RUN_RECORDS_MAX } from './scan-rpc.ts';

export type ScanRangeRequest = Omit<RequestOf<typeof REPLICA_SCAN>, 'epoch'>;
export type ScanRangeResult = ReplyOf<typeof REPLICA_SCAN>;

/** Engine key and record, as stored or without its value. */
export type ScanRangeEntry = readonly [engineKey: Uint8Array, record: Uint8Array];

/** Whether a stored record passes its checksum. The implementation starts recovery of one that fails. */
export type RecordCheck = (engineKey: Uint8Array, record: Uint8Array) => boolean;

/** A run ends after examining this many records, matching or not. This bounds the work of a prefix scan. */
export const EXAMINED_MAX = 16_384;
/** It also ends after this many bytes, so that a scan for keys among large values does not time out. */
export const EXAMINED_BYTES_MAX = 32 * 1024 * 1024;
/** A run reads at most this much more to finish a slot. */
const FINISHING_BYTES_MAX = 16 * 1024 * 1024;

/** What a run needs of an iterator. */
export type RunIterator = Pick<
  EngineIterator,
  'next' | 'close' | 'buffered' | 'awaitsSharedWork' | 'corruptSlots'
>;

/**
 * Returns only committed records, because it reads the engine directly.
 * @param deadline ends the run where it is, which may be where it began. The engine goes on with its sort of a large slot, from which a
 *   later run then profits.
 */
export async function scanRange(
  store: { iterate(...range: Parameters<RecordStore['iterate']>): RunIterator },
  request: ScanRangeRequest,
  isIntact: RecordCheck,
  deadline = NO_DEADLINE,
): Promise<ScanRangeResult> {
  const { from, to, part } = request;
  const iterator = store.iterate(from, to, { isWanted: part && ((slot, tag) => isInPart(part, slot, tag)) });
  try {
    const run = new Run(request, isIntact);
    const upTo = await run.read(iterator, deadline);
    return { entries: run.entries, damaged: run.damaged, upTo, voteless: [...iterator.corruptSlots] };
  } finally {
    await deadline(iterator.close());
  }
}

/** Keeps those of the slots that a run touches. */
export function slotsInRun(slots: readonly number[], from: Uint8Array, upTo: Uint8Array | null): number[] {
  const [first, last] = [slotOfEngineKey(from), upTo === null ? SLOT_COUNT : slotOfEngineKey(upTo)];
  return slots.filter((slot) => slot >= first && slot <= last);
}

/** Whether a run may examine more records than it returns. */
export function isFiltered({ prefix, watched }: Pick<ScanRangeRequest, 'prefix' | 'watched'>): boolean {
  return prefix.length > 0 || watched !== undefined;
}

type KeyFilter = (engineKey: Uint8Array) => boolean;

function filterOf({ prefix, inAnyDatabase, watched }: ScanRangeRequest): KeyFilter {
  const matches = inAnyDatabase === true ? hasUserPrefix : hasPrefix;
  if (watched === undefined) return (key) => matches(key, prefix, SLOT_BYTES);
  const targets = new TargetIndex<string>();
  for (const text of new Set(watched.map((each) => latin1(each))))
    targets.add({ text, isPrefix: true }, text);
  return (key) => targets.covering(key, SLOT_BYTES, key.length - SLOT_BYTES).length > 0;
}

class Run {
  readonly entries: ScanRangeEntry[] = [];
  readonly damaged: Uint8Array[] = [];
  readonly #request: ScanRangeRequest;
  readonly #isIntact: RecordCheck;
  readonly #isWanted: KeyFilter;
  #bytes = 0;
  #examined = 0;
  #examinedBytes = 0;
  /** The slot of the last record examined. */
  #slot = 0;
  /** Bytes examined since the run became full. */
  #finishingBytes = 0;

  constructor(request: ScanRangeRequest, isIntact: RecordCheck) {
    this.#request = request;
    this.#isIntact = isIntact;
    this.#isWanted = filterOf(request);
  }

  /** Returns the end of the run; see {@link ScanRangeResult.upTo}. */
  async read(iterator: RunIterator, deadline: Deadline): Promise<Uint8Array | null> {
    const { limit, finishesSlot, to } = this.#request;
    const size = new ChunkSize();
    for (let last: Uint8Array | undefined; ;) {
      // Without `finishesSlot`, one record beyond the limit shows whether there is a next page.
      const missing = isFiltered(this.#request) || this.#isFull() ? limit : limit - this.#found();
      let count = Math.min(size.records, finishesSlot === true ? missing : missing + 1);
      if (finishesSlot === true && this.#isFull()) count = Math.min(count, iterator.buffered);
      if (count === 0) return this.#slot + 1 < SLOT_COUNT ? slotRange(this.#slot as Slot).to : null;
      const reading = iterator.next(count);
      let chunk = await deadline(reading);
      // Otherwise the next run would repeat the same reads, and be as late.
      if (chunk === LATE && last === undefined && !iterator.awaitsSharedWork) chunk = await reading;
      if (chunk === LATE) return last === undefined ? this.#request.from : after(last);
      if (chunk.length === 0) return to ?? null;
      last = chunk.at(-1)![0];
      size.onRead(
        chunk.length,
        chunk.reduce((bytes, [, record]) => bytes + record.length, 0),
      );
      for (const [key, record] of chunk) {
        const end = this.#isFull() ? this.#endBefore(key, record) : undefined;
        const upTo = end ?? this.#add(key, record);
        if (upTo !== undefined) return upTo;
      }
    }
  }

  #found(): number {
    return this.entries.length + this.damaged.length;
  }

  #isFull(): boolean {
    return (
      this.#found() >= this.#request.limit ||
      this.#examined >= EXAMINED_MAX ||
      this.#examinedBytes >= EXAMINED_BYTES_MAX
    );
  }

  /** Where a full run ends, or undefined if it takes this record too. */
  #endBefore(key: Uint8Array, record: Uint8Array): Uint8Array | undefined {
    if (this.#request.finishesSlot !== true) return key;
    if (slotOfEngineKey(key) !== this.#slot) return key.subarray(0, SLOT_BYTES);
    this.#finishingBytes += key.length + record.length;
    return this.#found() >= RUN_RECORDS_MAX || this.#finishingBytes > FINISHING_BYTES_MAX ? key : undefined;
  }

  /** Returns the end of the run if it cannot continue past this record. */
  #add(key: Uint8Array, record: Uint8Array): Uint8Array | undefined {
    const request = this.#request;
    this.#examined++;
    this.#examinedBytes += record.length;
    this.#slot = slotOfEngineKey(key);
    if (!this.#isWanted(key)) return undefined;
    if (!this.#isIntact(key, record)) {
      this.damaged.push(copyBytes(key));
      this.#bytes += key.length;
      return this.#bytes > request.bytesMax ? after(key) : undefined;
    }
    const returned = request.values ? record : summaryOf(record);
    this.#bytes += key.length + returned.length;
    // One record may be as large as a frame, and is then returned alone.
    if (this.#bytes > request.bytesMax && this.entries.length > 0) return key;
    // The engine returns views of shared buffers, which would keep the omitted values and records in memory.
    if (!request.values) this.entries.push([copyBytes(key), returned]);
    else if (isFiltered(request)) this.entries.push([copyBytes(key), copyBytes(record)]);
    else this.entries.push([key, record]);
    return undefined;
  }
}
