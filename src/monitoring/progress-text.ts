/** Describes the progress of a rebalance, a recovery or a repair in one line, for `kvcli` and the web console. */
import { formatDuration } from '../base/duration.ts';
import type { ReportedPart } from '../base/node-status.ts';
import type { MoveProgress } from '../base/overview.ts';
import { formatBytes, plural } from '../base/quantity.ts';
import { count, isNumber, text, UNKNOWN } from './status-fields.ts';

export function movesLine(moves: MoveProgress): string {
  const waits = moves.waitsFor === '' ? '' : `; waiting for ${moves.waitsFor}`;
  return `${progressLine(moves)}${waits}`;
}

/** Like {@link movesLine} without the wait reason, which changes constantly during a healthy rebalance. */
export function progressLine(moves: MoveProgress): string {
  const { parts, partsMoved, bytesLeft, bytesPerSecond, etaMs, slotsCatchingUp = 0 } = moves;
  const slots = slotsToCopy(moves);
  const facts = [`${count(partsMoved)} of ${count(parts)} parts moved`];
  if (slots > 0) {
    const bytes = bytesLeft === null ? '' : ` (${formatBytes(bytesLeft)})`;
    facts.push(`${plural(slots, 'slot')}${bytes} to copy`);
    if (bytesPerSecond > 0) facts.push(`${formatBytes(bytesPerSecond)}/s`);
    if (etaMs !== null) facts.push(`${formatDuration(etaMs)} left`);
  }
  if (slotsCatchingUp > 0) facts.push(`${plural(slotsCatchingUp, 'slot')} catching up`);
  return facts.join(', ');
}

/**
 * The slots left to copy, including those of later moves. A cutover returns its slots to `slotsLeft` until they have caught up. They are not
 * copied again, and counting them would set the progress back.
 */
export function slotsToCopy({ slotsLeft, slotsCatchingUp = 0, slotsLater }: MoveProgress): number {
  return slotsLeft - slotsCatchingUp + slotsLater;
}

/** The progress of a node's recovery, from the `sync` field of its status. */
export function recoveryLine({ slots, slotsLeft, etaMs, problem }: ReportedPart<'sync'> = {}): string {
  const done = isNumber(slots) && isNumber(slotsLeft) ? slots - slotsLeft : undefined;
  const eta = isNumber(etaMs) ? `, about ${formatDuration(etaMs)} left` : '';
  const reason = problem ? `; ${problem}` : '';
  return `${count(done)} of ${count(slots)} slots done${eta}${reason}`;
}

export function repairLine({
  peer,
  done,
  comparisons,
}: NonNullable<ReportedPart<'antiEntropy'>['repair']>): string {
  const partner = text(peer) === UNKNOWN ? 'starting' : `with ${text(peer)}`;
  return `${partner}, ${count(done)} of ${count(comparisons)} comparisons done`;
}
