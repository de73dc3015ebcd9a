/**
 * Applies the records received in an exchange through `Replica.apply`, like any other write. It applies a few per
 * turn of the scheduler, so that client requests are not delayed.
 */

import { KeyRef } from '../../ring/key-ref.ts';
import type { Slot } from '../../ring/slot.ts';
import { keyOfEngineKey, slotOfEngineKey } from '../../storage/keyspace.ts';
import { holdsRoot, isRecordShape, recordTime } from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import type { Delivery, PagedRecord, PagedRecords } from '../pages/paged-records.ts';
import type { Parts } from '../replica/local-parts.ts';
import { Outcomes } from '../replica/outcomes.ts';
import { hasArrivedIntact } from '../replica/record-check.ts';
import type { ExchangeTask } from './exchange-task.ts';
import { STEP_BYTES } from './limits.ts';
import type { KeyedRecord, KeyVersion } from './packed.ts';

export interface RecordApplierOptions
  extends Parts<'committer' | 'scheduler' | 'hasher' | 'hybridClock' | 'replica' | 'trees'> {
  readonly pagedRecords: Pick<PagedRecords, 'apply'>;
}

const STEP_RECORDS = 128;

export class RecordApplier {
  readonly #options: RecordApplierOptions;
  readonly #key = new KeyRef();
  readonly #record = new RecordRef();

  constructor(options: RecordApplierOptions) {
    this.#options = options;
  }

  /** Whether the record is well-formed, matches its checksum, and belongs to this key and slot. */
  isValid({ engineKey, record }: KeyedRecord): boolean {
    return hasArrivedIntact(this.#options.hasher, engineKey, record) && isRecordShape(record);
  }

  /**
   * Applies records that have passed {@link isValid}.
   * @returns for each record, whether it or a newer version is in the log.
   */
  async apply(records: readonly KeyedRecord[], delivery: Delivery): Promise<boolean[]> {
    const { replica, hasher } = this.#options;
    const paged: PagedRecord[] = [];
    const client = new Outcomes(records.length);
    for (let at = 0; at < records.length;) {
      let [end, bytes] = [at, 0];
      while (end < records.length && end - at < STEP_RECORDS && bytes < STEP_BYTES)
        bytes += records[end++]!.record.length;
      const loading = replica.inbox.preload(hasher, keyedRecords(records, at, end));
      if (loading !== undefined) await loading;
      await this.#options.scheduler.turn(delivery.task, { written: end - at, bytes });
      for (; at < end; at++) this.#applyOne(records[at]!, client, at, paged);
    }
    if (paged.length > 0) await this.#options.pagedRecords.apply(paged, client, delivery);
    return client.all;
  }

  /** Whether the record is a value that this replica knows to be deleted. */
  isDead({ engineKey, record }: KeyedRecord): boolean {
    this.#setKey(keyOfEngineKey(engineKey));
    return this.#options.replica.maintenance.hasCollected(this.#key, record);
  }

  /**
   * Removes records that the other replicas have deleted, unless the key has been written since, and waits for the log.
   * @returns the slots in which a removal did not take effect.
   */
  async dropDead(versions: readonly KeyVersion[], task: ExchangeTask): Promise<ReadonlySet<Slot>> {
    const { committer, replica, scheduler } = this.#options;
    const unfinished = new Set<Slot>();
    for (let at = 0; at < versions.length; at += STEP_RECORDS) {
      const step = versions.slice(at, at + STEP_RECORDS);
      await scheduler.turn(task, { written: step.length });
      const batches = step.map(({ engineKey, time, node }) => {
        this.#setKey(keyOfEngineKey(engineKey));
        return replica.maintenance.dropDead(this.#key, time, node);
      });
      const isLogged = await committer.whenCommitted();
      for (const [i, { engineKey }] of step.entries())
        if (!isLogged || batches[i] === 0) unfinished.add(slotOfEngineKey(engineKey));
    }
    return unfinished;
  }

  /** @param paged receives the record instead, if it needs pages. */
  #applyOne({ engineKey, record }: KeyedRecord, client: Outcomes, id: number, paged: PagedRecord[]): void {
    const { hybridClock, replica, trees } = this.#options;
    this.#record.setWhole(record);
    this.#setKey(keyOfEngineKey(engineKey));
    if (trees.doubtful.has(slotOfEngineKey(engineKey))) replica.maintenance.restoreIfSame(this.#key, record);
    hybridClock.observe(recordTime(this.#record.bytes));
    if (holdsRoot(record)) paged.push({ key: this.#key.copy(), record, index: id });
    else replica.apply(this.#key, this.#record, true, client, id, true);
  }

  #setKey(key: Uint8Array): void {
    const { hasher } = this.#options;
    hasher.hash(key);
    this.#key.set(key, 0, key.length, hasher.hi, hasher.lo);
  }
}

function* keyedRecords(
  records: readonly KeyedRecord[],
  from: number,
  to: number,
): Iterable<[Uint8Array, Uint8Array]> {
  for (const { engineKey, record } of records.slice(from, to)) yield [keyOfEngineKey(engineKey), record];
}
