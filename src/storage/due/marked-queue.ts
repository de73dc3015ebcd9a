/** A queue for the log engine, whose index has a due mark for each key. It takes no memory, and sees only committed records. */
import { copyBytes } from '../../base/bytes.js';
import { type DueKind, type DueQuery, FIELD_TTL, KEY_TTL, TOMBSTONE } from '../../ports/due-entries.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import type { KeyHasher } from '../../ring/hash.js';
import type { KeyRef } from '../../ring/key-ref.js';
import { hasDueTime, isTombstone } from '../../version/record.js';
import { timeToWallMs } from '../../version/version.js';
import { EngineKey, keyOfEngineKey } from '../keyspace.js';
import type { SlotTrees } from '../trees/slot-trees.js';
import { DueKey, DueQueue, dueOf, type QueueKind } from './due-queue.js';

export interface MarkedParts {
  readonly engine: Pick<StorageEngine, 'due'>;
  readonly hasher: KeyHasher;
}

export class MarkedQueue extends DueQueue {
  readonly #parts: MarkedParts;
  readonly #engineKey = new EngineKey();

  constructor(trees: SlotTrees, kind: QueueKind, parts: MarkedParts) {
    super(trees, kind);
    this.#parts = parts;
  }

  override get bytes(): number {
    return 0;
  }

  override hasKeyTtl(key: KeyRef): boolean | undefined {
    const kind = this.#parts.engine.due?.kindOf(this.#storedName(key));
    if (kind === FIELD_TTL) return undefined;
    return kind === KEY_TTL || (this.knowsAllOf(key) ? false : undefined);
  }

  override fill(key: KeyRef, record: Uint8Array): void {
    this.#parts.engine.due?.fill(this.#storedName(key), record);
  }

  protected override count(slot: number, limit: number, byFields: boolean): number | undefined {
    return this.#parts.engine.due?.count(this.#kindOf(byFields), this.#queryOf(slot, limit));
  }

  /** A slot with an unreadable entry must be read whole, which reports the damage. */
  protected override async list(
    slots: readonly number[],
    limits: readonly number[],
    byFields: boolean,
  ): Promise<(DueKey[] | undefined)[]> {
    const { engine, hasher } = this.#parts;
    const lists = slots.map((): DueKey[] | undefined => engine.due && []);
    const queries = slots.map((slot, i) => this.#queryOf(slot, limits[i]!));
    await engine.due?.read(this.#kindOf(byFields), queries, (i, entry) => {
      if (entry === undefined) lists[i] = undefined;
      else if (this.#isOfKind(entry.head) && dueOf(entry.head, 0) <= limits[i]!)
        lists[i]?.push(DueKey.of(hasher, copyBytes(keyOfEngineKey(entry.key)), entry.head));
    });
    return lists;
  }

  #isOfKind(record: Uint8Array): boolean {
    return this.kind === 'tombstones' ? isTombstone(record) : !isTombstone(record) && hasDueTime(record);
  }

  #kindOf(byFields: boolean): DueKind {
    return this.kind === 'tombstones' ? TOMBSTONE : byFields ? FIELD_TTL : KEY_TTL;
  }

  #queryOf(slot: number, limit: number): DueQuery {
    return { slot, untilMs: this.kind === 'tombstones' ? timeToWallMs(limit) : limit };
  }

  #storedName({ hashHi, bytes, start, length }: KeyRef): Uint8Array {
    return this.#engineKey.of(hashHi, bytes, start, length);
  }
}
