/** Turns `--max-memory` into the limit of a node. */

import type { ServerOptions } from '../options/table.js';
import { containerMemoryLimit } from '../os/container-memory.js';
import type { Log } from '../ports/log.js';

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
