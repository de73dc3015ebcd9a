/**
 * Atomic operations whose coordinators have gone leave promises behind. Whoever comes by such a key settles it; those that nobody comes by
 * are settled here, because a replica that has lost its data must hear from everybody while there are any.
 */
import type { NodeParts } from '../node-parts.js';
import type { Upkeep } from './upkeep.js';

const EVERY_MS = 5000;

export function promisesLeft({ promises, coordinator, replica }: NodeParts): Upkeep {
  let nextMs = 0;
  return {
    onTick(nowMs) {
      if (nowMs < nextMs) return;
      nextMs = nowMs + EVERY_MS;
      for (const key of promises.left()) coordinator.settle(key);
      promises.forgetOver();
      replica.legacyTable.forgetOld();
    },
  };
}
