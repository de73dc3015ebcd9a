/** Transfers the records that an exchange found to differ: fetches some from the peer and pushes others to it. */

import { KvError } from '../../base/errors.ts';
import type { Slot } from '../../ring/slot.ts';
import { keyOfEngineKey, slotOfEngineKey } from '../../storage/keyspace.ts';
import { checkRecord, isTombstone } from '../../version/record.ts';
import type { Parts } from '../replica/local-parts.ts';
import type { ExchangeRpc } from './exchange-rpc.ts';
import { readWork } from './exchange-task.ts';
import { RECORDS_BYTES_MAX } from './limits.ts';
import { type KeyedRecord, type KeyVersion, keyedRecordBytes } from './packed.ts';
import type { RecordApplier } from './record-applier.ts';
import { RECORDS, RECORDS_PUSH } from './rpcs.ts';

export interface RecordMoverPorts extends Parts<'store' | 'hasher' | 'isSound' | 'scheduler'> {
  readonly applier: RecordApplier;
}

/** Keys fetched or pushed per message. */
const KEYS_PER_MESSAGE = 256;
/** Local records per storage read. Limited because records can be large. */
const READ_BATCH = 16;

export class RecordMover {
  readonly #ports: RecordMoverPorts;
  readonly #rpc: ExchangeRpc;
  /** Slots in which a record could not be transferred. */
  readonly failed = new Set<Slot>();
  fetched = 0;
  sent = 0;

  constructor(ports: RecordMoverPorts, rpc: ExchangeRpc) {
    this.#ports = ports;
    this.#rpc = rpc;
  }

  /** Fetches the records of these keys, and waits until they or newer versions are in the local log. */
  async fetch(engineKeys: readonly Uint8Array[]): Promise<void> {
    await this.#read(engineKeys, (records) => this.applyFetched(records));
  }

  /** Those of the keys for which the peer holds a tombstone. */
  async deletedOnPeer(keys: readonly KeyVersion[]): Promise<KeyVersion[]> {
    const isDeleted: boolean[] = [];
    await this.#read(
      keys.map(({ engineKey }) => engineKey),
      (records) => {
        for (const each of records) isDeleted.push(this.#hasArrived(each) && isTombstone(each.record, 0));
      },
    );
    return keys.filter((_, i) => isDeleted[i]);
  }

  async #read(
    engineKeys: readonly Uint8Array[],
    take: (records: KeyedRecord[]) => Promise<void> | void,
  ): Promise<void> {
    for (let at = 0; at < engineKeys.length;) {
      const requested = engineKeys.slice(at, at + KEYS_PER_MESSAGE);
      const slots = [...new Set(requested.map(slotOfEngineKey))];
      const { records } = await this.#rpc.read(RECORDS, slots, { keys: requested });
      if (records.length === 0 || records.length > requested.length) {
        throw this.#rpc.malformedResponse(RECORDS);
      }
      await take(records.map((record, i) => ({ engineKey: requested[i]!, record })));
      at += records.length;
    }
  }

  /** Pushes the records of these keys, and waits until they or newer versions are in the peer's log. */
  send(engineKeys: readonly Uint8Array[]): Promise<void> {
    return this.#inBatches(engineKeys, (records) => this.#push(records));
  }

  /** Pushes the records of a replica that is behind. The peer takes only those that it cannot read itself, and replies with an error. */
  offer(engineKeys: readonly Uint8Array[]): Promise<void> {
    return this.#inBatches(engineKeys, (records) =>
      this.#push(records).catch((error: unknown) => {
        if (!(error instanceof KvError) || error.code !== 'SYNCING') throw error;
      }),
    );
  }

  async #inBatches(
    engineKeys: readonly Uint8Array[],
    push: (records: readonly KeyedRecord[]) => Promise<void>,
  ): Promise<void> {
    let batch: KeyedRecord[] = [];
    let bytes = 0;
    for (let at = 0; at < engineKeys.length; at += READ_BATCH) {
      const chunk = engineKeys.slice(at, at + READ_BATCH);
      const stored = await this.#ports.store.readStored(chunk);
      await this.#ports.scheduler.turn(this.#rpc.task, readWork(stored));
      for (const [i, engineKey] of chunk.entries()) {
        const record = stored[i];
        if (record === undefined) continue; // Its tombstone has just been collected.
        const keyed = { engineKey, record };
        if (!this.#isValid(keyed)) continue;
        const size = keyedRecordBytes(keyed);
        if (batch.length > 0 && (bytes + size > RECORDS_BYTES_MAX || batch.length >= KEYS_PER_MESSAGE)) {
          await push(batch);
          batch = [];
          bytes = 0;
        }
        batch.push(keyed);
        bytes += size;
      }
    }
    if (batch.length > 0) await push(batch);
  }

  /** Applies the peer's records, and waits until they or newer versions are in the local log. */
  async applyFetched(records: readonly KeyedRecord[]): Promise<void> {
    const { applier } = this.#ports;
    const valid = records.filter((each) => this.#hasArrived(each));
    const { task, peer } = this.#rpc;
    const onStored = (bytes: number): void => {
      this.#rpc.bytesMoved += bytes;
    };
    const outcomes = await applier.apply(valid, { task, sender: peer.name, isPushed: false, onStored });
    for (const [i, each] of valid.entries()) {
      // A copy must end although its source holds a deleted value. An ordinary round reports that as a difference.
      if (outcomes[i]) this.fetched++;
      else this.#require(each, task !== 'antiEntropy' && applier.isDead(each));
    }
  }

  async #push(records: readonly KeyedRecord[]): Promise<void> {
    const { logged } = await this.#rpc.push(records);
    if (logged.length !== records.length) throw this.#rpc.malformedResponse(RECORDS_PUSH);
    for (const [i, each] of records.entries()) if (this.#require(each, logged[i] === 1)) this.sent++;
  }

  /** An empty record is corrupt on the peer, or has disappeared since it was listed. Neither proves a deletion, so the slot fails. */
  #hasArrived(fetched: KeyedRecord): boolean {
    return this.#require(fetched, fetched.record.length > 0 && this.#ports.applier.isValid(fetched));
  }

  #isValid({ engineKey, record }: KeyedRecord): boolean {
    const { hasher, isSound } = this.#ports;
    hasher.hash(keyOfEngineKey(engineKey));
    if (checkRecord(record, hasher.lo)) return true;
    isSound(engineKey, record); // Triggers repair of the corrupt record.
    this.failed.add(slotOfEngineKey(engineKey));
    return false;
  }

  /** Marks the record's slot as failed unless the condition holds. */
  #require({ engineKey }: KeyedRecord, holds: boolean): boolean {
    if (!holds) this.failed.add(slotOfEngineKey(engineKey));
    return holds;
  }
}
