/**
 * How a store in memory shares the memory limit with the rest of its node (`src/docs/memory.md`). Pure functions.
 *
 * Overwritten and deleted values keep their memory until a merge. So the log engine treats the limit as a disk that it shares with others:
 * it tolerates less garbage as the limit comes near, and finally lets writes wait for its merges.
 */
import type { DiskRoom } from '../../ports/storage-engine.ts';

const MIB = 1024 * 1024;

/** Smaller than on a disk, because nothing is gained by fewer files, and garbage takes memory. */
export const MEMORY_STORE_SIZES = { fileBytesMin: 4 * MIB, garbageBytes: 8 * MIB } as const;

/** No count bounds the values, and clients can add many between two checks. */
const RESERVE = { bytes: 16 * MIB, share: 0.075 };
/** The share of the reserve that garbage must leave to a merge. */
const MERGE = 2 / 3;
/** The size of a file, as a share of the limit. A merge of small entries takes about five times as much. */
const FILE = 1 / 128;
/** Without a limit, the garbage may take this much more than the live data. */
const UNLIMITED_GARBAGE_BYTES = 256 * MIB;

/** The part of the limit that live data must leave free. */
export function storeReserveOf(limitBytes: number): number {
  return RESERVE.bytes + limitBytes * RESERVE.share;
}

/**
 * @param usedBytes by the whole process, with all garbage.
 * @param lowBytes the use from which the engine reclaims all that it can.
 */
export function storeRoomOf(limitBytes: number, usedBytes: number, lowBytes: number): DiskRoom {
  const mergeBytes = storeReserveOf(limitBytes) * MERGE;
  // Unlike a disk, the limit can be exceeded. Merges must go on then, or overwrites would take ever more memory.
  const freeBytes = Math.max(limitBytes - usedBytes, mergeBytes / 2);
  return { freeBytes, wantedBytes: limitBytes - lowBytes, mergeBytes, fileBytes: limitBytes * FILE };
}

/** Without a limit, large overwrites could still outrun the merges. */
export function unlimitedStoreRoomOf(storeBytes: number, liveBytes: number): DiskRoom {
  const limitBytes = 2 * liveBytes + UNLIMITED_GARBAGE_BYTES;
  const room = storeRoomOf(limitBytes, storeBytes, limitBytes - storeReserveOf(limitBytes));
  return { ...room, fileBytes: Infinity };
}
