/**
 * The two encodings of a HyperLogLog's registers, without the header. Both copy the given bytes before their first change.
 *
 * - Dense: six bits for each register, from the low bits of each byte up.
 * - Sparse: runs of equal registers. `00llllll` and `01llllll llllllll` are l + 1 zeros, and `1rrrrrll` is l + 1 times the rank r + 1.
 */
import { viewOf } from '../../base/bytes.ts';
import { definite, type KvError } from '../../base/errors.ts';
import { spend, spendOnCopy, spendOnScan } from '../../base/work-meter.ts';
import { REGISTERS } from './hash.ts';

const RANK_BITS = 6;
const RANK_MASK = 2 ** RANK_BITS - 1;
export const DENSE_BYTES = (REGISTERS * RANK_BITS) / 8;
const TOP_BITS = 0x80808080 | 0;

const LONG_ZEROS = 0x40;
const RANKED = 0x80;
const SHORT_ZEROS_MAX = 64;
const RANKED_RUN_MAX = 4;
const SPARSE_RANK_MAX = 32;
/** With the header, Redis's default `hll-sparse-max-bytes`. */
const SPARSE_BYTES_MAX = 2984;
/** A split makes up to three runs, which have two neighbours. */
const JOINED_RUNS = 5;
const SPLIT_STEPS = 40;

/** By a run's first byte. With these tables, a merge needs no unpredictable branch between zeros and ranks. */
const RUN_RANKS = new Uint8Array(256).map((_, byte) => (byte < RANKED ? 0 : ((byte - RANKED) >> 2) + 1));
/** The length of a short run of zeros or of a single rank, as most runs are; otherwise 0. */
const PLAIN_RUN_COUNTS = new Uint8Array(256).map((_, byte) =>
  byte < LONG_ZEROS ? byte + 1 : Number(byte >= RANKED && (byte & 3) === 0),
);

/** `full`: only the dense encoding can hold the change. */
type Raise = 'raised' | 'unchanged' | 'full';

export class DenseRegisters {
  bytes: Uint8Array;
  #isOwn = false;

  constructor(bytes: Uint8Array = new Uint8Array(DENSE_BYTES)) {
    this.bytes = bytes;
  }

  raise(index: number, rank: number): Raise {
    const current = this.#rankAt(index);
    if (current >= rank) return 'unchanged';
    if (!this.#isOwn) this.bytes = copyOf(this.bytes, DENSE_BYTES);
    this.#isOwn = true;
    const bit = index * RANK_BITS;
    const flipped = (current ^ rank) << (bit & 7);
    this.bytes[bit >> 3]! ^= flipped;
    if (flipped > 0xff) this.bytes[(bit >> 3) + 1]! ^= flipped >> 8;
    return 'raised';
  }

  mergeInto(ranks: Uint8Array): void {
    spendOnScan(DENSE_BYTES);
    const source = viewOf(this.bytes);
    const target = viewOf(ranks);
    for (let at = 0, index = 0; at < DENSE_BYTES; at += 6, index += 8) {
      mergeFour(target, index, source.getInt32(at, true));
      mergeFour(target, index + 4, source.getInt32(at + 2, true) >> 8);
    }
  }

  #rankAt(index: number): number {
    const bit = index * RANK_BITS;
    const pair = this.bytes[bit >> 3]! | (this.bytes[(bit + RANK_BITS - 1) >> 3]! << 8);
    return (pair >> (bit & 7)) & RANK_MASK;
  }
}

/** Its methods throw a KvError if the runs that they read do not cover the registers. */
export class SparseRegisters {
  #buffer: Uint8Array;
  #length: number;
  #isOwn = false;
  /** The offset and first register of the run before the last one found. Ascending searches resume there. */
  #previous = 0;
  #previousFirst = 0;

  constructor(bytes: Uint8Array = Uint8Array.from(encodeRun(0, REGISTERS))) {
    this.#buffer = bytes;
    this.#length = bytes.length;
  }

  get bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  raise(index: number, rank: number): Raise {
    if (rank > SPARSE_RANK_MAX) return 'full';
    const [at, first] = this.#find(index);
    const [current, width] = [this.#rankAt(at), this.#widthAt(at)];
    if (current >= rank) return 'unchanged';
    spend(SPLIT_STEPS);
    const runs = [
      ...encodeRun(current, index - first),
      ...encodeRun(rank, 1),
      ...encodeRun(current, first + this.#countAt(at) - index - 1),
    ];
    if (runs.length > width && this.#length + runs.length - width > SPARSE_BYTES_MAX) return 'full';
    this.#splice(at, width, runs);
    this.#joinFrom(this.#previous);
    return 'raised';
  }

  mergeInto(ranks: Uint8Array): void {
    spend(Math.min(this.#length, REGISTERS));
    const buffer = this.#buffer;
    const length = this.#length;
    let first = 0;
    let at = 0;
    while (at < length && first < REGISTERS) {
      const byte = buffer[at]!;
      const rank = RUN_RANKS[byte]!;
      if (rank > ranks[first]!) ranks[first] = rank;
      const plainCount = PLAIN_RUN_COUNTS[byte]!;
      if (plainCount > 0) {
        first += plainCount;
        at++;
        continue;
      }
      const end = first + this.#countAt(at);
      if (rank > 0 && end <= REGISTERS)
        for (let i = first + 1; i < end; i++) ranks[i] = Math.max(ranks[i]!, rank);
      first = end;
      at += this.#widthAt(at);
    }
    if (first !== REGISTERS || at !== length) throw corrupt();
  }

  /** The offset and the first register of the run that holds a register. */
  #find(index: number): [at: number, first: number] {
    if (index < this.#previousFirst + this.#countAt(this.#previous)) this.#previous = this.#previousFirst = 0;
    const start = this.#previous;
    let first = this.#previousFirst;
    let at = start;
    for (; at < this.#length; at += this.#widthAt(at)) {
      const end = first + this.#countAt(at);
      if (index < end) break;
      this.#previous = at;
      this.#previousFirst = first;
      first = end;
    }
    spendOnScan(2 * (at - start));
    if (at >= this.#length) throw corrupt();
    return [at, first];
  }

  #joinFrom(start: number): void {
    for (let at = start, left = JOINED_RUNS; left > 0 && at + 1 < this.#length; left--) {
      const rank = this.#rankAt(at);
      const count = rank > 0 && rank === this.#rankAt(at + 1) ? this.#countAt(at) + this.#countAt(at + 1) : 0;
      if (count > 0 && count <= RANKED_RUN_MAX) this.#splice(at, 2, encodeRun(rank, count));
      else at += this.#widthAt(at);
    }
  }

  #splice(at: number, removed: number, added: readonly number[]): void {
    if (!this.#isOwn) this.#buffer = copyOf(this.#buffer, Math.max(this.#length, SPARSE_BYTES_MAX));
    this.#isOwn = true;
    spendOnCopy(this.#length - at);
    this.#buffer.copyWithin(at + added.length, at + removed, this.#length);
    this.#buffer.set(added, at);
    this.#length += added.length - removed;
  }

  #rankAt(at: number): number {
    return RUN_RANKS[this.#buffer[at]!]!;
  }

  #widthAt(at: number): number {
    return (this.#buffer[at]! & (RANKED | LONG_ZEROS)) === LONG_ZEROS ? 2 : 1;
  }

  #countAt(at: number): number {
    const byte = this.#buffer[at]!;
    if (byte >= RANKED) return (byte & 3) + 1;
    if (byte < LONG_ZEROS) return byte + 1;
    if (at + 1 >= this.#length) throw corrupt();
    return ((byte - LONG_ZEROS) << 8) + this.#buffer[at + 1]! + 1;
  }
}

/** Raises four ranks at once, as the bytes of one word. @param packed has four dense registers in its low 24 bits. */
function mergeFour(ranks: DataView, index: number, packed: number): void {
  const pairs = (packed & 0xfff) | ((packed << 4) & 0xfff0000);
  const added = (pairs & 0x3f003f) | ((pairs << 2) & 0x3f003f00);
  const current = ranks.getInt32(index, true);
  // A byte borrows its own top bit exactly if the added rank is higher.
  const higher = ~((current | TOP_BITS) - added) & TOP_BITS;
  if (higher === 0) return;
  const mask = (higher >>> 7) * RANK_MASK;
  ranks.setInt32(index, (added & mask) | (current & ~mask), true);
}

function encodeRun(rank: number, count: number): number[] {
  if (count === 0) return [];
  if (rank > 0) return [RANKED | ((rank - 1) << 2) | (count - 1)];
  return count <= SHORT_ZEROS_MAX ? [count - 1] : [LONG_ZEROS | ((count - 1) >> 8), (count - 1) & 0xff];
}

function copyOf(bytes: Uint8Array, capacity: number): Uint8Array {
  spendOnCopy(capacity);
  const copy = new Uint8Array(capacity);
  copy.set(bytes);
  return copy;
}

function corrupt(): KvError {
  return definite('BAD_REQUEST', 'INVALIDOBJ Corrupted HLL object detected');
}
