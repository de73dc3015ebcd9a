/** Counts the tombstones and hints that this node keeps for absent members, and finds what will release them (`src/docs/outages.md`). */
import type { BacklogOutlook, NodeStatus } from '../base/node-status.js';
import { isExcused } from '../membership/config/absence.js';
import { holdersOf, type Member, majority } from '../membership/config/cluster-config.js';
import { ABSENCE_LEVEL } from '../membership/config/feature-level.js';
import { isExpensive, memoryBytesOf } from '../replication/absence/waiting-cost.js';
import { collectorsOf, isMoving, type Placement, type ReplicaPeer } from '../replication/peer.js';
import { ALL_SLOTS } from '../ring/slot.js';
import type { FailureDetection } from './background/failure-detection.js';
import type { NodeParts } from './node-parts.js';
import type { NodeOptions } from './options.js';

/** Undefined if nothing waits for an absent member. */
export function backlogStatus(
  { state, peers, coordinator, trees, hints, diskWatch }: NodeParts,
  detection: FailureDetection,
  { excuseAfterMs = 0, memoryLimitBytes = 0, excuseAboveBytes }: NodeOptions,
): NodeStatus['backlog'] {
  const { placement } = coordinator;
  if (state.config === undefined || placement.epoch === 0) return undefined;
  const absent = holdersOf(state.config).filter(({ name }) => peers.get(name)?.isLive === false);
  if (absent.length === 0) return undefined;
  const isAbsent = ({ isLive, isSelf }: ReplicaPeer): boolean => !isLive && !isSelf;
  const backlog = { tombstones: 0, hints: 0 };
  for (const slot of ALL_SLOTS)
    if (isMoving(placement, slot) || collectorsOf(placement, slot).some(isAbsent))
      backlog.tombstones += trees.tombstonesIn(slot);
  for (const { identity } of absent) backlog.hints += hints.store.find(identity)?.hints ?? 0;
  if (backlog.tombstones + backlog.hints === 0) return undefined;

  const awaited = absent.filter(({ absence, leaving }) => !isExcused(absence) && leaving !== 'dead');
  const isOnlyCutOff = ({ name }: Member): boolean =>
    detection.view(name)?.state === 'alive' && !peers.get(name)!.hasFailedStorage;
  const outlook = (): BacklogOutlook => {
    if (awaited.length === 0) return 'move';
    if (awaited.every(isOnlyCutOff)) return 'link';
    if (placement.featureLevel < ABSENCE_LEVEL) return 'feature-level';
    if (excuseAfterMs === 0) return 'disabled';
    return hasUnmarkedMajorities(placement) ? 'excusal' : 'no-majority';
  };
  const capacity = { memoryBytes: memoryLimitBytes, diskBytes: diskWatch.status()?.totalBytes, isLow: false };
  return {
    members: (awaited.length > 0 ? awaited : absent).map(({ name }) => name),
    ...backlog,
    memoryBytes: memoryBytesOf(backlog),
    isLarge: isExpensive(backlog, capacity, excuseAboveBytes),
    outlook: outlook(),
  };
}

function hasUnmarkedMajorities(placement: Placement): boolean {
  const counts = ({ name, isLive }: ReplicaPeer): boolean => isLive && !placement.absences.has(name);
  return ALL_SLOTS.every((slot) => {
    const owners = placement.owners(slot);
    return owners.filter(counts).length >= majority(owners.length);
  });
}
