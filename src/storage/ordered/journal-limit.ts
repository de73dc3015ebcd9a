/**
 * The size of the journal at which a rewrite pass begins. The journal's changes also wait in memory, so the limit trades memory for
 * the number of times that a key is rewritten.
 */
const BYTES_MIN = 256 * 1024;
/** A pass writes all leaves, so with a fixed share of their size a key is rewritten equally often whatever its length. */
const CONTENT_SHARE = 1 / 2;
const BYTES_PER_KEY_MIN = 6;
const BYTES_PER_KEY_MAX = 20;
/** The least per key exceeds this long before keys fill the memory, so a longer journal never costs a node room for keys. */
const MEMORY_SHARE = 1 / 64;

/** @param memoryLimitBytes 0 for none. */
export function journalLimit(keyCount: number, contentBytes: number, memoryLimitBytes: number): number {
  const spareBytes = memoryLimitBytes === 0 ? Infinity : memoryLimitBytes * MEMORY_SHARE;
  const wantedBytes = Math.min(contentBytes * CONTENT_SHARE, keyCount * BYTES_PER_KEY_MAX, spareBytes);
  return Math.max(BYTES_MIN, keyCount * BYTES_PER_KEY_MIN, wantedBytes);
}
