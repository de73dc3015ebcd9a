/**
 * The Merkle trees that anti-entropy compares: one per slot, held in memory and updated on every write.
 *
 * A tree has 64 leaves of 64 bits. A leaf is the XOR, over its records, of a hash of (key hash, version). Eight leaves
 * XOR into a group, and eight groups into the root. A write therefore XORs the old version out and the new one in, in
 * any order and without reading other records. Groups and roots are computed on demand. A version identifies its
 * record, so values and flags are not hashed. Each slot also has record counts, which tombstone GC uses.
 *
 * A tree is *not built*, *building* (`tree-builder.ts` is reading the slot, and concurrent writes are buffered) or
 * *built*. This file does no I/O. The hash is part of the wire and disk formats and must never change
 * (`../wire/PEERS.md` has a worked example).
 */

import { assert } from '../../base/errors.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { TAG_COUNT } from '../../ring/scan-position.ts';
import { SLOT_COUNT, type Slot, slotOf } from '../../ring/slot.ts';
import {
  hasDueTime,
  headerOf,
  isTombstone,
  isTransient,
  recordDueMs,
  recordNode,
  recordTimeHigh,
  recordTimeLow,
} from '../../version/record.ts';
import { DatabaseCounts, SLOT_COUNTS_BYTES } from './database-counts.ts';
import { RecordCounts, type RecordTotals } from './record-counts.ts';
import { finish, mixLaneA, mixLaneB } from './tree-hash.ts';
import type { YoungHashes } from './young-hashes.ts';

/** Leaves of a slot's tree, and groups of leaves. */
export const LEAF_COUNT = 64;
export const GROUP_COUNT = 8;
export const LEAVES_PER_GROUP = LEAF_COUNT / GROUP_COUNT;
/** Bytes of a leaf, a group or a root. */
export const TREE_HASH_BYTES = 8;

/** Slots per page. A page is the unit of allocation and of checkpointing. */
export const PAGE_SLOTS = 64;
export const PAGE_COUNT = SLOT_COUNT / PAGE_SLOTS;

// A slot's row, in words: root, three counts, groups, leaves. Only checkpoints use these counts.
const RECORDS_AT = 2;
const TOMBSTONES_AT = 3;
const EXPIRING_AT = 4;
const GROUPS_AT = 5;
const LEAVES_AT = GROUPS_AT + GROUP_COUNT * 2;
const ROW_WORDS = LEAVES_AT + LEAF_COUNT * 2;
export const PAGE_WORDS = PAGE_SLOTS * ROW_WORDS;

/** A leaf's number is the six bits of the key's hash below those of the slot. */
const LEAF_SHIFT = 14;

/** A pending leaf update: the upper half of the key's hash, and the two words to XOR into the leaf. */
const CHANGE_WORDS = 3;
const CHANGES_MAX = 4096;

const NOT_BUILT = 0;
const BUILDING = 1;
const BUILT = 2;

const SEED_A = 0x9747b28c | 0;
const SEED_B = 0x5bd1e995;

export type TreeKey = Pick<KeyRef, 'hashHi' | 'hashLo' | 'database' | 'id'>;

/** The newest write to a key while its slot is being built. The header has the record's version and flags. */
interface BufferedWrite {
  readonly hashHi: number;
  readonly hashLo: number;
  readonly database: number;
  /** Undefined if the record was removed. */
  readonly header: Uint8Array | undefined;
}

/** The record counts of a slot. */
export interface SlotCounts {
  readonly records: number;
  readonly tombstones: number;
  /** Records with an expiry. */
  readonly expiring: number;
  /**
   * A lower bound on the expiries in the slot, in milliseconds since 1970, or Infinity if there are none. The record
   * that set the bound may be gone.
   */
  readonly lowestExpiryMs: number;
}

export class SlotTrees {
  readonly databases = new DatabaseCounts();
  /** The slots *in doubt*: their last build failed, because it met an entry that it could not read. */
  readonly doubtful = new Set<Slot>();
  readonly #counts = new RecordCounts();
  readonly #pages: (Uint32Array | undefined)[] = new Array(PAGE_COUNT).fill(undefined);
  readonly #states = new Uint8Array(SLOT_COUNT);
  /** Slots whose groups and root must be recomputed from their leaves. */
  readonly #isStale = new Uint8Array(SLOT_COUNT);
  readonly #lowestExpiryMs = new Float64Array(SLOT_COUNT).fill(Infinity);
  /** Leaf updates are applied in batches, which share the misses in the CPU's caches and TLB. */
  readonly #changes = new Uint32Array(CHANGES_MAX * CHANGE_WORDS);
  #changesEnd = 0;
  #builtCount = 0;
  /** Slots that are being built, and to which a stored record has been added. */
  readonly #hasAdded = new Uint8Array(SLOT_COUNT);
  /** Writes to slots that are being built, by slot and then by key. */
  readonly #bufferedWrites = new Map<number, Map<string, BufferedWrite>>();
  // The last computed hash, returned in fields to avoid an allocation.
  #hashA = 0;
  #hashB = 0;
  readonly #version = new Int32Array(3);
  readonly #young: YoungHashes | undefined;

  /** @param young needed only for {@link digestUpTo}. */
  constructor(young?: YoungHashes) {
    this.#young = young;
  }

  /** Number of built trees. */
  get builtCount(): number {
    return this.#builtCount;
  }

  /** The sums over all slots, built or not. */
  get totals(): RecordTotals {
    return this.#counts.totals;
  }

  /** Memory used: at most 4 MB and the counts of {@link databases}, regardless of the number of keys. */
  get bytes(): number {
    const pages = this.#pages.reduce((sum, page) => sum + (page?.byteLength ?? 0), 0);
    return (
      pages +
      this.#counts.bytes +
      this.databases.bytes +
      this.#states.byteLength +
      this.#changes.byteLength +
      this.#lowestExpiryMs.byteLength +
      (this.#young?.bytes ?? 0)
    );
  }

  isBuilt(slot: number): boolean {
    return this.#states[slot] === BUILT;
  }

  /**
   * Replaces one record with another. Each is given as a buffer and an offset, where −1 means no record. This runs for
   * every write, so it allocates only on the first use of a page and while the slot is being built.
   */
  replace(
    key: TreeKey,
    oldBytes: Uint8Array,
    oldStart: number,
    newBytes: Uint8Array,
    newStart: number,
  ): void {
    // Signed halves need no boxing.
    const hashHi = key.hashHi | 0;
    const slot = slotOf(hashHi);
    const state = this.#states[slot];
    if (state === NOT_BUILT) return;
    // Once records are being added, the snapshot holds exactly the old record of a key without a buffered write. It may
    // have been added already, so it must be taken out; the order does not matter.
    if (state === BUILDING && (this.#hasAdded[slot] === 0 || this.#isBuffered(slot, key)))
      this.#bufferWrite(slot, key, newBytes, newStart);
    else this.#swap(slot, hashHi, key.hashLo | 0, oldBytes, oldStart, newBytes, newStart, key.database);
  }

  #isBuffered(slot: number, key: TreeKey): boolean {
    return this.#bufferedWrites.get(slot)?.has(key.id()) === true;
  }

  /** The root of a slot, in two halves; 0 and 0 when it is empty. */
  rootHi(slot: number): number {
    this.#refresh(slot);
    return this.#word(slot, 0);
  }

  rootLo(slot: number): number {
    this.#refresh(slot);
    return this.#word(slot, 1);
  }

  /** The groups of a slot, 8 bytes each. */
  groups(slot: number): Uint8Array {
    this.#refresh(slot);
    return this.#copy(slot, GROUPS_AT, GROUP_COUNT);
  }

  /** The leaves of one group of a slot, 8 bytes each. */
  leaves(slot: number, group: number): Uint8Array {
    this.#applyChanges();
    return this.#copy(slot, LEAVES_AT + group * LEAVES_PER_GROUP * 2, LEAVES_PER_GROUP);
  }

  /** One hash over the roots of these slots, in this order: 8 bytes. */
  digest(slots: readonly number[]): Uint8Array {
    let a = slots.length;
    let b = ~slots.length;
    for (const slot of slots) {
      this.#refresh(slot);
      const words = this.#page(slot);
      const row = rowOf(slot);
      if (words === undefined) this.#mix(a, b, slot, 0, 0);
      else this.#mix(a, b, slot, words[row]!, words[row + 1]!);
      a = this.#hashA;
      b = this.#hashB;
    }
    return hashBytes(a, b);
  }

  /**
   * The {@link digest} that the slot would have with only its records up to this version time. Undefined if that cannot
   * be known without reading them.
   */
  digestUpTo(slot: number, time: number): Uint8Array | undefined {
    const young = this.isBuilt(slot) ? this.#young?.above(slot, time) : undefined;
    if (young === undefined) return undefined;
    this.#mix(1, ~1, slot, this.rootHi(slot) ^ young[0], this.rootLo(slot) ^ young[1]);
    return hashBytes(this.#hashA, this.#hashB);
  }

  /** The number of the slot's tombstones up to this version time. Known whenever {@link digestUpTo} is. */
  tombstonesUpTo(slot: number, time: number): number | undefined {
    const young = this.isBuilt(slot) ? this.#young?.above(slot, time) : undefined;
    return young && this.tombstonesIn(slot) - young[2];
  }

  /** Single {@link counts} without the allocation, for callers that sum over thousands of slots. */
  recordsIn(slot: number): number {
    return (this.#counts.liveIn(slot) + this.#counts.tombstonesIn(slot)) >>> 0;
  }

  tombstonesIn(slot: number): number {
    return this.#counts.tombstonesIn(slot) >>> 0;
  }

  expiringIn(slot: number): number {
    return this.#counts.expiringIn(slot) >>> 0;
  }

  /**
   * A new table with two u32 per slot: its records that are not tombstones, and those with an expiry.
   * @param unknownByte fills the slots that are not built.
   */
  liveCounts(unknownByte: number): Uint8Array {
    const table = this.#counts.table();
    if (this.#builtCount === SLOT_COUNT) return table;
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      if (this.isBuilt(slot)) continue;
      for (let i = 0; i < SLOT_COUNTS_BYTES; i++) table[slot * SLOT_COUNTS_BYTES + i] = unknownByte;
    }
    return table;
  }

  counts(slot: number): SlotCounts {
    return {
      records: this.recordsIn(slot),
      tombstones: this.tombstonesIn(slot),
      expiring: this.expiringIn(slot),
      lowestExpiryMs: this.#lowestExpiryMs[slot]!,
    };
  }

  /** Invalidates a slot's tree, so that it is rebuilt. */
  forget(slot: number): void {
    if (this.#states[slot] === BUILT) this.#builtCount--;
    this.#states[slot] = NOT_BUILT;
    this.#bufferedWrites.delete(slot);
  }

  forgetMemory(): void {
    this.#states.fill(NOT_BUILT);
    this.#builtCount = 0;
    this.#bufferedWrites.clear();
  }

  /** Clears a slot's tree, and buffers writes to the slot until {@link finishBuilding}. */
  beginBuilding(slot: number): void {
    this.#applyChanges();
    this.forget(slot);
    this.#states[slot] = BUILDING;
    this.#hasAdded[slot] = 0;
    this.#page(slot)?.fill(0, rowOf(slot), rowOf(slot) + ROW_WORDS);
    this.#lowestExpiryMs[slot] = Infinity;
    this.#young?.clear(slot);
    this.#counts.set(slot, 0, 0, 0);
    this.databases.clear(slot);
  }

  isBuilding(slot: number): boolean {
    return this.#states[slot] === BUILDING;
  }

  /** Adds a stored record to a slot that is being built, unless a buffered write supersedes it. */
  add(key: TreeKey, bytes: Uint8Array, start: number): void {
    const { hashHi, hashLo, database } = key;
    const slot = slotOf(hashHi);
    if (this.#states[slot] !== BUILDING) return; // The tree was invalidated in the meantime.
    this.#hasAdded[slot] = 1;
    if (this.#isBuffered(slot, key)) return;
    this.#swap(slot, hashHi, hashLo, bytes, -1, bytes, start, database);
  }

  /**
   * Applies the buffered writes and marks the tree as built. Call it after all stored records have been added.
   * @returns false if the tree was invalidated in the meantime.
   */
  finishBuilding(slot: number): boolean {
    if (this.#states[slot] !== BUILDING) return false;
    for (const { hashHi, hashLo, header, database } of this.#bufferedWrites.get(slot)?.values() ?? []) {
      if (header !== undefined) this.#swap(slot, hashHi, hashLo, header, -1, header, 0, database);
    }
    this.#bufferedWrites.delete(slot);
    this.doubtful.delete(slot as Slot);
    this.#states[slot] = BUILT;
    this.#builtCount++;
    assert(this.#builtCount <= SLOT_COUNT, 'a tree is counted once');
    return true;
  }

  /** For a checkpoint: the words of a page, or undefined when none of its slots has ever been used. */
  pageWords(page: number): Uint32Array | undefined {
    for (let i = 0; i < PAGE_SLOTS; i++) this.#refresh(page * PAGE_SLOTS + i);
    const words = this.#pages[page];
    if (words === undefined) return undefined;
    for (let row = 0, slot = page * PAGE_SLOTS; row < PAGE_WORDS; row += ROW_WORDS, slot++) {
      words[row + RECORDS_AT] = this.recordsIn(slot);
      words[row + TOMBSTONES_AT] = this.tombstonesIn(slot);
      words[row + EXPIRING_AT] = this.expiringIn(slot);
    }
    return words;
  }

  lowestExpiryMs(slot: number): number {
    return this.#lowestExpiryMs[slot]!;
  }

  /** Installs a page from a checkpoint. `words` is not copied. */
  restorePage(page: number, words: Uint32Array, lowestExpiryMs: Float64Array): void {
    assert(
      words.length === PAGE_WORDS && lowestExpiryMs.length === PAGE_SLOTS,
      'the checkpoint page has the wrong size',
    );
    this.#applyChanges();
    this.#pages[page] = words;
    for (let row = 0, slot = page * PAGE_SLOTS; row < PAGE_WORDS; row += ROW_WORDS, slot++)
      this.#counts.set(
        slot,
        words[row + RECORDS_AT]! | 0,
        words[row + TOMBSTONES_AT]! | 0,
        words[row + EXPIRING_AT]! | 0,
      );
    this.#lowestExpiryMs.set(lowestExpiryMs, page * PAGE_SLOTS);
  }

  /** Marks a tree as built without reading records, because it came from a checkpoint or the store is empty. */
  declareBuilt(slot: number): void {
    assert(this.#states[slot] !== BUILDING, 'a tree that is being built has writes to apply');
    if (this.#states[slot] !== BUILT) this.#builtCount++;
    this.#states[slot] = BUILT;
  }

  /** Takes one record out of a slot's tree and puts another in; either may be missing (−1). */
  #swap(
    slot: number,
    hashHi: number,
    hashLo: number,
    oldBytes: Uint8Array,
    oldStart: number,
    newBytes: Uint8Array,
    newStart: number,
    database: number,
  ): void {
    let a = 0;
    let b = 0;
    // Most writes replace one lasting value with another, and change only the hashes.
    const isLasting =
      oldStart >= 0 && newStart >= 0 && !isTransient(oldBytes, oldStart) && !isTransient(newBytes, newStart);
    if (!isLasting) this.#recount(slot, oldBytes, oldStart, newBytes, newStart, database);
    // Both records share the key's part of the hash.
    const keyA = mixLaneA(mixLaneA(SEED_A, hashHi | 0), hashLo | 0);
    const keyB = mixLaneB(mixLaneB(SEED_B, hashHi | 0), hashLo | 0);
    if (oldStart >= 0) {
      this.#readVersion(oldBytes, oldStart);
      this.#toggleVersion(slot, keyA, keyB, !isLasting && isTombstone(oldBytes, oldStart) ? -1 : 0);
      a = this.#hashA;
      b = this.#hashB;
    }
    if (newStart >= 0) {
      this.#readVersion(newBytes, newStart);
      this.#toggleVersion(slot, keyA, keyB, !isLasting && isTombstone(newBytes, newStart) ? 1 : 0);
      a ^= this.#hashA;
      b ^= this.#hashB;
    }
    this.#changeLeaf(hashHi, a, b);
  }

  #recount(
    slot: number,
    oldBytes: Uint8Array,
    oldStart: number,
    newBytes: Uint8Array,
    newStart: number,
    database: number,
  ): void {
    if (newStart >= 0 && hasDueTime(newBytes, newStart)) this.#trackExpiry(slot, newBytes, newStart);
    // An overwrite that changes no count need not load the slot's counts.
    const hasSameCounts =
      oldStart >= 0 &&
      newStart >= 0 &&
      isTombstone(oldBytes, oldStart) === isTombstone(newBytes, newStart) &&
      hasDueTime(oldBytes, oldStart) === hasDueTime(newBytes, newStart);
    if (hasSameCounts) return;
    if (oldStart >= 0) this.#count(slot, oldBytes, oldStart, database, -1);
    if (newStart >= 0) this.#count(slot, newBytes, newStart, database, 1);
  }

  /** Adds a record to the counts (1) or subtracts it (−1). */
  #count(slot: number, bytes: Uint8Array, start: number, database: number, change: 1 | -1): void {
    if (this.#page(slot) === undefined) this.#newPage(slot);
    if (isTombstone(bytes, start)) this.#counts.addTombstones(slot, change);
    else this.#counts.addLive(slot, change);
    if (hasDueTime(bytes, start)) this.#counts.addExpiring(slot, change);
    if (database !== 0) this.databases.count(database, slot, bytes, start, change);
  }

  #changeLeaf(hashHi: number, a: number, b: number): void {
    const changes = this.#changes;
    const at = this.#changesEnd;
    changes[at] = hashHi;
    changes[at + 1] = a;
    changes[at + 2] = b;
    this.#changesEnd = at + CHANGE_WORDS;
    if (this.#changesEnd === changes.length) this.#applyChanges();
  }

  /** Must run before leaves are read or replaced. */
  #applyChanges(): void {
    const changes = this.#changes;
    for (let at = 0; at < this.#changesEnd; at += CHANGE_WORDS) {
      const hashHi = changes[at]!;
      const slot = slotOf(hashHi);
      const words = this.#page(slot) ?? this.#newPage(slot);
      const leafAt = rowOf(slot) + LEAVES_AT + leafOf(hashHi) * 2;
      this.#isStale[slot] = 1;
      words[leafAt]! ^= changes[at + 1]!;
      words[leafAt + 1]! ^= changes[at + 2]!;
    }
    this.#changesEnd = 0;
  }

  /** Recomputes a slot's groups and root from its leaves, if they are stale. */
  #refresh(slot: number): void {
    this.#applyChanges();
    if (this.#isStale[slot] === 0) return;
    this.#isStale[slot] = 0;
    const words = this.#page(slot);
    if (words === undefined) return;
    const row = rowOf(slot);
    let rootA = 0;
    let rootB = 0;
    for (let group = 0; group < GROUP_COUNT; group++) {
      let a = 0;
      let b = 0;
      const first = row + LEAVES_AT + group * LEAVES_PER_GROUP * 2;
      for (let at = first; at < first + LEAVES_PER_GROUP * 2; at += 2) {
        a ^= words[at]!;
        b ^= words[at + 1]!;
      }
      words[row + GROUPS_AT + group * 2] = a;
      words[row + GROUPS_AT + group * 2 + 1] = b;
      rootA ^= a;
      rootB ^= b;
    }
    words[row] = rootA;
    words[row + 1] = rootB;
  }

  #trackExpiry(slot: number, bytes: Uint8Array, start: number): void {
    const expiryMs = recordDueMs(bytes, start);
    if (expiryMs < this.#lowestExpiryMs[slot]!) this.#lowestExpiryMs[slot] = expiryMs;
  }

  /** Separate from {@link #toggleVersion}, because V8 would not inline both the reads and the hash into one function. */
  #readVersion(bytes: Uint8Array, start: number): void {
    const words = this.#version;
    words[0] = recordTimeHigh(bytes, start);
    words[1] = recordTimeLow(bytes, start);
    words[2] = recordNode(bytes, start);
  }

  /**
   * Hashes the version just read, whose record enters or leaves the slot, and updates the young hashes.
   * @param tombstones the change in their number.
   */
  #toggleVersion(slot: number, keyA: number, keyB: number, tombstones: number): void {
    const version = this.#version;
    const w2 = version[0]!;
    const w3 = version[1]!;
    const w4 = version[2]!;
    this.#finish(
      mixLaneA(mixLaneA(mixLaneA(keyA, w2), w3), w4),
      mixLaneB(mixLaneB(mixLaneB(keyB, w2), w3), w4),
    );
    this.#young?.toggle(slot, w2, w3, this.#hashA, this.#hashB, tombstones);
  }

  #bufferWrite(slot: number, key: TreeKey, bytes: Uint8Array, start: number): void {
    const { hashHi, hashLo, database } = key;
    let keys = this.#bufferedWrites.get(slot);
    if (keys === undefined) {
      keys = new Map();
      this.#bufferedWrites.set(slot, keys);
    }
    const header = start < 0 ? undefined : headerOf(bytes, start);
    keys.set(key.id(), { hashHi, hashLo, header, database });
  }

  /** Hashes five words to 64 bits in two lanes, finalized like the 128-bit variant of MurmurHash3. */
  #mix(w0: number, w1: number, w2: number, w3: number, w4: number): void {
    this.#finish(
      mixLaneA(mixLaneA(mixLaneA(mixLaneA(mixLaneA(SEED_A, w0), w1), w2), w3), w4),
      mixLaneB(mixLaneB(mixLaneB(mixLaneB(mixLaneB(SEED_B, w0), w1), w2), w3), w4),
    );
  }

  #finish(mixedA: number, mixedB: number): void {
    let a = mixedA;
    let b = mixedB;
    a = (a + b) | 0;
    b = (b + a) | 0;
    a = finish(a);
    b = finish(b);
    a = (a + b) | 0;
    this.#hashA = a;
    this.#hashB = (b + a) | 0;
  }

  #page(slot: number): Uint32Array | undefined {
    return this.#pages[slot >>> 6];
  }

  #newPage(slot: number): Uint32Array {
    const page = new Uint32Array(PAGE_WORDS);
    this.#pages[slot >>> 6] = page;
    return page;
  }

  #word(slot: number, at: number): number {
    return this.#page(slot)?.[rowOf(slot) + at] ?? 0;
  }

  #copy(slot: number, at: number, hashes: number): Uint8Array {
    const bytes = new Uint8Array(hashes * TREE_HASH_BYTES);
    const view = new DataView(bytes.buffer);
    for (let i = 0; i < hashes * 2; i++) view.setUint32(i * 4, this.#word(slot, at + i));
    return bytes;
  }
}

/** The leaf of keys whose hash has this upper half. */
export function leafOf(hashHi: number): number {
  return (hashHi >>> LEAF_SHIFT) & (LEAF_COUNT - 1);
}

/** The same, from the key's tag (`ring/scan-position.ts`). */
export function leafOfTag(tag: number): number {
  return Math.floor(tag / (TAG_COUNT / LEAF_COUNT));
}

function hashBytes(a: number, b: number): Uint8Array {
  const bytes = new Uint8Array(TREE_HASH_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, a >>> 0);
  view.setUint32(4, b >>> 0);
  return bytes;
}

function rowOf(slot: number): number {
  return (slot & (PAGE_SLOTS - 1)) * ROW_WORDS;
}
