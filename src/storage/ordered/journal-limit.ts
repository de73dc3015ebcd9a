/**
 * The size of the journal at which a rewrite pass begins. The journal's changes also wait in memory, so the limit trades memory for
 * the number of times that a key is rewritten.
 */
import { planMemory } from '../../base/memory-plan.ts';

const BYTES_MIN = 256 * 1024;
/** A pass writes all leaves, so with a fixed share of their size a key is rewritten equally often whatever its length. */
const CONTENT_SHARE = 1 / 2;
const BYTES_PER_KEY_MIN = 6;
const BYTES_PER_KEY_MAX = 20;

/** @param memoryLimitBytes 0 for none. */
export function journalLimit(keyCount: number, contentBytes: number, memoryLimitBytes: number): number {
  const spareBytes = planMemory(memoryLimitBytes).journalBytes;
  const wantedBytes = Math.min(contentBytes * CONTENT_SHARE, keyCount * BYTES_PER_KEY_MAX, spareBytes);
  return Math.max(BYTES_MIN, keyCount * BYTES_PER_KEY_MIN, wantedBytes);
}
