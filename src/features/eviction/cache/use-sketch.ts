/**
 * When each key was last used, in a fixed amount of memory. A use stamps two cells, and the older of a key's cells is its estimate. A
 * collision can therefore make a key look more recent than it is, but never older.
 */
import { returnableWords } from '../../../base/returnable-memory.ts';

/** The resolution of the stamps. A 31-bit stamp of this unit overflows after 17 years. */
export const STAMP_MS = 250;
/** The age of a key that has not been used. */
export const AGE_UNKNOWN = 0x7fffffff;

export class UseSketch {
  readonly #cells: Int32Array;
  readonly #mask: number;
  readonly #startMs: number;
  #stamp = 1;

  constructor(bytesMax: number, nowMs: number) {
    this.#cells = returnableWords(2 ** Math.floor(Math.log2(bytesMax / Int32Array.BYTES_PER_ELEMENT)));
    this.#mask = this.#cells.length - 1;
    this.#startMs = nowMs;
  }

  /** Sets the time of the following calls, so that a request need not read the clock. */
  advance(nowMs: number): void {
    this.#stamp = 1 + Math.floor((nowMs - this.#startMs) / STAMP_MS);
  }

  note(hashHi: number, hashLo: number): void {
    this.#cells[hashHi & this.#mask] = this.#stamp;
    this.#cells[hashLo & this.#mask] = this.#stamp;
  }

  /** In units of {@link STAMP_MS}. */
  ageOf(hashHi: number, hashLo: number): number {
    const stamp = Math.min(this.#cells[hashHi & this.#mask]!, this.#cells[hashLo & this.#mask]!);
    return stamp === 0 ? AGE_UNKNOWN : this.#stamp - stamp;
  }
}
