/**
 * Summarizes rebalancing for operators: cluster-wide progress from each member's `move` status, and pending changes.
 */
import type { MoveStatus, ReportedMember, ReportedPart, ReportedStatus } from '../../base/node-status.ts';
import type { MoveProgress } from '../../base/overview.ts';

export interface MoveReport {
  readonly name: string;
  /** Undefined if the member did not reply; null if it reports no move. */
  readonly move: ReportedStatus['move'];
}

const MS_PER_S = 1000;

/** Undefined if no member reports a move. */
export function moveProgress(reports: readonly MoveReport[]): MoveProgress | undefined {
  const moving = reports.flatMap(({ name, move }) => (move ? [{ name, move }] : []));
  if (moving.length === 0) return undefined;
  const moves = moving.map(({ move }) => move);
  const sum = (field: Exclude<keyof MoveStatus, 'waitsFor' | 'problem' | 'isPaused'>): number =>
    moves.reduce((all, move) => all + (move[field] ?? 0), 0);
  const bytesLeft = bytesLeftOf(moves);
  const bytesPerSecond = sum('bytesPerSecond');
  return {
    parts: moves[0]!.parts ?? 0,
    partsMoved: Math.max(...moves.map((move) => move.partsMoved ?? 0)),
    slots: sum('slots'),
    slotsLeft: sum('slotsLeft'),
    slotsCatchingUp: sum('slotsNonVoting'),
    slotsLater: sum('slotsLater'),
    bytesCopied: sum('bytesCopied'),
    bytesLeft,
    bytesPerSecond,
    etaMs: etaOf(moves, bytesLeft, bytesPerSecond),
    // Only the member that drives the rebalance reports this.
    waitsFor: moves.map((move) => move.waitsFor ?? '').find((text) => text !== '') ?? '',
    problems: moving.flatMap(({ name, move }) => {
      const problem = move.problem ?? '';
      return problem === '' ? [] : [`${name}: ${problem}`];
    }),
  };
}

/** A member that has copied nothing has no estimate of its own, so the other members' average slot size is used. */
function bytesLeftOf(moves: readonly ReportedPart<'move'>[]): number | null {
  let known = { slots: 0, bytes: 0 };
  let unknown = 0;
  for (const move of moves) {
    const slots = (move.slotsLeft ?? 0) - (move.slotsNonVoting ?? 0) + (move.slotsLater ?? 0);
    const bytes = move.bytesLeft;
    if (typeof bytes !== 'number') unknown += slots;
    else if (bytes > 0) known = { slots: known.slots + slots, bytes: known.bytes + bytes };
  }
  if (unknown === 0) return known.bytes;
  return known.slots === 0 ? null : Math.round((known.bytes / known.slots) * (known.slots + unknown));
}

/**
 * The slowest member's estimate, or the total bytes at the total rate if that is longer, since other members may copy
 * later. It is unknown while a member that has slots to copy now has no estimate.
 */
function etaOf(
  moves: readonly ReportedPart<'move'>[],
  bytesLeft: number | null,
  bytesPerSecond: number,
): number | null {
  if (bytesLeft === null || (bytesLeft > 0 && bytesPerSecond === 0)) return null;
  if (
    moves.some(({ slotsLeft = 0, slotsNonVoting = 0, etaMs }) => slotsLeft > slotsNonVoting && etaMs === null)
  )
    return null;
  const totalMs = bytesLeft === 0 ? 0 : Math.round((MS_PER_S * bytesLeft) / bytesPerSecond);
  return Math.max(totalMs, ...moves.map((move) => move.etaMs ?? 0));
}

/** Describes a member's pending change, such as `is leaving` or `weight 2`. Empty if there is none. */
export function describePendingChange(member: Omit<ReportedMember, 'absence'>): string {
  const { leaving, weight, zone } = member;
  if (leaving === 'dead') return 'is being removed';
  if (leaving !== undefined) return 'is leaving';
  const target = member.goal;
  if (target === undefined) return '';
  const isNew = weight === 0 && target.weight !== 0;
  const changes = [
    ...(target.weight === weight ? [] : [`${isNew ? 'is joining with ' : ''}weight ${target.weight}`]),
    ...(target.zone === zone ? [] : [`zone ${target.zone === '' ? '-' : target.zone}`]),
  ];
  return changes.join(', ');
}

/** One line for each member with a pending change, such as `n2 is leaving`. */
export function describePendingChanges(members: readonly Omit<ReportedMember, 'absence'>[]): string[] {
  return members.flatMap((member) => {
    const description = describePendingChange(member);
    return description === '' ? [] : [`${member.name} ${description}`];
  });
}
