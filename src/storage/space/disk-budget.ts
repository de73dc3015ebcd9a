/**
 * Divides the last free bytes of a disk among writes, deletes and merges (`src/docs/storage.md`). Pure functions.
 *
 * As free space falls, the node first warns, then refuses growth, then makes no exception for reads, and finally lets
 * the remaining writes wait for a merge. The marks are multiples of one *reserve*.
 */
import type { DiskSpace } from '../../ports/disk.ts';
import type { DiskRoom } from '../../ports/storage-engine.ts';
import type { SpaceLevel } from './space.ts';

const MIB = 1024 * 1024;

const LOW = 2;
/** Above the reserve by more than a merge's output, so that a merge does not switch writes off and on. */
const RESUME = 5 / 4;
const EXHAUSTED = 2 / 3;
const MERGE = 1 / 3;
/** Enough for any merge. Writes wait until this much is free again, which must not take longer in a larger store. */
const MERGE_BYTES_MAX = 128 * MIB;
const FILE = 1 / 8;

/**
 * The free space below which the node refuses growth. It grows with the store, because deletes that are spread over all
 * files must fit until some file has enough garbage for a merge.
 */
export function reserveOf(totalBytes: number, storeBytes: number): number {
  return Math.floor(Math.min(totalBytes / 8, 256 * MIB + storeBytes / 16));
}

export function levelOf(freeBytes: number, reserve: number, before: SpaceLevel): SpaceLevel {
  if (freeBytes < reserve * EXHAUSTED) return 'exhausted';
  return freeBytes < reserve * (before === 'enough' ? 1 : RESUME) ? 'short' : 'enough';
}

export function isLow(freeBytes: number, reserve: number): boolean {
  return freeBytes < reserve * LOW;
}

/** @param hasCache a low disk then slows cache writes, so merges must not wait for more garbage. */
export function roomOf(freeBytes: number, reserve: number, hasCache: boolean): DiskRoom {
  const wantedBytes = reserve * (hasCache && isLow(freeBytes, reserve) ? LOW : RESUME);
  const mergeBytes = Math.min(reserve * MERGE, MERGE_BYTES_MAX);
  return { freeBytes, wantedBytes, mergeBytes, fileBytes: reserve * FILE };
}

/**
 * How much to set aside in case another process fills the disk: enough to restart, and on a disk that is getting full,
 * enough to merge.
 */
export function ballastOf({ freeBytes, totalBytes }: DiskSpace, reserve: number): number {
  return Math.floor(Math.min(totalBytes / 32, isLow(freeBytes, reserve * 2) ? 64 * MIB : MIB));
}
