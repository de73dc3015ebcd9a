/**
 * What a following run has written to each key of the target, or found there equal to the source. It keeps hashes instead of
 * names and values, outside the JavaScript heap: 33 to 67 bytes per key, and 16 for each field with a TTL.
 */

import { VALUE_TYPES, type ValueType } from '../../../../src/collections/collection.ts';
import { idOf, type StoreKey } from '../store.ts';
import { digestOf } from '../summary.ts';
import { type Contents, goneAtMs, isSameContents, type TimedFields } from '../timed-fields.ts';

export interface LedgerEntry extends Contents {
  readonly type: ValueType;
  readonly endsAtMs: number;
  /** This run wrote the value. */
  readonly isOwn: boolean;
}

/** The offsets in a record. A key hash of 0 marks a free one. */
const [KEY, DIGEST, ENDS_AT, FLAGS, RECORD_BYTES] = [0, 8, 16, 24, 25];
const [TYPE_MASK, OWN, FRESH, KEPT] = [0b111, 0b1000, 0b1_0000, 0b10_0000];
const USED = FRESH | KEPT;
/** Each grows by itself, so that growing takes little time and memory. */
const TABLES = 256;
const RECORDS_MIN = 16;
const LOAD_MAX = 3 / 4;

export class Ledger {
  /** The entries of each type. */
  readonly counts = new Map<ValueType, number>();
  /** Those that have had an entry. */
  readonly databases = new Set<number>();
  readonly #tables = Array.from({ length: TABLES }, () => new Table());
  /** The contents of writes with an indeterminate outcome, by key. */
  readonly #doubts = new Map<string, Contents[]>();

  #last: { readonly key?: StoreKey; readonly hash: bigint } = { hash: 0n };

  get size(): number {
    return this.#tables.reduce((sum, { size }) => sum + size, 0);
  }

  /** The values that this run has written, and that have not expired. */
  countCopies(nowMs: number): number {
    let count = 0;
    for (const { records, timed } of this.#tables)
      for (let at = 0; at < records.byteLength; at += RECORD_BYTES) {
        const hash = records.getBigUint64(at + KEY);
        if (hash === 0n || (records.getUint8(at + FLAGS) & OWN) === 0) continue;
        if (goneAtMs({ endsAtMs: records.getFloat64(at + ENDS_AT), timed: timed.get(hash) }) > nowMs) count++;
      }
    return count;
  }

  get(key: StoreKey): LedgerEntry | undefined {
    const [table, hash] = this.#locate(key);
    const { records } = table;
    const at = table.find(hash);
    if (records.getBigUint64(at + KEY) === 0n) return undefined;
    const flags = records.getUint8(at + FLAGS);
    const timed = table.timed.get(hash);
    return {
      type: VALUE_TYPES[flags & TYPE_MASK]!,
      digest: records.getBigUint64(at + DIGEST),
      endsAtMs: records.getFloat64(at + ENDS_AT),
      isOwn: (flags & OWN) !== 0,
      ...(timed && { timed }),
    };
  }

  set(key: StoreKey, { type, digest, timed, endsAtMs, isOwn }: LedgerEntry): void {
    const [table, hash] = this.#locate(key);
    this.#remove(key, table, hash);
    this.databases.add(key.database);
    const at = table.insert(hash);
    if (timed !== undefined) table.timed.set(hash, timed);
    table.records.setBigUint64(at + DIGEST, digest);
    table.records.setFloat64(at + ENDS_AT, endsAtMs);
    table.records.setUint8(at + FLAGS, VALUE_TYPES.indexOf(type) | (isOwn ? OWN : 0) | FRESH);
    this.counts.set(type, (this.counts.get(type) ?? 0) + 1);
  }

  delete(key: StoreKey): void {
    this.#remove(key, ...this.#locate(key));
  }

  /** Records that the target may have this value instead of the entry's, until the next `set` or `delete`. */
  doubt(key: StoreKey, contents: Contents): void {
    const doubts = this.#doubts.get(idOf(key)) ?? [];
    if (!doubts.some((each) => isSameContents(each, contents, 0)))
      this.#doubts.set(idOf(key), [...doubts, contents]);
  }

  /** Whether this run has written, or may have written, any value of the key. */
  knows(key: StoreKey): boolean {
    return this.get(key) !== undefined || this.#doubts.has(idOf(key));
  }

  /** A value stays the run's own while its fields expire. */
  owns(key: StoreKey, contents: Contents, lapsedUntilMs: number): boolean {
    const entry = this.get(key);
    const isSame = (written: Contents) => isSameContents(written, contents, lapsedUntilMs);
    return (entry?.isOwn && isSame(entry)) || this.#doubts.get(idOf(key))?.some(isSame) === true;
  }

  /** Begins a pass that keeps or sets the entry of every key of the target. */
  beginPass(): void {
    for (const { records } of this.#tables)
      for (let at = FLAGS; at < records.byteLength; at += RECORD_BYTES)
        records.setUint8(at, records.getUint8(at) & ~USED);
  }

  /** Returns whether the key has an entry that was set during the pass. */
  keep(key: StoreKey): boolean {
    const [table, hash] = this.#locate(key);
    const [{ records }, at] = [table, table.find(hash)];
    if (records.getBigUint64(at + KEY) === 0n) return false;
    const flags = records.getUint8(at + FLAGS);
    records.setUint8(at + FLAGS, flags | KEPT);
    return (flags & FRESH) !== 0;
  }

  /** Drops the other entries. Their keys have left the target, perhaps while no change was reported. */
  endPass(): void {
    for (const table of this.#tables)
      table.rebuild(table.records.byteLength, (flags) => {
        if ((flags & USED) === 0) this.#uncount(flags);
        return (flags & USED) !== 0;
      });
  }

  #remove(key: StoreKey, table: Table, hash: bigint): void {
    if (this.#doubts.size > 0) this.#doubts.delete(idOf(key));
    const at = table.find(hash);
    if (table.records.getBigUint64(at + KEY) === 0n) return;
    this.#uncount(table.records.getUint8(at + FLAGS));
    table.remove(at);
  }

  #uncount(flags: number): void {
    const type = VALUE_TYPES[flags & TYPE_MASK]!;
    this.counts.set(type, this.counts.get(type)! - 1);
  }

  #locate(key: StoreKey): [Table, bigint] {
    // One update asks about its key several times in a row.
    if (this.#last.key !== key) this.#last = { key, hash: digestOf(idOf(key)) || 1n };
    const { hash } = this.#last;
    return [this.#tables[Number(hash >> 56n)]!, hash];
  }
}

/** A hash table with linear probing. Positions are byte offsets. */
class Table {
  records = new DataView(new ArrayBuffer(RECORDS_MIN * RECORD_BYTES));
  size = 0;
  /** By the hash of the key. */
  readonly timed = new Map<bigint, TimedFields>();

  /** The position of the hash's record, or else of the free record where it belongs. */
  find(hash: bigint): number {
    for (let at = this.#homeOf(hash); ; at = this.#after(at)) {
      const found = this.records.getBigUint64(at + KEY);
      if (found === hash || found === 0n) return at;
    }
  }

  /** The hash must be absent. */
  insert(hash: bigint): number {
    const { byteLength } = this.records;
    if ((this.size + 1) * RECORD_BYTES > byteLength * LOAD_MAX) this.rebuild(2 * byteLength, () => true);
    const at = this.find(hash);
    this.records.setBigUint64(at + KEY, hash);
    this.size += 1;
    return at;
  }

  /** Inserts the records behind the freed one again, because a search ends at the first free record. */
  remove(position: number): void {
    const { records } = this;
    this.timed.delete(records.getBigUint64(position + KEY));
    records.setBigUint64(position + KEY, 0n);
    this.size -= 1;
    for (let at = this.#after(position); records.getBigUint64(at + KEY) !== 0n; at = this.#after(at)) {
      const to = this.find(records.getBigUint64(at + KEY));
      if (to === at) continue;
      this.#copy(records, at, to);
      records.setBigUint64(at + KEY, 0n);
    }
  }

  rebuild(byteLength: number, keeps: (flags: number) => boolean): void {
    const old = this.records;
    [this.records, this.size] = [new DataView(new ArrayBuffer(byteLength)), 0];
    for (let at = 0; at < old.byteLength; at += RECORD_BYTES) {
      const hash = old.getBigUint64(at + KEY);
      if (hash === 0n) continue;
      if (keeps(old.getUint8(at + FLAGS))) {
        this.#copy(old, at, this.find(hash));
        this.size += 1;
      } else this.timed.delete(hash);
    }
  }

  #copy(from: DataView, at: number, to: number): void {
    for (const field of [KEY, DIGEST, ENDS_AT])
      this.records.setBigUint64(to + field, from.getBigUint64(at + field));
    this.records.setUint8(to + FLAGS, from.getUint8(at + FLAGS));
  }

  #homeOf(hash: bigint): number {
    return (Number(hash & 0xffff_ffffn) % (this.records.byteLength / RECORD_BYTES)) * RECORD_BYTES;
  }

  #after(at: number): number {
    return (at + RECORD_BYTES) % this.records.byteLength;
  }
}
