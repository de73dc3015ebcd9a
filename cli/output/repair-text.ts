/** Describes the result of a manual repair, for `kvcli` and the web console. */
import { formatDuration } from '../../src/base/duration.ts';
import { formatBytes, formatCount, plural } from '../../src/base/quantity.ts';
import type { RepairView } from '../../src/client/requests/views.ts';
import { compareNames } from '../../src/monitoring/status-fields.ts';

export interface RepairReport {
  /** Every slot was compared with every peer. */
  readonly isComplete: boolean;
  readonly outcome: string;
  readonly compared: string;
  readonly transferred: string;
  readonly problems: readonly string[];
}

export function repairReport(summary: RepairView): RepairReport {
  const { slots, peers, missing, slotsDiffering, slotsFailed, keysFetched, keysSent, bytesMoved } = summary;
  const partners = peers.length === 0 ? 'with no peers' : `with ${[...peers].sort(compareNames).join(', ')}`;
  const keys = keysFetched + keysSent;
  const each = keys === 0 ? '' : ` (${formatBytes(Math.round(bytesMoved / keys))} per key)`;
  const moved = `${plural(keysFetched, 'key')} fetched, ${formatCount(keysSent)} sent, ${formatBytes(bytesMoved)} transferred${each}`;
  const problems = [
    ...missing.map((name) => `${name} is down and was skipped: start it, then repair again`),
    ...summary.problems,
    ...(slotsFailed > 0 ? [`${plural(slotsFailed, 'slot')} could not be repaired: run repair again`] : []),
  ];
  const isComplete = problems.length === 0;
  return {
    isComplete,
    outcome: isComplete ? 'repaired' : 'partially repaired',
    compared: `${plural(slots, 'slot')} compared ${partners} in ${formatDuration(summary.tookMs)}`,
    transferred: `${formatCount(slotsDiffering)} differing, ${moved}`,
    problems,
  };
}
