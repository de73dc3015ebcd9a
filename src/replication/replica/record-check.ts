/** Checks records: those that are stored here when somebody comes by, and those that another node has sent. */

import type { KeyHasher } from '../../ring/hash.js';
import { KeyRef } from '../../ring/key-ref.js';
import { slotOf } from '../../ring/slot.js';
import { keyOfEngineKey, slotOfEngineKey } from '../../storage/keyspace.js';
import { checkRecord } from '../../version/record.js';
import type { Replica } from './replica.js';
import type { RecordCheck } from './scan-range.js';

/** The check for records on this node's disk: one that fails it is fetched from the peers. */
export function recordCheck(hasher: KeyHasher, replica: Replica): RecordCheck {
  const ref = new KeyRef();
  return (engineKey, record) => {
    const key = keyOfEngineKey(engineKey);
    hasher.hash(key);
    if (checkRecord(record, hasher.lo)) return true;
    ref.set(key, 0, key.length, hasher.hi, hasher.lo);
    replica.onCorruptFound(ref);
    return false;
  };
}

/**
 * Whether a key and its record are what the sender had.
 * @param record undefined when only a part of it was asked for: then nothing but the key can be checked.
 */
export function hasArrivedWhole(
  hasher: KeyHasher,
  engineKey: Uint8Array,
  record: Uint8Array | undefined,
): boolean {
  hasher.hash(keyOfEngineKey(engineKey));
  const { hi, lo } = hasher;
  return slotOf(hi) === slotOfEngineKey(engineKey) && (record === undefined || checkRecord(record, lo));
}
