/** The cluster changes that the console offers, and the words in which it asks about each. */

import { COPY_RATE_MAX, COPY_RATE_MIN } from '../../../../src/base/limits.ts';
import { formatBytes, parseBytes } from '../../../../src/base/quantity.ts';

/** A body of `POST /v1/cluster/changes`. */
export type Change =
  | { readonly change: 'pause' | 'resume' | 'abort' }
  | { readonly change: 'throttle'; readonly bytesPerSecond?: number }
  | { readonly change: 'leave'; readonly name: string }
  | { readonly change: 'remove'; readonly name: string; readonly acceptLoss?: true };

export interface Wording {
  /** The question, without its mark, and the label of the button that confirms it. */
  readonly action: string;
  readonly effect: string;
  readonly outcome: string;
  readonly isDangerous?: true;
}

export function wordingOf(change: Change): Wording {
  switch (change.change) {
    case 'pause':
      return {
        action: 'Pause rebalancing',
        effect:
          'No data moves until you resume, not even for later joins and removals. Requests are served as usual.',
        outcome: 'Rebalancing is paused.',
      };
    case 'resume':
      return {
        action: 'Resume rebalancing',
        effect: 'The members continue with the unfinished changes.',
        outcome: 'Rebalancing has resumed.',
      };
    case 'throttle': {
      if (change.bytesPerSecond === undefined)
        return {
          action: 'Remove the rate limit',
          effect:
            'Members copy at full speed while the cluster is idle, and with a bounded share of their time under load.',
          outcome: 'The rate limit is removed.',
        };
      const rate = `${formatBytes(change.bytesPerSecond)}/s`;
      return {
        action: `Limit copying to ${rate}`,
        effect: 'The limit applies to each receiving member, and stays in force until you remove it.',
        outcome: `Rebalancing is limited to ${rate} per receiving member.`,
      };
    }
    case 'abort':
      return {
        action: 'Abort unfinished changes',
        effect:
          'The move in progress is reversed, and completed moves stay. A joining node remains a member with weight 0. The removal of a dead member continues.',
        outcome: 'The unfinished changes are aborted.',
        isDangerous: true,
      };
    case 'leave':
      return {
        action: `Decommission ${change.name}`,
        effect: `${change.name} must stay up until it has transferred its data. It then exits, and cannot rejoin with its data directory.`,
        outcome: `The decommissioning of ${change.name} is accepted.`,
        isDangerous: true,
      };
    case 'remove':
      return {
        action: `Remove ${change.name}`,
        effect: `The remaining replicas copy the keys of ${change.name} to new owners. This cannot be aborted, and ${change.name} cannot rejoin with its data directory.`,
        outcome: `The removal of ${change.name} is accepted.`,
        isDangerous: true,
      };
  }
}

/** The change for a rate such as `20MB/s`, or a sentence that says what is wrong with it. */
export function throttleOf(text: string): Change | string {
  const bytesPerSecond = parseBytes(text.trim());
  if (bytesPerSecond === undefined) return 'Enter bytes per second, such as 20MB/s or 512KiB/s.';
  if (bytesPerSecond < COPY_RATE_MIN || bytesPerSecond > COPY_RATE_MAX)
    return 'Enter a rate from 1kB/s to 1TB/s.';
  return { change: 'throttle', bytesPerSecond };
}
