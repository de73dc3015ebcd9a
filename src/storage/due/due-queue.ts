/**
 * The tombstones of all slots, or their expiring records, and whether all of a slot's are known. The engine's index has a due mark for
 * each key, so a queue takes no memory, and sees only committed records.
 */
import { copyBytes } from '../../base/bytes.ts';
import { type DueKind, type DueQuery, FIELD_TTL, KEY_TTL, TOMBSTONE } from '../../ports/due-entries.ts';
import type { StorageEngine } from '../../ports/storage-engine.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { SLOT_COUNT, slotOf } from '../../ring/slot.ts';
import {
  hasDueTime,
  hasFieldTtls,
  isTombstone,
  recordDueMs,
  recordExpiryMs,
  recordNode,
  recordTime,
} from '../../version/record.ts';
import { timeToWallMs } from '../../version/version.ts';
import { EngineKey, keyOfEngineKey } from '../keyspace.ts';
import type { SlotTrees } from '../trees/slot-trees.ts';

/** A key whose record was due when it was listed. */
export class DueKey extends KeyRef {
  due = 0;
  /** For a tombstone, the node part of its version. */
  node = 0;

  /** @param name is not copied. */
  static of(hasher: KeyHasher, name: Uint8Array, record: Uint8Array): DueKey {
    const key = new DueKey();
    hasher.hash(name);
    key.set(name, 0, name.length, hasher.hi, hasher.lo);
    key.due = dueOf(record, 0);
    key.node = recordNode(record);
    return key;
  }
}

/** Tombstones are due by version time, and expiring records by milliseconds since 1970. */
type QueueKind = 'tombstones' | 'expiring';

export interface DueParts {
  readonly engine: Pick<StorageEngine, 'due'>;
  readonly hasher: KeyHasher;
}

export class DueQueue {
  readonly #trees: SlotTrees;
  readonly #kind: QueueKind;
  readonly #parts: DueParts;
  readonly #engineKey = new EngineKey();
  /** Slots in which every record has its due mark. */
  readonly #isFilled = new Uint8Array(SLOT_COUNT);

  constructor(trees: SlotTrees, kind: QueueKind, parts: DueParts) {
    this.#trees = trees;
    this.#kind = kind;
    this.#parts = parts;
  }

  /**
   * About the number of the slot's keys that are due at or before `limit`; undefined if the slot must be read.
   * @param byFields counts the hashes whose fields are due before the key itself, and not the other keys.
   */
  countDue(slot: number, limit: number, byFields = false): number | undefined {
    if (this.#isNoneDue(slot, limit)) return 0;
    if (this.#isFilled[slot] === 0) return undefined;
    return this.#parts.engine.due?.count(this.#kindOf(byFields), this.#queryOf(slot, limit));
  }

  /**
   * For each slot, the keys that are due by its limit, or undefined as above. They are chosen before the call returns.
   * A slot with an unreadable entry must be read whole too, which reports the damage.
   */
  async listDue(
    slots: readonly number[],
    limits: readonly number[],
    byFields = false,
  ): Promise<(DueKey[] | undefined)[]> {
    const lists = slots.map((slot, i): DueKey[] | undefined =>
      this.#isNoneDue(slot, limits[i]!) ? [] : undefined,
    );
    const { engine, hasher } = this.#parts;
    const known = [...slots.keys()].filter((i) => lists[i] === undefined && this.#isFilled[slots[i]!] === 1);
    for (const i of known) lists[i] = engine.due && [];
    const queries = known.map((i) => this.#queryOf(slots[i]!, limits[i]!));
    await engine.due?.read(this.#kindOf(byFields), queries, (query, entry) => {
      const i = known[query]!;
      if (entry === undefined) lists[i] = undefined;
      else if (this.#isOfKind(entry.head) && dueOf(entry.head, 0) <= limits[i]!)
        lists[i]?.push(DueKey.of(hasher, copyBytes(keyOfEngineKey(entry.key)), entry.head));
    });
    return lists;
  }

  /** Whether the key itself has a TTL; undefined if its record must be read. It may be out of date. */
  hasKeyTtl(key: KeyRef): boolean | undefined {
    const kind = this.#parts.engine.due?.kindOf(this.#storedName(key));
    if (kind === FIELD_TTL) return undefined;
    if (kind === KEY_TTL) return true;
    const slot = slotOf(key.hashHi);
    return this.#isNoneDue(slot, Infinity) || this.#isFilled[slot] === 1 ? false : undefined;
  }

  /** The key has got a record of this kind. If the slot has no other, all are known. Call it after the slot's tree has been updated. */
  onRecord(key: KeyRef): void {
    const slot = slotOf(key.hashHi);
    if (this.#countIn(slot) === 1 && this.#trees.isBuilt(slot)) this.finishFilling(slot);
  }

  beginFilling(slot: number): void {
    this.#isFilled[slot] = 0;
  }

  /** Adds a record from a snapshot. An existing mark is at least as new. */
  fill(key: KeyRef, record: Uint8Array): void {
    this.#parts.engine.due?.fill(this.#storedName(key), record);
  }

  finishFilling(slot: number): void {
    this.#isFilled[slot] = 1;
  }

  forgetAll(): void {
    this.#isFilled.fill(0);
  }

  /** The number of the slot's records of this kind, from its tree. */
  #countIn(slot: number): number {
    return this.#kind === 'tombstones' ? this.#trees.tombstonesIn(slot) : this.#trees.expiringIn(slot);
  }

  #isOfKind(record: Uint8Array): boolean {
    return this.#kind === 'tombstones' ? isTombstone(record) : !isTombstone(record) && hasDueTime(record);
  }

  #kindOf(byFields: boolean): DueKind {
    return this.#kind === 'tombstones' ? TOMBSTONE : byFields ? FIELD_TTL : KEY_TTL;
  }

  #queryOf(slot: number, limit: number): DueQuery {
    return { slot, untilMs: this.#kind === 'tombstones' ? timeToWallMs(limit) : limit };
  }

  #storedName({ hashHi, bytes, start, length }: KeyRef): Uint8Array {
    return this.#engineKey.of(hashHi, bytes, start, length);
  }

  #isNoneDue(slot: number, limit: number): boolean {
    if (!this.#trees.isBuilt(slot)) return false;
    return (
      this.#countIn(slot) === 0 || (this.#kind === 'expiring' && limit < this.#trees.lowestExpiryMs(slot))
    );
  }
}

/** The time at which a tombstone or an expiring record is due in its queue. */
function dueOf(bytes: Uint8Array, start: number): number {
  return isTombstone(bytes, start) ? recordTime(bytes, start) : recordDueMs(bytes, start);
}

/** Whether the record is a hash whose fields are due by `untilMs`, and before the key itself. */
export function isDueByFields(bytes: Uint8Array, start: number, untilMs: number): boolean {
  if (!hasFieldTtls(bytes, start)) return false;
  const dueMs = recordDueMs(bytes, start);
  return dueMs <= untilMs && dueMs !== recordExpiryMs(bytes, start);
}
