/**
 * For each slot, the number of keys in databases 1 to 15. The Merkle trees update these counts with their own, which cover
 * all databases, so they are valid for exactly the slots whose trees are built. A database takes 32 KiB from its first key on.
 */
import { viewOf } from '../../base/bytes.ts';
import { DATABASE_COUNT } from '../../base/databases.ts';
import { SLOT_COUNT } from '../../ring/slot.ts';
import { hasDueTime, isTombstone } from '../../version/record.ts';

/** A table has two u32 per slot: the records that are not tombstones, and those with an expiry. */
export const SLOT_COUNTS_BYTES = 8;
export const COUNT_TABLE_BYTES = SLOT_COUNT * SLOT_COUNTS_BYTES;

const ENCODED_BYTES = 1 + COUNT_TABLE_BYTES;

export class DatabaseCounts {
  readonly #tables = new Map<number, DataView>();

  get bytes(): number {
    return this.#tables.size * COUNT_TABLE_BYTES;
  }

  /** Adds a record to the counts (1) or subtracts it (−1). */
  count(database: number, slot: number, bytes: Uint8Array, start: number, change: 1 | -1): void {
    let table = this.#tables.get(database);
    if (table === undefined) {
      table = new DataView(new ArrayBuffer(COUNT_TABLE_BYTES));
      this.#tables.set(database, table);
    }
    const at = slot * SLOT_COUNTS_BYTES;
    if (!isTombstone(bytes, start)) table.setUint32(at, table.getUint32(at) + change);
    if (hasDueTime(bytes, start)) table.setUint32(at + 4, table.getUint32(at + 4) + change);
  }

  clear(slot: number): void {
    for (const table of this.#tables.values()) table.setFloat64(slot * SLOT_COUNTS_BYTES, 0);
  }

  /** A copy of the tables, each after its database's number. Empty databases are left out, and their tables are released. */
  encode(): Uint8Array {
    for (const [database, { buffer }] of this.#tables)
      if (new Uint32Array(buffer).every((count) => count === 0)) this.#tables.delete(database);
    const encoded = new Uint8Array(this.#tables.size * ENCODED_BYTES);
    for (const [i, [database, { buffer }]] of [...this.#tables].entries()) {
      encoded[i * ENCODED_BYTES] = database;
      encoded.set(new Uint8Array(buffer), i * ENCODED_BYTES + 1);
    }
    return encoded;
  }

  /** Installs the tables of a checkpoint. */
  restore(tables: ReadonlyMap<number, DataView>): void {
    for (const [database, { buffer, byteOffset }] of tables)
      this.#tables.set(database, new DataView(buffer.slice(byteOffset, byteOffset + COUNT_TABLE_BYTES)));
  }
}

/** Views of the tables in the result of {@link DatabaseCounts.encode}, by database; undefined if it is malformed. */
export function decodeCountTables(encoded: Uint8Array): Map<number, DataView> | undefined {
  if (encoded.length % ENCODED_BYTES !== 0) return undefined;
  const tables = new Map<number, DataView>();
  for (let at = 0; at < encoded.length; at += ENCODED_BYTES) {
    const database = encoded[at]!;
    if (database === 0 || database >= DATABASE_COUNT) return undefined;
    tables.set(database, viewOf(encoded.subarray(at + 1, at + ENCODED_BYTES)));
  }
  return tables;
}
