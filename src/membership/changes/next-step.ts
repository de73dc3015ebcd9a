/**
 * Plans one step of a rebalance: begin a move, cut over or finalize parts (`move.ts`), finish or reverse the move, or
 * drop a member that has left.
 *
 * The step is a pure function of the configuration and of the progress that the members report. The configuration holds
 * all the state, so any member can take the next step, and nothing has to be resumed after a crash.
 */

import { assert } from '../../base/errors.ts';
import { type ClusterConfig, holdersOf, markedHolder } from '../config/cluster-config.ts';
import { currentLayout, isDead, nextLayout, successor } from '../config/config-changes.ts';
import { isSameLayout, type Layout } from '../config/layout.ts';
import { hasPart, isAllParts, type Move, otherParts, PARTS, partsOf } from '../config/move.ts';
import type { PartChange } from '../config/slot-owners.ts';

/** The progress that the members have just reported, by name. */
export interface Progress {
  /** Whether the member replied. */
  isUp(name: string): boolean;
  /** The parts in which the member has copied all its future slots. */
  copied(name: string): number;
  /** The parts in which the member has caught up and votes on all its slots. */
  voted(name: string): number;
  /** Whether the member holds no records. */
  isEmpty(name: string): boolean;
  /** Whether the member's future slots hold so few records that all parts can be cut over together. */
  isSmall(name: string): boolean;
}

export interface NextStep {
  /** Undefined if there is nothing to do, or the step has to wait. */
  readonly config?: ClusterConfig;
  /** For operators: text that completes the phrase "waiting for". */
  readonly waitsFor?: string;
}

/** The `waitsFor` text of a paused rebalance. */
const OPERATOR = 'an operator to run "kvcli cluster resume"';

/** @param changesOf computes the ownership changes of a configuration's move, by part. */
export function nextStep(
  config: ClusterConfig,
  progress: Progress,
  changesOf: (config: ClusterConfig) => readonly PartChange[],
): NextStep {
  const { move } = config;
  if (move === undefined) return begin(config, progress, changesOf);
  const desired = nextLayout(config);
  const isObsolete = !isSameLayout(move.to, desired);
  if (isObsolete && move.moved === 0) return { config: successor(config, { move: moveTo(config, desired) }) };
  if (isObsolete && move.settling === 0 && shouldReverse(config, move, desired))
    return { config: reverse(config, move) };
  return advance(config, move, progress, changesOf);
}

function begin(
  config: ClusterConfig,
  progress: Progress,
  changesOf: (config: ClusterConfig) => readonly PartChange[],
): NextStep {
  const move = moveTo(config, nextLayout(config));
  if (move !== undefined) {
    if (currentLayout(config).shares.length === 0) return { config: firstOwners(config, move.to) };
    const begun = successor(config, { move });
    // No slot changes owners, as when a zone is renamed, so the move finishes at once.
    if (!changesOf(begun).some(({ isChanged }) => isChanged)) return { config: finish(config, move.to) };
    // A move that cannot end would only hold up tombstone GC. Replacing a dead member's copies is worth that.
    const isRebuild = config.members.some(({ leaving }) => leaving === 'dead');
    const absent = isRebuild ? undefined : absentOwner(config, progress);
    const waitsFor = config.isPaused === true ? OPERATOR : absent;
    return waitsFor === undefined ? { config: begun } : { waitsFor };
  }
  const gone = config.members.find(
    ({ leaving, weight, name }) =>
      leaving !== undefined && weight === 0 && (leaving === 'dead' || progress.isEmpty(name)),
  );
  if (gone !== undefined)
    return { config: successor(config, { members: config.members.filter((member) => member !== gone) }) };
  const last = config.members.find(({ leaving }) => leaving === 'alive');
  return last === undefined ? {} : { waitsFor: `${last.name} to delete its old data` };
}

function advance(
  config: ClusterConfig,
  move: Move,
  progress: Progress,
  changesOf: (config: ClusterConfig) => readonly PartChange[],
): NextStep {
  const changes = changesOf(config);
  const withoutDead = (names: readonly string[]): readonly string[] =>
    names.filter((name) => !isDead(config, name));
  const gainers = (part: number): readonly string[] => withoutDead(changes[part]!.gainers);
  const catchingUp = (part: number): readonly string[] => withoutDead(changes[part]!.catchingUp);
  const unfinished = partsOf(move.settling).find(
    (part) => !catchingUp(part).every((name) => hasPart(progress.voted(name), part)),
  );
  if (unfinished !== undefined) {
    const waiting = catchingUp(unfinished).filter((name) => !hasPart(progress.voted(name), unfinished));
    return { waitsFor: `${waiting.join(' and ')} to catch up from the previous owners` };
  }
  // An aborted move cuts over no further part and does not finish: `nextStep` reverses it once no part is settling.
  if (isSameLayout(currentLayout(config), nextLayout(config)))
    return { config: successor(config, { move: { ...move, settling: 0 } }) };
  if (isAllParts(move.moved)) return { config: finishAndContinue(config, move.to, changesOf) };
  const absent = config.isPaused === true ? OPERATOR : absentOwner(config, progress);
  const ready = absent === undefined ? readyForCutover(move, progress, gainers) : 0;
  if (ready !== 0) return { config: cutOver(config, move, ready, changes) };
  const step = move.settling === 0 ? {} : { config: successor(config, { move: { ...move, settling: 0 } }) };
  const left = partsOf(otherParts(move.moved));
  const behind = left.flatMap((part) =>
    gainers(part).filter((name) => !hasPart(progress.copied(name), part)),
  );
  return { ...step, waitsFor: absent ?? `${[...new Set(behind)].join(' and ')} to finish copying` };
}

/** The parts to cut over now: the first one that is copied, or all remaining parts at once if they hold little data. */
function readyForCutover(
  move: Move,
  progress: Progress,
  gainers: (part: number) => readonly string[],
): number {
  const left = partsOf(otherParts(move.moved));
  const copied = left.filter((part) => gainers(part).every((name) => hasPart(progress.copied(name), part)));
  const areAllSmall = left.every((part) => gainers(part).every((name) => progress.isSmall(name)));
  if (areAllSmall) return copied.length === left.length ? otherParts(move.moved) : 0;
  return copied.length === 0 ? 0 : 1 << copied[0]!;
}

function cutOver(
  config: ClusterConfig,
  move: Move,
  parts: number,
  changes: readonly PartChange[],
): ClusterConfig {
  assert((move.moved & parts) === 0, 'a part is cut over once in a move');
  const epoch = config.epoch + 1;
  const before = config.since ?? new Array<number>(PARTS).fill(config.epoch);
  const isChanged = (part: number): boolean => hasPart(parts, part) && changes[part]!.isChanged;
  let settling = 0;
  for (let part = 0; part < PARTS; part++) if (isChanged(part)) settling |= 1 << part;
  const since = before.map((known, part) => (isChanged(part) ? epoch : known));
  return successor(config, { since, move: { ...move, moved: move.moved | parts, settling } });
}

/** A cutover waits while any owner is down or marked. With a non-voting new owner as well, a slot could be two replicas short. */
function absentOwner(config: ClusterConfig, progress: Progress): string | undefined {
  const absent = holdersOf(config).find(({ name, leaving }) => leaving !== 'dead' && !progress.isUp(name));
  if (absent !== undefined) return `${absent.name}, which is not responding`;
  const marked = markedHolder(config);
  return marked && `${marked.name} to resync after its absence`;
}

/** No member has owned data so far, so there is nothing to copy and no catch-up. */
function firstOwners(config: ClusterConfig, to: Layout): ClusterConfig {
  const since = new Array<number>(PARTS).fill(config.epoch + 1);
  return { ...finish(config, to), since };
}

/** Ends the move: `to` becomes the current layout, and targets that it meets are cleared. */
function finish(config: ClusterConfig, to: Layout): ClusterConfig {
  const members = config.members.map((member) => {
    const share = to.shares.find(({ name }) => name === member.name);
    const { goal, ...rest } = member;
    const current = { ...rest, weight: share?.weight ?? 0, zone: share?.zone ?? goal?.zone ?? member.zone };
    const isReached = goal === undefined || (goal.weight === current.weight && goal.zone === current.zone);
    return isReached ? current : { ...current, goal };
  });
  const replicasGoal = config.replicasGoal === to.replicas ? undefined : config.replicasGoal;
  return successor(config, { members, replicas: to.replicas, replicasGoal, move: undefined });
}

/** Ends the move and begins the next in one configuration. That saves a step each time while a new cluster forms. */
function finishAndContinue(
  config: ClusterConfig,
  to: Layout,
  changesOf: (config: ClusterConfig) => readonly PartChange[],
): ClusterConfig {
  const finished = finish(config, to);
  const move = finished.isPaused === true ? undefined : moveTo(finished, nextLayout(finished));
  if (move === undefined) return finished;
  const begun = { ...finished, move };
  return changesOf(begun).some(({ isChanged }) => isChanged) ? begun : finished;
}

/** Undefined when there is nothing to move. */
function moveTo(config: ClusterConfig, to: Layout): Move | undefined {
  return isSameLayout(currentLayout(config), to) ? undefined : { to, moved: 0, settling: 0 };
}

/**
 * Reverse if the current layout is the target again, or if the move adds a member that has since been declared dead.
 */
function shouldReverse(config: ClusterConfig, move: Move, desired: Layout): boolean {
  const current = currentLayout(config);
  if (isSameLayout(current, desired)) return true;
  const isCurrentOwner = (name: string): boolean => current.shares.some((share) => share.name === name);
  return move.to.shares.some(({ name }) => !isCurrentOwner(name) && isDead(config, name));
}

/** Reverses the move by swapping the two layouts. The parts that were not cut over then count as moved. */
function reverse(config: ClusterConfig, move: Move): ClusterConfig {
  assert(move.settling === 0, 'a move is reversed only when all new owners vote');
  const back = currentLayout(config);
  const { members, replicas } = finish(config, move.to);
  const goals = members.map((member, i) => {
    const { goal, weight, zone } = config.members[i]!;
    const { goal: _, ...current } = member;
    return { ...current, goal: goal ?? { weight, zone } };
  });
  return successor(config, {
    members: goals,
    replicas,
    replicasGoal: config.replicasGoal ?? config.replicas,
    move: { to: back, moved: otherParts(move.moved), settling: 0 },
  });
}
