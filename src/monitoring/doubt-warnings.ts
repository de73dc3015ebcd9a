/** Warns of the slots in which a node has records that it cannot read, and says how that ends. */
import type { ReportedPart } from '../base/node-status.js';
import { formatCount } from '../base/quantity.js';
import { numberOf, text } from './status-fields.js';

export function doubtWarnings(doubt: ReportedPart<'doubt'> | undefined): string[] {
  if (doubt === undefined) return [];
  const { slots = [], waitsFor = [], hasOtherReplicas } = doubt;
  const unnamed = numberOf(doubt.slotCount) - slots.length;
  const isOne = slots.length === 1 && unnamed <= 0;
  const named = `${isOne ? 'slot' : 'slots'} ${slots.join(', ')}${unnamed > 0 ? ` and ${formatCount(unnamed)} more` : ''}`;
  const release = `give them up with "kvcli repair --all${isOne ? ` --slot ${slots[0]}` : ''} --accept-loss"`;
  const advice =
    hasOtherReplicas === false
      ? `no other replica has them: write those keys again, or ${release}`
      : waitsFor.length > 0
        ? `the repair waits for ${waitsFor.map(text).join(' and ')}: if that cannot end, ${release}`
        : `repairing them from the other replicas: if this lasts for minutes, ${release}`;
  return [`unreadable records in ${named}; ${advice}`];
}
