/** A request's own copy of a record, in a buffer that it keeps for the next one. */

import { type BytesWithin, copyRange, viewOf } from '../../base/bytes.js';
import { giveMemory, takeMemory } from '../../base/spare-memory.js';
import { recordBytes, sealRecordAs, writeHeader } from '../../version/record.js';
import { RecordRef } from '../../version/record-ref.js';

const BYTES_FIRST = 256;
/** A larger buffer is not kept for the small records that follow. */
const BYTES_KEPT = 64 * 1024;

export class OwnRecord extends RecordRef {
  /** Room for a record of so many bytes, whose content is anything. */
  reserve(length: number): void {
    if (this.bytes.length < length) {
      this.bytes = takeMemory(Math.max(BYTES_FIRST, length));
      this.view = viewOf(this.bytes);
    }
    this.length = length;
  }

  copy(bytes: Uint8Array, start: number, length: number): void {
    this.reserve(length);
    copyRange(this.bytes, this.start, bytes, start, length);
  }

  /** A new record, but for its version. @param value undefined: a tombstone. @param expiryMs since 1970; 0 for none. */
  build(
    value: Uint8Array | undefined,
    from: number,
    valueLength: number,
    expiryMs: number,
    receipts?: BytesWithin,
  ): void {
    this.reserve(recordBytes(valueLength, expiryMs, receipts));
    const at = writeHeader(this, value === undefined, expiryMs, receipts);
    if (value !== undefined) copyRange(this.bytes, at, value, from, valueLength);
  }

  /** Gives it its version, and the checksum of a key whose hash has this low half. */
  sealAs(time: number, node: number, hashLo: number): void {
    sealRecordAs(this, time, node, hashLo);
  }

  /** The record is not needed any more. */
  release(): void {
    if (this.bytes.length > BYTES_KEPT) {
      giveMemory(this.bytes);
      this.setWhole(new Uint8Array(BYTES_FIRST));
    }
    this.length = 0;
  }
}
