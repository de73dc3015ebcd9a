/** Warns of the writes with W below a majority that a resync has removed from the store. */
import type { ReportedPart } from '../base/node-status.js';
import { plural } from '../base/quantity.js';
import { numberOf, text } from './status-fields.js';

export function minorityWarnings({ file, discarded }: ReportedPart<'minorityWrites'> = {}): string[] {
  if (file !== undefined)
    return [
      `writes with W below a majority were set aside in ${text(file)}: after the resync, review the file, load it with "kvcli import", and delete it`,
    ];
  if (numberOf(discarded) === 0) return [];
  return [
    `a resync discarded ${plural(numberOf(discarded), 'write')} with W below a majority, because this node has no data directory`,
  ];
}
