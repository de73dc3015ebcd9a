/**
 * A reference to a record inside a buffer. Producers reuse one object so that requests allocate nothing. The reference
 * is valid only during the call that receives it, so a consumer that keeps the record must copy its bytes.
 */
import { type ByteSlice, viewOf } from '../base/bytes.ts';

const EMPTY: Uint8Array = new Uint8Array(0);
const EMPTY_VIEW = viewOf(EMPTY);

/** The location of a record in a buffer. */
export type RecordBytes = ByteSlice;

export class RecordRef implements RecordBytes {
  bytes: Uint8Array = EMPTY;
  view: DataView = EMPTY_VIEW;
  start = 0;
  length = 0;

  set(bytes: Uint8Array, view: DataView, start: number, length: number): this {
    this.bytes = bytes;
    this.view = view;
    this.start = start;
    this.length = length;
    return this;
  }

  /** Points at a record that fills `bytes`. */
  setWhole(bytes: Uint8Array): this {
    return this.set(bytes, viewOf(bytes), 0, bytes.length);
  }
}
