/** Turns `--max-memory` and `--cache-mb` into the limit of a node and the size of its cache. */

import { CACHE_BYTES_DEFAULT } from '../base/memory-plan.js';
import type { ServerOptions } from '../options/table.js';
import { missingVariables } from '../os/allocator.js';
import { containerMemoryLimit, hostMemory } from '../os/container-memory.js';
import type { Clock } from '../ports/clock.js';
import type { Log } from '../ports/log.js';

const MIB = 1024 * 1024;
const CONTAINER_CHECK_MS = 5000;
/** The caches' share of an explicit limit, and of a machine or container that other programs may share. The page cache needs room too. */
const CACHES_SHARE = { ownLimit: 1 / 2, shared: 1 / 8 };

/** Returns 0 for no limit. */
export function memoryLimit(
  maxMemory: ServerOptions['maxMemory'],
  log: Log,
  containerBytes = containerMemoryLimit(),
): number {
  if (maxMemory === 'auto') {
    if (containerBytes !== undefined)
      log.info("using the container's memory limit", { bytes: containerBytes });
    return containerBytes ?? 0;
  }
  if (containerBytes !== undefined && maxMemory > containerBytes) {
    log.warn(
      "--max-memory is above the container's limit, so the node may be killed first; lower it, or omit it",
      {
        maxMemory,
        containerBytes,
      },
    );
  }
  return maxMemory;
}

export function adviseOnAllocator(
  limitBytes: number,
  log: Log,
  missing = missingVariables(limitBytes),
): void {
  const settings = Object.entries(missing).map(([name, value]) => `${name}=${value}`);
  if (settings.length > 0)
    log.warn(
      `malloc may take this small node past its memory limit; set ${settings.join(' and ')} in its environment`,
    );
}

/** @returns a function that gives the container's present limit, which an orchestrator can change; 0 for none. */
export function followContainer(
  startBytes: number,
  { clock, log }: { clock: Pick<Clock, 'monotonicMs'>; log: Log },
  read = containerMemoryLimit,
): () => number {
  let [bytes, readAtMs] = [startBytes, clock.monotonicMs()];
  return () => {
    if (clock.monotonicMs() < readAtMs + CONTAINER_CHECK_MS) return bytes;
    const before = bytes;
    [bytes, readAtMs] = [read() ?? 0, clock.monotonicMs()];
    if (bytes !== before) log.info("the container's memory limit has changed", { from: before, to: bytes });
    return bytes;
  };
}

export function cacheSizes(
  { cacheMb, maxMemory, nodesPerHost }: Pick<ServerOptions, 'cacheMb' | 'maxMemory' | 'nodesPerHost'>,
  hostBytes = hostMemory(),
): { cacheBytes: number; cacheGrowthBytes?: number } {
  if (cacheMb !== 'auto') return { cacheBytes: cacheMb * MIB };
  const sharedBytes = (hostBytes * CACHES_SHARE.shared) / nodesPerHost;
  const isOwnLimit = maxMemory !== 'auto' && maxMemory > 0;
  return {
    cacheBytes: CACHE_BYTES_DEFAULT,
    cacheGrowthBytes: isOwnLimit ? maxMemory * CACHES_SHARE.ownLimit : sharedBytes,
  };
}
