/** Rules of data that moves between members. */
import { ClusterState } from '../../../src/membership/cluster-state.ts';
import { SlotOwners } from '../../../src/membership/config/slot-owners.ts';
import { Coordinator } from '../../../src/replication/coordinator.ts';
import { ORDER_ONLY } from '../../explorer/exploration.ts';
import { forgetOwners } from '../../explorer/ownership.ts';
import type { GivenOptions } from '../options.ts';
import { readReachesOnlyPreviousOwners } from '../scenarios/read-reaches-only-previous-owners.ts';
import { SHORT } from './checked-bugs.ts';
import { explored, playing, simulated } from './finders.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';
import { FORKED_CONFIG, NOT_COMMITTED, NOT_LINEARIZABLE } from './violations.ts';

/** The cluster changes continuously. */
const MOVING: GivenOptions = {
  ...SHORT,
  nodes: 5,
  weights: [1, 1, 1, 1, 1],
  hotKeys: 8,
  coldKeys: 5,
  stillKeys: 5,
  thinkMs: 20,
  changeEveryMs: 300,
  delayMs: [0.1, 20],
  virtualSeconds: 8,
};

const notFenced: PlantedBug = {
  name: 'a replica takes requests that were sent to other owners of the slot',
  run: playing(readReachesOnlyPreviousOwners),
  violation: /that are behind the writes/,
  plant: () => patch(Coordinator.prototype, { admits: () => true }),
};

const notFencedFromLost: PlantedBug = {
  ...notFenced,
  name: 'a replica accepts requests that count on a peer that has since lost its disk',
  run: explored({ strategy: 'replaced during a write', weights: ORDER_ONLY }),
  violation: NOT_COMMITTED,
};

/** No slot has previous owners, so nobody catches up from them. */
export function withoutPreviousOwners() {
  const { listsOf } = SlotOwners.prototype;
  const undo = patch(SlotOwners.prototype, {
    listsOf(this: SlotOwners, part: number) {
      return { ...listsOf.call(this, part), previous: undefined };
    },
  });
  forgetOwners();
  return undoAll(undo, forgetOwners);
}

const votesAtOnce: PlantedBug = {
  name: 'new owners vote before they have caught up from the previous owners',
  // With one replica, no other hides the writes that the new owner has missed.
  run: simulated({ ...MOVING, replicas: 1 }),
  violation: NOT_LINEARIZABLE,
  plant: withoutPreviousOwners,
};

/** `agreement-bugs.ts` has the same bug; this one tests the checker of the simulator. */
const acceptorsForget: PlantedBug = {
  name: 'acceptors forget their votes, and members hold different configurations of one epoch',
  run: simulated(MOVING),
  violation: FORKED_CONFIG,
  plant: () => patch(ClusterState.prototype, { vote: undefined }),
};

export const MOVING_BUGS: readonly PlantedBug[] = [
  notFenced,
  notFencedFromLost,
  votesAtOnce,
  acceptorsForget,
];
