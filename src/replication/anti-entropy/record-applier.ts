/**
 * Takes over records that an exchange has brought, through the replica's one way of changing a key, a few per turn of the
 * event loop so that requests are not held up.
 */

import type { Clock } from '../../ports/clock.js';
import type { KeyHasher } from '../../ring/hash.js';
import { KeyRef } from '../../ring/key-ref.js';
import { keyOfEngineKey } from '../../storage/keyspace.js';
import type { HybridClock } from '../../version/hybrid-clock.js';
import { isRecordShape, recordTime } from '../../version/record.js';
import { RecordRef } from '../../version/record-ref.js';
import { Outcomes } from '../replica/outcomes.js';
import { hasArrivedWhole } from '../replica/record-check.js';
import type { Replica } from '../replica/replica.js';
import type { KeyedRecord, KeyVersion } from './packed.js';

export interface RecordApplierOptions {
  readonly clock: Clock;
  readonly hasher: KeyHasher;
  readonly hybridClock: HybridClock;
  readonly replica: Replica;
}

/** Records applied in one turn. */
const RECORDS_PER_TURN = 32;

export class RecordApplier {
  readonly #options: RecordApplierOptions;
  readonly #key = new KeyRef();
  readonly #record = new RecordRef();

  constructor(options: RecordApplierOptions) {
    this.#options = options;
  }

  /** Whether this is a sound record of this key, which lies in this slot. */
  isValid({ engineKey, record }: KeyedRecord): boolean {
    return hasArrivedWhole(this.#options.hasher, engineKey, record) && isRecordShape(record);
  }

  /**
   * Applies valid records.
   * @returns for each, once that is known of all, whether it or something higher is in the log.
   */
  async apply(records: readonly KeyedRecord[]): Promise<boolean[]> {
    const client = new Outcomes(records.length);
    for (const [i, keyed] of records.entries()) {
      if (i > 0 && i % RECORDS_PER_TURN === 0) {
        await new Promise<void>((resolve) => this.#options.clock.defer(resolve));
      }
      this.#applyOne(keyed, client, i);
    }
    return client.all;
  }

  /** Takes out records that were deleted at the others, if they are still what is held here. */
  dropDead(versions: readonly KeyVersion[]): void {
    for (const { engineKey, time, node } of versions) {
      this.#refer(keyOfEngineKey(engineKey));
      this.#options.replica.maintenance.dropDead(this.#key, time, node);
    }
  }

  #applyOne({ engineKey, record }: KeyedRecord, client: Outcomes, id: number): void {
    const { hybridClock, replica } = this.#options;
    this.#record.setWhole(record);
    this.#refer(keyOfEngineKey(engineKey));
    hybridClock.observe(recordTime(this.#record.bytes));
    replica.apply(this.#key, this.#record, true, client, id, true);
  }

  #refer(key: Uint8Array): void {
    const { hasher } = this.#options;
    hasher.hash(key);
    this.#key.set(key, 0, key.length, hasher.hi, hasher.lo);
  }
}
