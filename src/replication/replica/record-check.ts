/** Verifies the checksums of records that are read from local storage or received from another node. */

import type { KeyHasher } from '../../ring/hash.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { SLOT_BYTES, slotOfEngineKey } from '../../storage/keyspace.ts';
import { checkRecord } from '../../version/record.ts';
import type { Replica } from './replica.ts';
import type { RecordCheck } from './scan-range.ts';

/** The check for locally stored records. A failure starts recovery of the record from the peers. */
export function recordCheck(hasher: KeyHasher, replica: Replica): RecordCheck {
  const ref = new KeyRef();
  return (engineKey, record) => {
    const keyLength = engineKey.length - SLOT_BYTES;
    hasher.hashRange(engineKey, SLOT_BYTES, keyLength);
    if (checkRecord(record, hasher.lo)) return true;
    ref.set(engineKey.subarray(SLOT_BYTES), 0, keyLength, hasher.hi, hasher.lo);
    replica.onCorruptFound(ref);
    return false;
  };
}

/**
 * Whether a key and its record arrived without corruption.
 * @param record undefined if only its header was requested; then only the key can be checked.
 */
export function hasArrivedIntact(
  hasher: KeyHasher,
  engineKey: Uint8Array,
  record: Uint8Array | undefined,
): boolean {
  hasher.hashRange(engineKey, SLOT_BYTES, engineKey.length - SLOT_BYTES);
  const { hi, lo } = hasher;
  return slotOf(hi) === slotOfEngineKey(engineKey) && (record === undefined || checkRecord(record, lo));
}
