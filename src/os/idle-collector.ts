/**
 * Frees the garbage of a burst once the process is idle, in place of the memory reducer that `compiled-code.ts` stops.
 */
import { getHeapSpaceStatistics, getHeapStatistics, type HeapSpaceInfo } from 'node:v8';
import { measureMemory } from 'node:vm';
import type { Clock } from '../ports/clock.ts';

const CHECK_MS = 10_000;
/** The event loop's share of an interval. A busier process soon collects its garbage unasked. */
const BUSY_SHARE_MAX = 0.1;
const GROWTH_BYTES_MIN = 32 * 1024 * 1024;
/** V8 compacts only the pages that an earlier collection has left sparse, so the first one returns little memory. */
const COLLECTIONS_MAX = 3;
const UNUSED_BYTES_MIN = 16 * 1024 * 1024;

export interface CollectedHeap {
  /** The total time for which the event loop has been busy. */
  busyMs(): number;
  /** The old generation and the buffers, including garbage and unused room. */
  bytes(): number;
  /** The unused room in the old generation's pages. */
  unusedBytes(): number;
  /** Never rejects. */
  collect(): Promise<unknown>;
}

export const PROCESS_HEAP: CollectedHeap = {
  busyMs: () => performance.eventLoopUtilization().active,
  bytes: () => sumOfOldSpaces((space) => space.physical_space_size) + getHeapStatistics().external_memory,
  unusedBytes: () => sumOfOldSpaces((space) => space.physical_space_size - space.space_used_size),
  collect: collectIncrementally,
};

function sumOfOldSpaces(bytesOf: (space: HeapSpaceInfo) => number): number {
  return getHeapSpaceStatistics()
    .filter(({ space_name }) => space_name !== 'new_space')
    .reduce((sum, space) => sum + bytesOf(space), 0);
}

/**
 * V8 retains hidden classes only in an incremental collection, so `gc()` would discard optimized code. Measuring the memory starts an
 * incremental one within 20 s.
 */
function collectIncrementally(): Promise<unknown> {
  const { emitWarning } = process;
  // The warning that the function is experimental would end up in the node's log.
  process.emitWarning = () => {};
  try {
    return measureMemory().catch(() => {});
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** Runs until the process exits. */
export function collectWhenIdle(clock: Pick<Clock, 'setTimer'>, heap: CollectedHeap): void {
  let lowestBytes = heap.bytes();
  let lastBusyMs = heap.busyMs();
  let repeatsLeft = 0;
  const check = async (): Promise<void> => {
    const isIdle = heap.busyMs() - lastBusyMs <= CHECK_MS * BUSY_SHARE_MAX;
    const hasGrown = heap.bytes() - lowestBytes >= GROWTH_BYTES_MIN;
    const isSparse = repeatsLeft > 0 && heap.unusedBytes() >= UNUSED_BYTES_MIN;
    const isDue = isIdle && (hasGrown || isSparse);
    if (isDue) {
      repeatsLeft = (hasGrown ? COLLECTIONS_MAX : repeatsLeft) - 1;
      await heap.collect();
    }
    lowestBytes = isDue ? heap.bytes() : Math.min(lowestBytes, heap.bytes());
    lastBusyMs = heap.busyMs();
    clock.setTimer(CHECK_MS, () => void check());
  };
  clock.setTimer(CHECK_MS, () => void check());
}
