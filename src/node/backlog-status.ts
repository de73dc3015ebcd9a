/** Counts the tombstones and hints that this node keeps for absent members, and finds what will release them (`src/docs/outages.md`). */
import type { BacklogOutlook, NodeStatus } from '../base/node-status.ts';
import { isUnfinished } from '../membership/changes/rebalancing.ts';
import { isExcused } from '../membership/config/absence.ts';
import { holdersOf, type Member, majority } from '../membership/config/cluster-config.ts';
import { isExpensive, memoryBytesOf } from '../replication/absence/waiting-cost.ts';
import { collectorsOf, isMoving, type Placement, type ReplicaPeer } from '../replication/peer.ts';
import { ALL_SLOTS } from '../ring/slot.ts';
import type { FailureDetection } from './background/failure-detection.ts';
import type { NodeParts } from './node-parts.ts';
import type { NodeOptions } from './options.ts';

/** Undefined if nothing waits for an absent member. */
export function backlogStatus(
  { state, peers, coordinator, trees, gcWatermarks, hints, diskWatch }: NodeParts,
  detection: FailureDetection,
  { excuseAfterMs = 0, memoryLimitBytes = 0, excuseAboveBytes }: NodeOptions,
): NodeStatus['backlog'] {
  const { placement } = coordinator;
  if (state.config === undefined || placement.epoch === 0) return undefined;
  const impaired = holdersOf(state.config).filter(
    ({ name }) => isDown(peers.get(name)) || isFull(peers.get(name)),
  );
  if (impaired.length === 0) return undefined;
  const isAnyDown = impaired.some(({ name }) => isDown(peers.get(name)));
  const backlog = { tombstones: 0, hints: 0 };
  const blockers = new Set<string>();
  for (const slot of ALL_SLOTS) {
    const tombstones = trees.tombstonesIn(slot);
    if (tombstones === 0) continue;
    const collectors = collectorsOf(placement, slot);
    if ((isAnyDown && isMoving(placement, slot)) || collectors.some(isDown)) backlog.tombstones += tombstones;
    // A full member takes part in the rounds, and holds up only those that do not finish.
    else if (collectors.some(isFull) && gcWatermarks.proposed(slot) > gcWatermarks.collected(slot)) {
      backlog.tombstones += tombstones;
      for (const { name } of collectors.filter(isFull)) blockers.add(name);
    }
  }
  const hintsFor = ({ identity }: Member): number => hints.store.find(identity)?.hints ?? 0;
  const absent = impaired.filter(
    (each) => isDown(peers.get(each.name)) || blockers.has(each.name) || hintsFor(each) > 0,
  );
  for (const member of absent) backlog.hints += hintsFor(member);
  if (backlog.tombstones + backlog.hints === 0) return undefined;

  const awaited = absent.filter(({ absence, leaving }) => !isExcused(absence) && leaving !== 'dead');
  const members = (awaited.length > 0 ? awaited : absent).map(({ name }) => name);
  const full = members.filter((name) => isFull(peers.get(name)));
  const down = awaited.filter(({ name }) => !full.includes(name));
  const isOnlyCutOff = ({ name }: Member): boolean =>
    detection.view(name)?.state === 'alive' && !peers.get(name)!.hasFailedStorage;
  const outlook = (): BacklogOutlook => {
    if (awaited.length === 0) return 'move';
    if (down.length > 0 && down.every(isOnlyCutOff)) return 'link';
    if (excuseAfterMs === 0) return 'disabled';
    if (down.length > 0) return hasUnmarkedMajorities(placement) ? 'excusal' : 'no-majority';
    const awaitsMove = isUnfinished(state.config!) && awaited.some(({ absence }) => absence === undefined);
    return !awaitsMove && hasUnmarkedMajorities(placement, true) ? 'excusal' : 'room';
  };
  const capacity = { memoryBytes: memoryLimitBytes, diskBytes: diskWatch.status()?.totalBytes, isLow: false };
  return {
    members,
    full,
    ...backlog,
    memoryBytes: memoryBytesOf(backlog),
    isLarge: isExpensive(backlog, capacity, excuseAboveBytes),
    outlook: outlook(),
  };
}

function isDown(peer: ReplicaPeer | undefined): boolean {
  return peer?.isLive === false && !peer.isSelf;
}

function isFull(peer: ReplicaPeer | undefined): boolean {
  return peer?.isLive === true && !peer.isSelf && peer.shortage !== undefined;
}

function hasUnmarkedMajorities(placement: Placement, needsRoom = false): boolean {
  const counts = ({ name, isLive, shortage }: ReplicaPeer): boolean =>
    isLive && !placement.absences.has(name) && (!needsRoom || shortage === undefined);
  return ALL_SLOTS.every((slot) => {
    const owners = placement.owners(slot);
    return owners.filter(counts).length >= majority(owners.length);
  });
}
