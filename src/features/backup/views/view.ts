/**
 * A replica's records as of one moment, pinned for a backup. The engine's snapshot can be read only once and in order,
 * but a scan rereads the end of its last run. So the view buffers the entries from the start of that run on.
 * System keys can also be looked up out of order.
 */
import { compareBytes } from '../../../base/bytes.ts';
import { definite } from '../../../base/errors.ts';
import { isSystemKey } from '../../../base/system-keys.ts';
import type { EngineEntry, EngineIterator } from '../../../ports/storage-engine.ts';
import {
  type RecordCheck,
  type RunIterator,
  type ScanRangeRequest,
  type ScanRangeResult,
  scanRange,
  slotsInRun,
} from '../../../replication/replica/scan-range.ts';
import type { KeyHasher } from '../../../ring/hash.ts';
import type { Deadline } from '../../../scheduling/deadline.ts';
import { after, keyOfEngineKey, SLOT_BYTES, slotOfEngineKey } from '../../../storage/keyspace.ts';
import type { KeySnapshot } from '../../../storage/records/key-snapshot.ts';
import { CORRUPT, MISSING } from '../../../storage/records/record-store.ts';
import { headerOf } from '../../../version/record.ts';

export class View {
  readonly #snapshot: EngineIterator | undefined;
  readonly #byKey: KeySnapshot;
  readonly #voteless: readonly number[];
  /** The entries before this engine key are gone. */
  #start: Uint8Array = new Uint8Array(SLOT_BYTES);
  #buffer: EngineEntry[] = [];
  /** A read of the snapshot, which may outlast the run that began it. */
  #filling: Promise<void> | undefined;
  #isExhausted = false;
  #isValid = true;
  #lastTask: Promise<unknown> = Promise.resolve();

  /**
   * @param snapshot undefined for an increment, which reads only by key.
   * @param voteless the slots on which the replica could not vote when the snapshot was taken.
   */
  constructor(snapshot: EngineIterator | undefined, byKey: KeySnapshot, voteless: readonly number[]) {
    this.#byKey = byKey;
    this.#snapshot = snapshot;
    this.#voteless = voteless;
  }

  /** False once it is closed, or a read of the snapshot has failed. */
  get isValid(): boolean {
    return this.#isValid;
  }

  /** The space that the view takes because of later changes, in bytes. */
  get retained(): { readonly memory: number; readonly disk: number } {
    const { retainedMemoryBytes = 0, retainedDiskBytes = 0 } = this.#snapshot ?? {};
    return { memory: retainedMemoryBytes + this.#byKey.bytes, disk: retainedDiskBytes };
  }

  /** Also discards the entries before the run. */
  read(request: ScanRangeRequest, isIntact: RecordCheck, deadline?: Deadline): Promise<ScanRangeResult> {
    return this.#inOrder(async () => {
      if (this.#snapshot === undefined) throw noView();
      if (compareBytes(request.from, this.#start) < 0)
        throw definite('BUSY', 'a later page of this backup has already been requested');
      this.#discardBefore(request.from);
      const run = await scanRange({ iterate: (_from, to) => this.#iterate(to) }, request, isIntact, deadline);
      return {
        ...run,
        voteless: slotsInRun([...this.#voteless, ...(run.voteless ?? [])], request.from, run.upTo),
      };
    });
  }

  /** The run that covers only the system key at `from`. */
  lookUp({ from, values }: ScanRangeRequest, hasher: KeyHasher): ScanRangeResult {
    const key = keyOfEngineKey(from);
    if (!isSystemKey(key)) throw definite('BAD_REQUEST', 'only system keys can be looked up in a view');
    hasher.hash(key);
    const record = this.#byKey.read({ key, hashHi: hasher.hi, hashLo: hasher.lo });
    return {
      entries: record === MISSING || record === CORRUPT ? [] : [[from, values ? record : headerOf(record)]],
      damaged: record === CORRUPT ? [from] : [],
      upTo: after(from),
      voteless: this.#voteless.filter((slot) => slot === slotOfEngineKey(from)),
    };
  }

  /** Frees the memory that the entries before this engine key take. */
  discardBefore(start: Uint8Array): Promise<void> {
    return this.#inOrder(async () => this.#discardBefore(start));
  }

  async close(): Promise<void> {
    this.#isValid = false;
    this.#byKey.close();
    await this.#lastTask;
    await this.#snapshot?.close();
  }

  /** A retried request can arrive while the first is still being read. */
  #inOrder<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#lastTask.then(() => (this.#isValid ? task() : Promise.reject(noView())));
    this.#lastTask = result.catch(() => {});
    return result;
  }

  #discardBefore(start: Uint8Array): void {
    if (compareBytes(start, this.#start) <= 0) return;
    this.#start = start;
    this.#buffer = this.#buffer.slice(firstFrom(this.#buffer, start));
    if (this.#buffer.length === 0 && !this.#isExhausted && this.#filling === undefined)
      this.#snapshot?.skipTo(start);
  }

  #iterate(to: Uint8Array | undefined): RunIterator {
    let [at, isClosed] = [0, false];
    return {
      next: async (count) => {
        while (at === this.#buffer.length && !this.#isExhausted && !isClosed) {
          this.#filling ??= this.#fill(count).finally(() => {
            this.#filling = undefined;
          });
          await this.#filling;
        }
        const entries = this.#buffer.slice(at, at + count);
        if (to !== undefined) entries.length = firstFrom(entries, to);
        at += entries.length;
        return entries;
      },
      awaitsSharedWork: true,
      buffered: Infinity,
      corruptSlots: this.#snapshot!.corruptSlots,
      close: async () => {
        isClosed = true;
      },
    };
  }

  async #fill(count: number): Promise<void> {
    try {
      const entries = await this.#snapshot!.next(count);
      this.#isExhausted = entries.length < count;
      for (let i = firstFrom(entries, this.#start); i < entries.length; i++) this.#buffer.push(entries[i]!);
    } catch (error) {
      // The snapshot may have advanced past entries that it did not return.
      this.#isValid = false;
      throw error;
    }
  }
}

export function noView(): Error {
  return definite(
    'BAD_REQUEST',
    'this node has no view for the backup: it has restarted or run short of space, its storage has failed, or the backup has ended',
  );
}

/** The index of the first entry at or after the key. */
function firstFrom(entries: readonly EngineEntry[], key: Uint8Array): number {
  let low = 0;
  for (let high = entries.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (compareBytes(entries[middle]![0], key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
