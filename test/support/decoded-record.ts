/** Decodes a record into an object that a test can compare. */

import { isTombstone, recordExpiryMs, recordVersion, valueStart } from '../../src/version/record.ts';
import type { Version } from '../../src/version/version.ts';

/** `value` is a view into the record. */
export interface DecodedRecord {
  readonly version: Version;
  readonly tombstone: boolean;
  /** Milliseconds since 1970, or 0 for none. */
  readonly expiryMs: number;
  readonly value: Uint8Array;
}

/** The bytes must have the shape of a record. */
export function decodeRecord(record: Uint8Array): DecodedRecord {
  return {
    version: recordVersion(record),
    tombstone: isTombstone(record),
    expiryMs: recordExpiryMs(record),
    value: record.subarray(valueStart(record)),
  };
}
