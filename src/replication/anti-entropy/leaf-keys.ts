/**
 * Lists the keys and versions that a replica holds in given Merkle leaves, page by page in storage order. A listing keeps its iterator
 * open between pages, so it reads one snapshot.
 */

import { compareBytes, copyBytes } from '../../base/bytes.ts';
import type { EngineEntry, EngineIterator, EngineRange } from '../../ports/storage-engine.ts';
import type { Slot } from '../../ring/slot.ts';
import { type Deadline, LATE, NO_DEADLINE } from '../../scheduling/deadline.ts';
import { after, keyOfEngineKey, SLOT_BYTES, slotOfEngineKey, slotRange } from '../../storage/keyspace.ts';
import { leafOf, leafOfTag } from '../../storage/trees/slot-trees.ts';
import { checkRecord, recordNode, recordTime } from '../../version/record.ts';
import type { Parts } from '../replica/local-parts.ts';
import type { ExchangeTask } from './exchange-task.ts';
import { KEYS_BYTES_MAX, KEYS_MAX, RECORDS_BYTES_MAX, STEP_BYTES } from './limits.ts';
import type { KeyedRecord, KeyVersion, SlotLeaves } from './packed.ts';

export interface LeafKeysPorts extends Parts<'store' | 'hasher' | 'scheduler' | 'isSound'> {
  /** Default: {@link KEYS_MAX}. */
  readonly pageKeysMax?: number | undefined;
}

export interface LeafKeysRequest {
  readonly task: ExchangeTask;
  /** In ascending slot order. */
  readonly leaves: readonly SlotLeaves[];
  /** The first engine key. Default: the start of the first slot. */
  readonly from?: Uint8Array | undefined;
  /** List whole records instead of versions. */
  readonly withRecords?: boolean;
  /**
   * The entries of a slot may come in any order, which saves the log engine from reading them twice. A page then ends at the start of
   * its last slot, although it has entries of that slot.
   */
  readonly isUnordered?: boolean;
}

/** One page of a listing. */
export interface LeafKeys {
  /** Empty if `withRecords` is set. */
  readonly keys: readonly KeyVersion[];
  /** Empty unless `withRecords` is set. */
  readonly records: readonly KeyedRecord[];
  /** The page is complete up to this engine key, exclusive; undefined if it reaches the requested end. */
  readonly upTo: Uint8Array | undefined;
  /** The slots found so far with a corrupt record in these leaves. The listing omits its key. */
  readonly corrupt: readonly Slot[];
}

interface Page {
  readonly keys: KeyVersion[];
  readonly records: KeyedRecord[];
  bytes: number;
}

/** Records per read. The first read is small, because the size of the records is not known yet. */
const CHUNK_FIRST = 16;
const CHUNK_MAX = 256;
/** What a page examines at most, including records in other leaves. Keeps a busy responder within the RPC timeout. */
const EXAMINED_MAX = 4096;
const EXAMINED_BYTES_MAX = 32 * 1024 * 1024;

/** Reads the engine directly, so queued records are not listed. Must be closed. */
export class LeafListing {
  readonly #ports: LeafKeysPorts;
  readonly #request: LeafKeysRequest;
  readonly #leaves: ReadonlyMap<number, Uint8Array>;
  /** The ranges that have not been opened yet. */
  readonly #ranges: EngineRange[];
  readonly #corrupt = new Set<Slot>();
  #iterator: EngineIterator | undefined;
  #chunk: readonly EngineEntry[] = [];
  #at = 0;
  #chunkSize = CHUNK_FIRST;
  /** The read of the next chunk, which may outlast a page. */
  #reading: Promise<boolean> | undefined;
  /** Everything before this engine key has been examined. */
  #position: Uint8Array;

  constructor(ports: LeafKeysPorts, request: LeafKeysRequest) {
    this.#ports = ports;
    this.#request = request;
    this.#leaves = new Map(request.leaves.map(({ slot, leaves }) => [slot, leaves]));
    this.#ranges = rangesOf(request);
    this.#position = request.from ?? slotRange(request.leaves[0]?.slot).from;
  }

  /**
   * @param to the page ends before this engine key at the latest.
   * @param deadline ends the page where it is, which may be where it began.
   */
  async nextPage(to?: Uint8Array, deadline = NO_DEADLINE): Promise<LeafKeys> {
    const page: Page = { keys: [], records: [], bytes: 0 };
    const end = await this.#fill(page, to, deadline);
    const upTo = end && (this.#request.isUnordered === true ? end.slice(0, SLOT_BYTES) : end);
    if (upTo !== undefined) this.#position = upTo;
    return { keys: page.keys, records: page.records, upTo, corrupt: [...this.#corrupt] };
  }

  /** Never rejects: the pages are valid even if the engine has failed since. */
  close(): Promise<void> {
    this.#ranges.length = 0;
    return this.#closeIterator();
  }

  async #closeIterator(): Promise<void> {
    const iterator = this.#iterator;
    this.#iterator = undefined;
    await iterator?.close().catch(() => {});
  }

  /** @returns where the page ends, if it is full. */
  async #fill(page: Page, to: Uint8Array | undefined, deadline: Deadline): Promise<Uint8Array | undefined> {
    const bytesMax = this.#request.withRecords === true ? RECORDS_BYTES_MAX : KEYS_BYTES_MAX;
    let examinedBytes = 0;
    for (let [examined, last]: [number, Uint8Array?] = [1]; ; examined++) {
      if (this.#reading !== undefined || this.#at === this.#chunk.length) {
        this.#reading ??= this.#readChunk();
        const hasMore = await deadline(this.#reading);
        if (hasMore === LATE) return last === undefined ? this.#position : after(last);
        this.#reading = undefined;
        if (!hasMore) break;
      }
      const [engineKey, record] = this.#chunk[this.#at]!;
      last = engineKey;
      if (to !== undefined && compareBytes(engineKey, to) >= 0) break;
      // The first record always fits: one record can be almost as large as a frame, and is then sent alone.
      if (page.records.length > 0 && page.bytes + record.length > bytesMax) return engineKey;
      this.#at++;
      this.#examine(page, engineKey, record);
      const listed = page.keys.length + page.records.length;
      examinedBytes += engineKey.length + record.length;
      if (examined >= EXAMINED_MAX || examinedBytes >= EXAMINED_BYTES_MAX) return after(engineKey);
      if (listed >= (this.#ports.pageKeysMax ?? KEYS_MAX) || page.bytes >= bytesMax) return after(engineKey);
    }
    return undefined;
  }

  /** One step of the task. @returns false at the end of the listing. */
  async #readChunk(): Promise<boolean> {
    const { store, scheduler } = this.#ports;
    for (;;) {
      if (this.#iterator === undefined) {
        const range = this.#ranges.shift();
        if (range === undefined) return false;
        this.#iterator = store.iterate(range.from, range.to, {
          isUnordered: this.#request.isUnordered === true,
          isWanted: this.#hasAllLeaves ? undefined : (slot, tag) => this.#isListed(slot, leafOfTag(tag)),
        });
      }
      const iterator = this.#iterator;
      const chunk = await iterator.next(this.#chunkSize);
      for (const slot of iterator.corruptSlots) if (this.#leaves.has(slot)) this.#corrupt.add(slot as Slot);
      if (chunk.length === 0) {
        await this.#closeIterator();
        continue;
      }
      const bytes = chunk.reduce((sum, [engineKey, record]) => sum + engineKey.length + record.length, 0);
      this.#chunkSize = Math.min(CHUNK_MAX, Math.ceil((STEP_BYTES * chunk.length) / bytes));
      this.#chunk = chunk;
      this.#at = 0;
      await scheduler.turn(this.#request.task, { read: chunk.length, bytes });
      return true;
    }
  }

  get #hasAllLeaves(): boolean {
    return this.#request.leaves.every(({ leaves }) => leaves.every((byte) => byte === 0xff));
  }

  #isListed(slot: number, leaf: number): boolean {
    return (this.#leaves.get(slot)![leaf >>> 3]! & (1 << (leaf & 7))) !== 0;
  }

  #examine(page: Page, engineKey: Uint8Array, record: Uint8Array): void {
    const slot = slotOfEngineKey(engineKey);
    const { hasher, isSound } = this.#ports;
    hasher.hash(keyOfEngineKey(engineKey));
    if (!this.#isListed(slot, leafOf(hasher.hi))) return;
    if (!checkRecord(record, hasher.lo)) {
      this.#corrupt.add(slot);
      isSound(engineKey, record); // Triggers repair of the corrupt record.
    } else if (this.#request.withRecords === true) {
      page.records.push({ engineKey, record });
      page.bytes += engineKey.length + record.length;
    } else {
      // A view of the key would keep the neighbouring values in memory.
      page.keys.push({ engineKey: copyBytes(engineKey), time: recordTime(record), node: recordNode(record) });
      page.bytes += engineKey.length;
    }
  }
}

/** The key ranges to read. Adjacent slots share one range. */
function rangesOf({ leaves, from }: LeafKeysRequest): EngineRange[] {
  const runs: { first: Slot; last: Slot }[] = [];
  for (const { slot } of leaves) {
    const run = runs.at(-1);
    if (run?.last === slot - 1) run.last = slot;
    else runs.push({ first: slot, last: slot });
  }
  return runs
    .map(({ first, last }) => ({ from: higher(slotRange(first).from, from), to: slotRange(last).to }))
    .filter((range) => compareBytes(range.from, range.to) < 0);
}

function higher(a: Uint8Array, b: Uint8Array | undefined): Uint8Array {
  return b === undefined || compareBytes(a, b) >= 0 ? a : b;
}
