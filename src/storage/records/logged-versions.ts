/**
 * The versions of records that are in the log but not in the cache, so that a replica can overwrite such a record, or confirm its
 * version, without reading it (`src/docs/storage.md`). This file does no I/O.
 *
 * **An entry describes its key's newest record, which is in the log.** The record store deletes the entry whenever the key changes
 * or turns out to be corrupt. Any entry may be missing, and only plain records get one.
 *
 * Entries are found by the key's public hash, because that is all that a comparison names. Clients can construct collisions of that
 * hash, so a lookup by key also checks a secret one. Colliding keys take each other's entry.
 */
import type { Random } from '../../ports/random.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { SLOT_COUNT, slotOf } from '../../ring/slot.ts';
import {
  isPlain,
  isTombstone,
  RECORD_HEADER_BYTES_MAX,
  recordExpiryMs,
  recordNode,
  recordTimeHigh,
  recordTimeLow,
  setRecordVersion,
  writeHeader,
} from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import { isSharedVersion } from '../../version/version.ts';
import { SecretHash } from '../secret-hash.ts';
import { TableMemory } from '../tables/table-memory.ts';
import { finish } from '../trees/tree-hash.ts';
import { VersionTable } from './version-table.ts';

// The words of an entry, after its tag.
const SECRET_A = 1;
const SECRET_B = 2;
const NODE = 3;
const TIME_LOW = 4;
const EXPIRY_LOW = 5;
/** From the lowest bit: 21 high bits of the time, the tombstone flag, and 10 high bits of the expiry. */
const HIGH_BITS = 6;
const TOMBSTONE = 1 << 21;
const TIME_HIGH_MASK = TOMBSTONE - 1;
const EXPIRY_SHIFT = 22;
/** In the year 2109. */
const EXPIRY_MS_LIMIT = 2 ** 42;
const WORD = 2 ** 32;

/** Reads a snapshot of some slots into the tables. */
export interface VersionLoad {
  readonly first: number;
  readonly end: number;
  /** The low hash halves of the keys that have changed since it began. */
  readonly changed: Set<number>;
}

export class LoggedVersions {
  /** The header that {@link find} has found. It has no valid checksum. */
  readonly header = new RecordRef().setWhole(new Uint8Array(RECORD_HEADER_BYTES_MAX));
  /** Slots whose stored records have not been read since their entries were dropped. */
  readonly unloaded = new Set<number>();
  /** From this size on, no table grows. */
  limitBytes = 0;
  readonly #tables: (VersionTable | undefined)[] = new Array(SLOT_COUNT).fill(undefined);
  readonly #memory = new TableMemory();
  readonly #secretHash: SecretHash;
  /** Keeps clients from choosing keys that form one long run. Drawn with the first entry. */
  #tagSeed = 0;
  #load: VersionLoad | undefined;

  constructor(random: Random) {
    this.#secretHash = new SecretHash(random);
    this.clear();
  }

  get bytes(): number {
    return this.#memory.bytes;
  }

  get hasRoom(): boolean {
    return this.#memory.bytes < this.limitBytes;
  }

  /** Whether the key has an entry. If so, {@link header} has its version, its expiry and whether it is a tombstone. */
  find({ hashHi, hashLo, bytes, start, length }: KeyRef): boolean {
    const table = this.#tableOf(slotOf(hashHi));
    const at = table === undefined ? -1 : table.find(this.#tagOf(hashLo));
    if (at < 0) return false;
    const { words } = table!;
    const { a, b } = this.#secretHash.of(bytes, start, length);
    if (words[at + SECRET_A] !== a || words[at + SECRET_B] !== b) return false;
    const bits = words[at + HIGH_BITS]!;
    const expiryMs = (bits >>> EXPIRY_SHIFT) * WORD + (words[at + EXPIRY_LOW]! >>> 0);
    writeHeader(this.header, (bits & TOMBSTONE) !== 0, expiryMs);
    setRecordVersion(this.header, timeAt(words, at), words[at + NODE]! >>> 0);
    return true;
  }

  /** Whether the key with this hash has this version. The version must identify the key, so a shared one is never found. */
  has(hashHi: number, hashLo: number, time: number, node: number): boolean {
    if (isSharedVersion(node)) return false;
    const table = this.#tableOf(slotOf(hashHi));
    const at = table === undefined ? -1 : table.find(this.#tagOf(hashLo));
    return at >= 0 && table!.words[at + NODE] === (node | 0) && timeAt(table!.words, at) === time;
  }

  /** @param record the key's newest record, or its header. It must be in the log. @param expected the slot's final number of entries, if it is known. */
  set(key: KeyRef, record: Uint8Array, start: number, expected = 0): void {
    const expiryMs = recordExpiryMs(record, start);
    if (!isPlain(record, start) || expiryMs >= EXPIRY_MS_LIMIT) return;
    const table = this.#tableWithRoom(slotOf(key.hashHi), expected);
    if (table === undefined) return;
    const { a, b } = this.#secretHash.of(key.bytes, key.start, key.length);
    const tag = this.#tagOf(key.hashLo);
    if (tag === 0) return;
    const at = table.add(tag);
    const { words } = table;
    words[at + SECRET_A] = a;
    words[at + SECRET_B] = b;
    words[at + NODE] = recordNode(record, start);
    words[at + TIME_LOW] = recordTimeLow(record, start);
    words[at + EXPIRY_LOW] = expiryMs;
    words[at + HIGH_BITS] =
      recordTimeHigh(record, start) |
      (isTombstone(record, start) ? TOMBSTONE : 0) |
      ((expiryMs / WORD) << EXPIRY_SHIFT);
  }

  /** The key's record has changed, or is corrupt. */
  delete(hashHi: number, hashLo: number): void {
    const slot = slotOf(hashHi);
    if (this.#isLoading(slot)) this.#load!.changed.add(hashLo | 0);
    const table = this.#tableOf(slot);
    const at = table === undefined ? -1 : table.find(this.#tagOf(hashLo));
    if (at < 0) return;
    table!.delete(at);
    if (table!.isSparse) this.#resize(table!);
  }

  forgetSlot(slot: number): void {
    if (this.#isLoading(slot)) this.#load = undefined;
    this.#tables[slot]?.free();
    this.#tables[slot] = undefined;
    this.unloaded.add(slot);
  }

  /** Drops all entries, and returns their memory to the operating system. */
  clear(): void {
    for (let slot = 0; slot < SLOT_COUNT; slot++) this.forgetSlot(slot);
    this.#memory.release();
  }

  /** Replaces any other load. Take the snapshot once everything that is queued now has committed. */
  beginLoad(first: number, end: number): VersionLoad {
    this.#load = { first, end, changed: new Set() };
    return this.#load;
  }

  /** Whether the key's record in the snapshot is still its newest, and no entries were dropped meanwhile. */
  isUnchanged(load: VersionLoad, key: KeyRef): boolean {
    return load === this.#load && !load.changed.has(key.hashLo | 0);
  }

  endLoad(load: VersionLoad, isComplete: boolean): void {
    if (load !== this.#load) return;
    this.#load = undefined;
    if (isComplete) for (let slot = load.first; slot < load.end; slot++) this.unloaded.delete(slot);
  }

  /** A node whose records all fit in the cache never has an entry, and need not load the slot's. */
  #tableOf(slot: number): VersionTable | undefined {
    return this.#tagSeed === 0 ? undefined : this.#tables[slot];
  }

  #isLoading(slot: number): boolean {
    return this.#load !== undefined && slot >= this.#load.first && slot < this.#load.end;
  }

  /** A permutation, so keys share a tag only if they share this half of their hash. */
  #tagOf(hashLo: number): number {
    return finish(hashLo ^ this.#tagSeed);
  }

  #tableWithRoom(slot: number, expected: number): VersionTable | undefined {
    let table = this.#tables[slot];
    if (table?.isFull === false) return table;
    if (!this.hasRoom) return undefined;
    this.#tagSeed ||= this.#secretHash.of(this.header.bytes, 0, 0).a | 1;
    table ??= new VersionTable(this.#memory);
    this.#tables[slot] = table;
    this.#resize(table, expected);
    return table;
  }

  #resize(table: VersionTable, expected = 0): void {
    table.move(expected);
    this.#memory.compact(this.#tables);
  }
}

function timeAt(words: Int32Array, at: number): number {
  return (words[at + HIGH_BITS]! & TIME_HIGH_MASK) * WORD + (words[at + TIME_LOW]! >>> 0);
}
