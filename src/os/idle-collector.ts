/**
 * Frees the garbage of a burst once the process is idle, in place of the memory reducer that `compiled-code.ts` stops.
 */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { measureMemory } from 'node:vm';
import type { Clock } from '../ports/clock.js';

const CHECK_MS = 10_000;
/** The event loop's share of an interval. A busier process soon collects its garbage unasked. */
const BUSY_SHARE_MAX = 0.1;
const GROWTH_BYTES_MIN = 32 * 1024 * 1024;

export interface CollectedHeap {
  /** The total time for which the event loop has been busy. */
  busyMs(): number;
  /** The old generation and the buffers, including garbage. */
  bytes(): number;
  /** Never rejects. */
  collect(): Promise<unknown>;
}

export const PROCESS_HEAP: CollectedHeap = {
  busyMs: () => performance.eventLoopUtilization().active,
  bytes: () =>
    getHeapSpaceStatistics()
      .filter(({ space_name }) => space_name !== 'new_space')
      .reduce((sum, { space_used_size }) => sum + space_used_size, getHeapStatistics().external_memory),
  collect: collectIncrementally,
};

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
  const check = async (): Promise<void> => {
    const isIdle = heap.busyMs() - lastBusyMs <= CHECK_MS * BUSY_SHARE_MAX;
    const isDue = isIdle && heap.bytes() - lowestBytes >= GROWTH_BYTES_MIN;
    if (isDue) await heap.collect();
    lowestBytes = isDue ? heap.bytes() : Math.min(lowestBytes, heap.bytes());
    lastBusyMs = heap.busyMs();
    clock.setTimer(CHECK_MS, () => void check());
  };
  clock.setTimer(CHECK_MS, () => void check());
}
