/** The background work that an overview shows: rebalancing, recovery, repairs and hints, in the words of `kvcli`. */
import { formatDuration } from '../../../src/base/duration.ts';
import type { Overview, OverviewMember } from '../../../src/base/overview.ts';
import { formatBytes, plural } from '../../../src/base/quantity.ts';
import {
  movesLine,
  progressLine,
  recoveryLine,
  repairLine,
  slotsToCopy,
} from '../../../src/monitoring/progress-text.ts';
import type { Pace } from './pace.ts';

export interface Activity {
  /** Unique. */
  readonly title: string;
  /** Why it is not advancing, in a word. */
  readonly hold?: 'Paused' | 'Waiting';
  /** From 0 to 1. */
  readonly done: number;
  readonly detail: string;
  readonly notes?: readonly string[];
  readonly problems?: readonly string[];
}

/** @param pace carries the earlier observations from one call to the next. */
export function activitiesOf(overview: Overview, pace: Pace): Activity[] {
  const { members, atMs } = overview;
  const activities = [
    ...rebalancing(overview, pace),
    ...members.flatMap(recovery),
    ...members.flatMap((member) => repair(member, atMs, pace)),
    ...hints(overview, pace),
  ];
  pace.keepOnly(activities.map(({ title }) => title));
  return activities;
}

function rebalancing({ moves: { moves, wishes }, cluster, atMs }: Overview, pace: Pace): Activity[] {
  if (moves === null) return [];
  const title = 'Rebalancing';
  const left = slotsToCopy(moves);
  // A change may take several moves; the bar covers all of them.
  const total = Math.max(pace.observe(title, left, atMs).most, moves.slots + moves.slotsLater);
  const { isPaused, copyRate } = cluster;
  const limit = copyRate === undefined ? [] : [`Limited to ${formatBytes(copyRate)}/s per receiving member`];
  return [
    {
      title,
      ...(isPaused && { hold: 'Paused' }),
      done: total === 0 ? moves.partsMoved / moves.parts : 1 - left / total,
      // The rate of a paused rebalance is that of the time before the pause.
      detail: isPaused ? progressLine({ ...moves, bytesPerSecond: 0, etaMs: null }) : movesLine(moves),
      notes: [...(wishes.length === 0 ? [] : [wishes.join('; ')]), ...limit],
      problems: moves.problems,
    },
  ];
}

function recovery({ name, sync, absence }: OverviewMember): Activity[] {
  if (sync === undefined) return [];
  const title = `${absence === undefined ? 'Recovery' : 'Resync'} of ${name}`;
  return [{ title, done: 1 - sync.slotsLeft / sync.slots, detail: recoveryLine(sync) }];
}

function repair({ name, repair }: OverviewMember, atMs: number, pace: Pace): Activity[] {
  if (repair === undefined) return [];
  const title = `Repair of ${name}`;
  const { etaMs } = pace.observe(title, repair.comparisons - repair.done, atMs);
  return [{ title, done: repair.done / repair.comparisons, detail: repairLine(repair) + timeLeft(etaMs) }];
}

/** One activity per member that has missed writes, however many members hold them. */
function hints({ members, atMs }: Overview, pace: Pace): Activity[] {
  const held = members.flatMap((member) => member.hints?.targets ?? []);
  return members.flatMap(({ name }): Activity[] => {
    const holders = held.filter(({ target }) => target === name);
    if (holders.length === 0) return [];
    const title = `Hints for ${name}`;
    const left = holders.reduce((sum, { hints }) => sum + hints, 0);
    const isDraining = holders.some(({ draining }) => draining);
    const { most, etaMs } = pace.observe(title, left, atMs, isDraining);
    const state = isDraining ? `being delivered${timeLeft(etaMs)}` : `kept until ${name} can take them`;
    const detail = `${plural(left, 'hint')} on ${plural(holders.length, 'member')}, ${state}`;
    return [{ title, ...(!isDraining && { hold: 'Waiting' }), done: 1 - left / most, detail }];
  });
}

function timeLeft(etaMs: number | undefined): string {
  return etaMs === undefined ? '' : `, about ${formatDuration(etaMs)} left`;
}
