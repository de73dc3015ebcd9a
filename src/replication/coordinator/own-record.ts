/** A request's own copy of a record, in a buffer that is reused with the pooled request. */

import { type ByteSlice, copyRange, viewOf } from '../../base/bytes.ts';
import { recycleMemory, takeMemory } from '../../base/spare-memory.ts';
import { isCollection } from '../../collections/collection.ts';
import type { KeyState } from '../../ops/key-view.ts';
import {
  flagAsCollection,
  recordBytes,
  sealRecordAs,
  type TransactionFields,
  writeHeader,
} from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';

const BYTES_FIRST = 256;
/** A larger buffer is freed on release. */
const BYTES_KEPT = 64 * 1024;

export class OwnRecord extends RecordRef {
  /** Makes room for a record of this length. The content is undefined. */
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

  /**
   * Builds a record without its version.
   * @param value undefined for a tombstone.
   * @param expiryMs milliseconds since 1970; 0 for none.
   */
  build(
    value: Uint8Array | undefined,
    from: number,
    valueLength: number,
    expiryMs: number,
    receipts?: ByteSlice,
    fields?: TransactionFields,
  ): void {
    this.reserve(recordBytes(valueLength, expiryMs, receipts, fields));
    const at = writeHeader(this, value === undefined, expiryMs, receipts, fields);
    if (value !== undefined) copyRange(this.bytes, at, value, from, valueLength);
  }

  /** {@link build} from the result of an atomic operation. */
  buildFrom(state: KeyState, receipts: ByteSlice | undefined): void {
    const { value, expiryMs } = state;
    if (!isCollection(value))
      return this.build(value, 0, value?.length ?? 0, value === undefined ? 0 : expiryMs, receipts, state);
    const { fieldState, isPaged } = value;
    const root = isPaged ? value.recordValue() : undefined;
    this.reserve(recordBytes((root ?? value).length, expiryMs, receipts, state, fieldState));
    const at = writeHeader(this, false, expiryMs, receipts, state, fieldState);
    if (root === undefined) value.encodeTo(this.bytes, at);
    else this.bytes.set(root, at);
    flagAsCollection(this, isPaged);
  }

  /** Writes the version and the checksum, which covers the low half of the key's hash. */
  sealAs(time: number, node: number, hashLo: number): void {
    sealRecordAs(this, time, node, hashLo);
  }

  release(): void {
    if (this.bytes.length > BYTES_KEPT) {
      recycleMemory(this.bytes);
      this.setWhole(new Uint8Array(BYTES_FIRST));
    }
    this.length = 0;
  }
}
