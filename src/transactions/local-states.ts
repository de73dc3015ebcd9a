/** The states of keys in this node's own replica. They may be stale or uncommitted, so they serve only as predictions. */
import { ABSENT, type FoundKey, foundByRead } from '../ops/key-view.js';
import { COLD, COMMITTED, QUEUED, type RecordStore } from '../storage/record-store.js';
import { NO_VERSION } from '../version/version.js';
import type { Registers } from './registers.js';

export type LocalRecords = Pick<RecordStore, 'find' | 'findForRead' | 'bytes' | 'start' | 'length'>;

const NO_RECORD: FoundKey = { ...ABSENT, version: NO_VERSION };

export class LocalStates {
  readonly #records: LocalRecords;
  readonly #registers: Registers;

  constructor(records: LocalRecords, registers: Registers) {
    this.#records = records;
    this.#registers = registers;
  }

  /**
   * @param mayBlock asked if the read would wait for the disk. If it may not, the key counts as absent.
   * @returns undefined if the key is locked, or this node is not its replica. The value is valid until the next call.
   */
  peek(key: Uint8Array, mayBlock?: () => boolean): FoundKey | undefined {
    if (!this.#registers.isLocal(key)) return undefined;
    const records = this.#records;
    const { hashHi, hashLo } = this.#registers.keyRef(key);
    let state = records.findForRead(hashHi, hashLo, key, 0, key.length);
    if (state === COLD && mayBlock?.()) state = records.find(hashHi, hashLo, key, 0, key.length);
    if (state !== COMMITTED && state !== QUEUED) return NO_RECORD;
    const found = foundByRead(records.bytes, records.start, records.length);
    return found.isProvisional === true ? undefined : found;
  }
}
