/**
 * A HyperLogLog in Redis's string format: `HYLL`, the encoding (0 is dense, 1 is sparse), three unused bytes, a cached count as a
 * little-endian `u64` whose top bit marks it as stale, and then the registers.
 */
import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { spend, spendOnCopy } from '../../base/work-meter.ts';
import { estimate } from './estimate.ts';
import { REGISTERS, registerOf } from './hash.ts';
import { DENSE_BYTES, DenseRegisters, SparseRegisters } from './registers.ts';

const MAGIC = 'HYLL';
const ENCODING_AT = 4;
const COUNT_AT = 8;
const HEADER_BYTES = 16;
const [DENSE, SPARSE] = [0, 1];
const STALE = 0x80;
const NEW_HEADER = latin1Bytes(MAGIC.padEnd(HEADER_BYTES, '\0'));

/** It never changes the value that it starts from. Its methods throw a KvError if that is no HyperLogLog, or is corrupt. */
export class Sketch {
  /** It differs from the value that it started from, or there was none. */
  isChanged: boolean;
  readonly #header: Uint8Array;
  #registers: DenseRegisters | SparseRegisters;

  constructor(value: Uint8Array | undefined) {
    this.isChanged = value === undefined;
    this.#header = value?.subarray(0, HEADER_BYTES) ?? NEW_HEADER;
    this.#registers = value === undefined ? new SparseRegisters() : registersIn(value);
  }

  static countUnion(sketches: Iterable<Sketch>): bigint {
    return estimate(Sketch.#unionOf(sketches).ranks);
  }

  static #unionOf(sketches: Iterable<Sketch>): { ranks: Uint8Array; hasDense: boolean } {
    const union = { ranks: new Uint8Array(REGISTERS), hasDense: false };
    for (const sketch of sketches) {
      sketch.#registers.mergeInto(union.ranks);
      union.hasDense ||= sketch.#registers instanceof DenseRegisters;
    }
    return union;
  }

  /** Only Redis fills the cached count: here that would turn a read into a replicated write. */
  count(): bigint {
    const isCached = !this.isChanged && this.#header[HEADER_BYTES - 1]! < STALE;
    return isCached ? Buffer.from(this.#header).readBigUInt64LE(COUNT_AT) : Sketch.countUnion([this]);
  }

  add(element: Uint8Array): void {
    const [index, rank] = registerOf(element);
    this.#raise(index, rank);
  }

  merge(sketches: Iterable<Sketch>): void {
    const { ranks, hasDense } = Sketch.#unionOf(sketches);
    if (hasDense) this.#makeDense();
    this.#raiseAll(ranks);
  }

  encode(): Uint8Array {
    const { bytes } = this.#registers;
    spendOnCopy(bytes.length);
    const value = new Uint8Array(HEADER_BYTES + bytes.length);
    value.set(this.#header);
    value.set(bytes, HEADER_BYTES);
    value[ENCODING_AT] = this.#registers instanceof DenseRegisters ? DENSE : SPARSE;
    value[HEADER_BYTES - 1]! |= STALE;
    return value;
  }

  #raise(index: number, rank: number): void {
    const outcome = this.#registers.raise(index, rank);
    this.isChanged ||= outcome !== 'unchanged';
    if (outcome !== 'full') return;
    this.#makeDense();
    this.#registers.raise(index, rank);
  }

  #raiseAll(ranks: Uint8Array): void {
    spend(REGISTERS);
    for (let i = 0; i < REGISTERS; i++) if (ranks[i]! > 0) this.#raise(i, ranks[i]!);
  }

  #makeDense(): void {
    if (this.#registers instanceof DenseRegisters) return;
    const { ranks } = Sketch.#unionOf([this]);
    this.#registers = new DenseRegisters();
    this.#raiseAll(ranks);
  }
}

function registersIn(value: Uint8Array): DenseRegisters | SparseRegisters {
  if (value.length >= HEADER_BYTES && latin1(value, 0, MAGIC.length) === MAGIC) {
    const bytes = value.subarray(HEADER_BYTES);
    if (value[ENCODING_AT] === SPARSE) return new SparseRegisters(bytes);
    if (value[ENCODING_AT] === DENSE && bytes.length === DENSE_BYTES) return new DenseRegisters(bytes);
  }
  throw definite('WRONG_TYPE', 'Key is not a valid HyperLogLog string value.');
}
