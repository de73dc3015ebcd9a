/** What it costs a node to wait for an absent member, and whether that is too much. */
import { KEY_BYTES } from '../../base/memory-plan.ts';
import { HINT_MEMORY_BYTES } from '../../storage/hints/hint-store.ts';

/** What the node keeps only for the member. */
export interface Backlog {
  readonly tombstones: number;
  readonly hints: number;
}

export interface Capacity {
  /** 0 without a limit. */
  readonly memoryBytes: number;
  /** Undefined if it is unknown. */
  readonly diskBytes: number | undefined;
  /**
   * Memory or disk is running out. The backlog is no measure then: a full node stores no hints, and evicts nothing while tombstones
   * stay. This also covers long keys, which take more disk than the estimate.
   */
  readonly isLow: boolean;
}

/** An estimate for keys of 30 bytes. */
const ENTRY_DISK_BYTES = 100;
const SHARE_MAX = 1 / 16;
const MEMORY_BYTES_WITHOUT_LIMIT = 64 * 1024 * 1024;

export function memoryBytesOf({ tombstones, hints }: Backlog): number {
  return tombstones * KEY_BYTES + hints * HINT_MEMORY_BYTES;
}

/** @param bytesMax replaces the share of the memory. */
export function isExpensive(backlog: Backlog, capacity: Capacity, bytesMax?: number): boolean {
  const { memoryBytes, diskBytes = Infinity, isLow } = capacity;
  const entries = backlog.tombstones + backlog.hints;
  if (isLow || entries * ENTRY_DISK_BYTES > diskBytes * SHARE_MAX) return true;
  return memoryBytesOf(backlog) > (bytesMax ?? (memoryBytes * SHARE_MAX || MEMORY_BYTES_WITHOUT_LIMIT));
}
