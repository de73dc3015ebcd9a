/** Describes the `memory` field of a node's status. */

import type { ReportedPart } from '../base/node-status.ts';
import { formatCountOf } from '../base/quantity.ts';
import { bytes, numberOf } from './status-fields.ts';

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
