/** What this node knows of keys without asking another. It may be stale or uncommitted, so it serves only as a prediction. */
import { latin1Bytes } from '../base/bytes.ts';
import { ABSENT, type FoundKey, foundByRead } from '../ops/key-view.ts';
import { COLD, CORRUPT, MISSING, type RecordStore } from '../storage/records/record-store.ts';
import { NO_VERSION } from '../version/version.ts';
import type { Registers } from './protocol/registers.ts';
import type { RememberedStates } from './protocol/remembered-states.ts';

export type LocalRecords = Pick<
  RecordStore,
  'find' | 'findForRead' | 'isCold' | 'bytes' | 'start' | 'length'
>;

const NO_RECORD: FoundKey = { ...ABSENT, version: NO_VERSION };
/** The guess for a key of which nothing is known: most undeclared keys of that kind are new. */
export const UNKNOWN: FoundKey = { ...NO_RECORD };

export class LocalStates {
  readonly #records: LocalRecords;
  readonly #registers: Registers;
  readonly #remembered: RememberedStates;

  constructor(records: LocalRecords, registers: Registers, remembered: RememberedStates) {
    this.#records = records;
    this.#registers = registers;
    this.#remembered = remembered;
  }

  /**
   * @param mayBlock asked if the record is too large to read at once, or the turn's reads are used up. If it may not, or the files are
   *   cold, the key is {@link UNKNOWN}.
   * @returns undefined if the key is locked in this node's replica. The value is valid until the next call.
   */
  peek(key: Uint8Array, mayBlock?: () => boolean): FoundKey | undefined {
    if (!this.#registers.isLocal(key)) return this.#remembered.get(key) ?? UNKNOWN;
    const records = this.#records;
    const { hashHi, hashLo } = this.#registers.keyRef(key);
    let state = records.findForRead(hashHi, hashLo, key, 0, key.length);
    if (state === COLD && !records.isCold && mayBlock?.())
      state = records.find(hashHi, hashLo, key, 0, key.length);
    if (state === COLD || state === CORRUPT) return UNKNOWN;
    if (state === MISSING) return NO_RECORD;
    const found = foundByRead(records.bytes, records.start, records.length);
    return found.isProvisional === true ? undefined : found;
  }

  /** Remembers those that this node does not store. @param states by key in Latin-1. */
  learn(states: ReadonlyMap<string, FoundKey>): void {
    for (const [name, state] of states)
      if (!this.#registers.isLocal(latin1Bytes(name))) this.#remembered.set(name, state);
  }
}
