/** The keys that outages delete, a group for each. */
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { slotOf } from '../../../src/ring/slot.ts';

export const KEYS_PER_OUTAGE = 5;
const GROUPS = 4;
const hasher = await loadKeyHasher();

/** The last keys of all groups share a slot, so a full member that refuses one holds up the tombstone of another. */
export function doomedKeys(): string[] {
  const keys: string[] = [];
  for (let i = 0; keys.length < GROUPS * KEYS_PER_OUTAGE; i++) {
    const key = `doomed${i}`;
    hasher.hash(Buffer.from(key));
    if ((keys.length + 1) % KEYS_PER_OUTAGE !== 0 || slotOf(hasher.hi) === 0) keys.push(key);
  }
  return keys;
}
