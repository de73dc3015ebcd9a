/** Describes the `memory` field of a node's status. Older nodes report only `rssBytes`. */

import type { ReportedPart, ReportedStatus } from '../base/node-status.js';
import { formatCountOf } from '../base/quantity.js';
import { roomAdvice } from './room-advice.js';
import { bytes, numberOf } from './status-fields.js';

/** The use and the limit, or the resident size of a node without a limit. */
export function memoryUse({ rssBytes, usedBytes, limitBytes }: ReportedPart<'memory'> = {}): string {
  return numberOf(limitBytes) > 0 ? `${bytes(usedBytes)} of ${bytes(limitBytes)}` : bytes(rssBytes);
}

/** For example `1.2 of 2.1 million keys`. Undefined if the node states no capacity. */
export function keysUse({ keys, capacityKeys }: ReportedPart<'memory'> = {}): string | undefined {
  return numberOf(capacityKeys) > 0
    ? `${formatCountOf(numberOf(keys), numberOf(capacityKeys))} keys`
    : undefined;
}

export function memoryWarnings(status: ReportedStatus): string[] {
  const { memory = {} } = status;
  const { state, isHeapLow, heapBytes, heapLimitBytes } = memory;
  if (state !== 'low' && state !== 'full') return [];
  const [use, limit] =
    isHeapLow === true
      ? [
          `JavaScript heap: ${bytes(heapBytes)} of ${bytes(heapLimitBytes)}`,
          '--max-old-space-size in NODE_OPTIONS',
        ]
      : [
          [keysUse(memory) ?? [], memoryUse(memory)].flat().join(', '),
          "--max-memory or the container's limit",
        ];
  const problem =
    state === 'full' ? `out of memory (${use}), so new keys are refused` : `low on memory (${use})`;
  return [`${problem}: ${roomAdvice(status, 'memory', `raise ${limit}`)}`];
}
