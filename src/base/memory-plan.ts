/**
 * Divides a node's memory limit (`src/docs/memory.md`). A key takes the same memory whatever its name, value or TTL, so the number of keys
 * that fit follows from the limit alone. Everything else that grows with the load has a fixed share, and the caches get what is left.
 */

const MIB = 1024 * 1024;

/** A key's entries in the key index and the ordered index. A tombstone and a page of a large collection count as keys. */
export const KEY_BYTES = 40;
/** An empty node: Node.js, the code and the Merkle trees. */
const EMPTY_BYTES = 60 * MIB;
/** A busy node also holds optimized code, the compiler's memory, and what malloc does not return. */
const BUSY_BYTES = 80 * MIB;
/** The caches fill the limit only this far, because large requests and the worker thread have no room of their own. */
const CACHES_SHARE = 2 / 3;

/** Writes need a cache: without one, each queued record is a separate object. */
export const CACHE_BYTES_MIN = 2 * MIB;
export const CACHE_BYTES_DEFAULT = 64 * MIB;
/** A cached record's share of the hash index, and its header beyond that of its log entry. */
export const CACHE_OVERHEAD = 1.25;
/** The pages of large collections have a cache of their own, of at least this size relative to the record cache. */
export const PAGE_CACHE_SHARE = 1 / 2;
const VERSION_BYTES = 48;
/** Without a limit, the logged versions may always take this much: enough for about six million keys. */
const VERSIONS_BYTES_MIN = 256 * MIB;

/** Each is Infinity without a limit. */
export interface MemoryPlan {
  readonly capacityKeys: number;
  /** V8 would let it take 32 to 128 MiB, whatever the limit. */
  readonly youngGenerationBytes: number;
  readonly oldGarbageBytes: number;
  /** malloc keeps the most that buffers have ever taken, so their garbage must be bounded long before the node is full. */
  readonly bufferGarbageBytes: number;
  /** Small, because a request may overdraw it, and because freed buffers stay resident until V8 collects them. */
  readonly clientBytes: number;
  /** The records of the requests in flight. */
  readonly inFlightBytes: number;
  readonly spareBufferBytes: number;
  readonly mergeBufferBytes: number;
  readonly hintBytes: number;
  readonly promiseBytes: number;
  readonly fastPathBytes: number;
  /** The ordered index's journal, beyond the part that {@link KEY_BYTES} includes. */
  readonly journalBytes: number;
}

/** @param limitBytes 0 for none. */
export function planMemory(limitBytes = 0): MemoryPlan {
  const share = (divisor: number) => Math.floor((limitBytes || Infinity) / divisor);
  // For the shares below. Most of them have a fixed maximum too, so they take less of a large limit.
  const workingBytes = Math.min(share(4), 128 * MIB + share(16));
  // Only a container can be so small that the sixteenth applies. The backstop may then refuse keys first.
  const keysBytes = limitBytes === 0 ? Infinity : Math.max(share(16), limitBytes - BUSY_BYTES - workingBytes);
  return {
    capacityKeys: Math.floor(keysBytes / KEY_BYTES),
    youngGenerationBytes: share(10) - 8 * MIB,
    oldGarbageBytes: share(16),
    bufferGarbageBytes: share(16) - 4 * MIB,
    clientBytes: share(8),
    inFlightBytes: share(4),
    spareBufferBytes: share(32),
    mergeBufferBytes: share(32),
    hintBytes: share(16),
    promiseBytes: share(64),
    fastPathBytes: share(128),
    journalBytes: share(64),
  };
}

export interface CacheSettings {
  /** 0 for none. */
  readonly limitBytes: number;
  readonly cacheBytes: number;
  /** If set, the cache grows beyond `cacheBytes` with the live data, until it and the logged versions take this much together. */
  readonly growthBytes?: number | undefined;
}

export interface StoredData {
  readonly keys: number;
  /** The size of the live log entries. */
  readonly liveBytes: number;
  readonly hasPages: boolean;
}

export interface CachePlan {
  /** The record cache should have this size. */
  readonly cacheBytes: number;
  /** It may keep a size up to this one. */
  readonly cacheBytesMax: number;
  readonly versionsBytes: number;
}

/**
 * The cache comes first up to its default size. The logged versions follow, because they save more reads per byte, and the cache gets
 * the rest.
 * @param share of the room that they may take.
 */
export function planCaches(
  { limitBytes, cacheBytes, growthBytes }: CacheSettings,
  data: StoredData,
  share = 1,
): CachePlan {
  const spareBytes =
    limitBytes === 0 ? Infinity : share * (limitBytes * CACHES_SHARE - EMPTY_BYTES - data.keys * KEY_BYTES);
  const sharedBytes = share * (growthBytes ?? 0);
  const cost = CACHE_OVERHEAD + (data.hasPages ? PAGE_CACHE_SHARE : 0);
  const grownBytes = (Math.min(sharedBytes, spareBytes) - data.keys * VERSION_BYTES) / cost;
  const cacheBytesMax = Math.max(
    Math.min(cacheBytes, Math.max(CACHE_BYTES_MIN, spareBytes / cost)),
    grownBytes,
  );
  const wantedBytes = Math.min(cacheBytesMax, Math.max(cacheBytes, data.liveBytes * CACHE_OVERHEAD));
  const versionsBytes =
    limitBytes === 0
      ? Math.max(VERSIONS_BYTES_MIN, sharedBytes - wantedBytes * cost)
      : spareBytes - wantedBytes * cost;
  // The versions take their memory in slabs of 1 MiB.
  const slabs = Math.max(0, Math.floor(versionsBytes / MIB));
  return { cacheBytes: wantedBytes, cacheBytesMax, versionsBytes: slabs * MIB };
}
