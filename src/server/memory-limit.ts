/** Turns `--max-memory` and `--cache-mb` into the limit of a node and the size of its cache. */

import { CACHE_BYTES_DEFAULT } from '../base/memory-plan.ts';
import type { NodeOptions } from '../node/options.ts';
import type { ServerOptions } from '../options/table.ts';
import { canReadCgroups, containerMemoryLimit, hostMemory, machineMemory } from '../os/container-memory.ts';
import { missingVariables } from '../os/memory-settings.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';

const MIB = 1024 * 1024;
const CONTAINER_CHECK_MS = 5000;
/** The caches' share of an explicit limit, and of a machine or container that other programs may share. The page cache needs room too. */
const CACHES_SHARE = { ownLimit: 1 / 2, shared: 1 / 8 };
/** The caches follow a container's limit up to this multiple of the first. Their structure is chosen at the start. */
const RAISE_MAX = 16;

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
  read: () => number | undefined = containerMemoryLimit,
  canRead = canReadCgroups,
): () => number {
  let [bytes, readAtMs] = [startBytes, clock.monotonicMs()];
  return () => {
    if (clock.monotonicMs() < readAtMs + CONTAINER_CHECK_MS) return bytes;
    const before = bytes;
    // Without a file descriptor, the limit would seem to be gone.
    [bytes, readAtMs] = [read() ?? (canRead() ? 0 : before), clock.monotonicMs()];
    if (bytes !== before) log.info("the container's memory limit has changed", { from: before, to: bytes });
    return bytes;
  };
}

export function cacheSizes(
  { cacheMb, maxMemory, nodesPerHost }: Pick<ServerOptions, 'cacheMb' | 'maxMemory' | 'nodesPerHost'>,
  hostBytes = hostMemory(),
  machineBytes = machineMemory(),
): Pick<NodeOptions, 'cacheBytes' | 'cacheGrowthBytes' | 'cacheGrowthShare'> {
  if (cacheMb !== 'auto') return { cacheBytes: cacheMb * MIB };
  const [cacheBytes, share] = [CACHE_BYTES_DEFAULT, CACHES_SHARE.shared / nodesPerHost];
  if (maxMemory === 0) return { cacheBytes, cacheGrowthBytes: hostBytes * share };
  if (maxMemory !== 'auto') return { cacheBytes, cacheGrowthBytes: maxMemory * CACHES_SHARE.ownLimit };
  const cacheGrowthBytes = Math.min(machineBytes, hostBytes * RAISE_MAX) * share;
  return { cacheBytes, cacheGrowthBytes, cacheGrowthShare: share };
}
