/** Rules that matter at the moment in which slots get new owners: found by exploring, with the cutover as a step among the others. */
import { otherParts, partOf } from '../../../src/membership/config/move.ts';
import { SlotOwners } from '../../../src/membership/config/slot-owners.ts';
import { AntiEntropyHandlers } from '../../../src/replication/anti-entropy/handlers.ts';
import { WriteQuorum } from '../../../src/replication/coordinator/write-quorum.ts';
import { Coordinator } from '../../../src/replication/coordinator.ts';
import { SlotIntake } from '../../../src/replication/moving/slot-intake.ts';
import { SlotPurge } from '../../../src/replication/moving/slot-purge.ts';
import type { Placement, ReplicaPeer } from '../../../src/replication/peer.ts';
import { RecoveringSlots } from '../../../src/replication/recovery/recovering-slots.ts';
import { RecoveryQuorum } from '../../../src/replication/recovery/recovery-quorum.ts';
import { ReplicaRecovery } from '../../../src/replication/recovery/replica-recovery.ts';
import { NonVotingSlots } from '../../../src/replication/replica/non-voting-slots.ts';
import { SLOT_COUNT } from '../../../src/ring/slot.ts';
import { ORDER_ONLY } from '../../explorer/exploration.ts';
import { forceRemovedMemberComesBack } from '../scenarios/force-removed-member-comes-back.ts';
import { explored, playing } from './finders.ts';
import { withoutPreviousOwners } from './moving-bugs.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { NOT_COMMITTED, NOT_LINEARIZABLE } from './violations.ts';

const DURING_WRITE = explored({ strategy: 'moved during a write', weights: ORDER_ONLY });
const AFTER_WRITE = explored({ strategy: 'moved after a write', weights: ORDER_ONLY });

const notFenced: PlantedBug = {
  name: 'a previous owner accepts a write after it knows of the cutover',
  run: DURING_WRITE,
  violation: NOT_COMMITTED,
  plant: () => patch(Coordinator.prototype, { admits: () => true }),
};

/** What is asked under a newer configuration is answered as if it were the own one. */
const flipUnknown: PlantedBug = {
  name: 'a new owner catches up from previous owners that do not know of the cutover',
  run: DURING_WRITE,
  violation: NOT_COMMITTED,
  plant() {
    const anyEpoch = <T>(body: T): T => ({ ...body, epoch: 1 });
    const { onBarrier } = ReplicaRecovery.prototype;
    const { onDigest, onLeaves, onKeys, onRecords } = AntiEntropyHandlers.prototype;
    const leaveSync = patch(ReplicaRecovery.prototype, {
      onBarrier(body) {
        return onBarrier.call(this, anyEpoch(body));
      },
    });
    const leaveAnswers = patch(AntiEntropyHandlers.prototype, {
      onDigest(body) {
        return onDigest.call(this, anyEpoch(body));
      },
      onLeaves(body) {
        return onLeaves.call(this, anyEpoch(body));
      },
      onKeys(body) {
        return onKeys.call(this, anyEpoch(body));
      },
      onRecords(body) {
        return onRecords.call(this, anyEpoch(body));
      },
    });
    return () => {
      leaveAnswers();
      leaveSync();
    };
  },
};

const nobodyHeard: PlantedBug = {
  name: 'a new owner votes as soon as the slot is its own',
  run: AFTER_WRITE,
  violation: NOT_COMMITTED,
  plant: withoutPreviousOwners,
};

const oneIsEnough: PlantedBug = {
  name: 'a new owner votes after catching up from one previous owner',
  run: AFTER_WRITE,
  violation: NOT_COMMITTED,
  plant() {
    const { hasReportFrom: hasHeard } = RecoveryQuorum.prototype;
    // All that are counted right after the decision.
    let counted = 0;
    return patch(RecoveryQuorum.prototype, {
      decide({ others }) {
        counted = others.length;
        return 'sure';
      },
      hasReportFrom(peer) {
        return counted-- > 0 || hasHeard.call(this, peer);
      },
    });
  },
};

const givenUpVotes: PlantedBug = {
  name: 'a force-removed member returns and votes on slots that it never copied',
  run: playing(forceRemovedMemberComesBack),
  violation: /^reads of one replica at e: expected value 12, found absent 12$/,
  plant() {
    const { has } = NonVotingSlots.prototype;
    return patch(NonVotingSlots.prototype, {
      has(slot) {
        return this.count < SLOT_COUNT && has.call(this, slot);
      },
    });
  },
};

const settledUnasked: PlantedBug = {
  name: 'a move is finalized before the new owners vote',
  run: AFTER_WRITE,
  violation: NOT_COMMITTED,
  plant: () => patch(SlotIntake.prototype, { votedParts: otherParts(0) }),
};

const purgedEarly: PlantedBug = {
  name: 'a previous owner deletes a slot before the new owner has caught up',
  run: AFTER_WRITE,
  violation: NOT_COMMITTED,
  plant: () =>
    patch(SlotPurge.prototype, {
      keeps: (slot, placement) =>
        [...placement.owners(slot), ...placement.incomingOwners(slot)].some(({ isSelf }) => isSelf),
    }),
};

/** Once a node has had its vote in a part, it counts as having it whenever it gets slots of that part again. */
const oldVoteCounts: PlantedBug = {
  name: 'a new owner votes because it has owned the slot before',
  run: AFTER_WRITE,
  violation: NOT_COMMITTED,
  plant() {
    const { enter } = SlotIntake.prototype;
    const votedSince = new WeakMap<SlotIntake, Map<number, number>>();
    return patch(SlotIntake.prototype, {
      enter(placement) {
        const voted = votedSince.get(this) ?? new Map<number, number>();
        votedSince.set(this, voted);
        const before = new Map(voted);
        const since = (slot: number): number => before.get(partOf(slot)) ?? placement.since(slot);
        enter.call(this, {
          ...placement,
          since,
          owners: (slot) => placement.owners(slot),
          previousOwners: (slot) => placement.previousOwners(slot),
          incomingOwners: (slot) => placement.incomingOwners(slot),
        });
        for (let slot = 0; slot < SLOT_COUNT; slot++)
          if (isNew(placement, slot) && !voted.has(partOf(slot)))
            voted.set(partOf(slot), placement.since(slot));
      },
    });
  },
};

function isNew(placement: Placement, slot: number): boolean {
  const former = placement.previousOwners(slot);
  const isAmong = (owners: readonly ReplicaPeer[]): boolean => owners.some(({ isSelf }) => isSelf);
  return former !== undefined && isAmong(placement.owners(slot)) && !isAmong(former);
}

const lostVouches: PlantedBug = {
  name: 'a new owner catches up from a replica that has lost its disk',
  run: explored({ strategy: 'moved after a loss', weights: ORDER_ONLY }),
  violation: NOT_COMMITTED,
  plant() {
    const { reportOn } = RecoveringSlots.prototype;
    return patch(RecoveringSlots.prototype, {
      reportOn(slot) {
        return { ...reportOn.call(this, slot), kind: 'sure' };
      },
    });
  },
};

const sentAnew: PlantedBug = {
  name: 'a write that crosses a cutover gets a new version',
  run: explored({ strategy: 'moved around a write', weights: ORDER_ONLY }),
  violation: NOT_LINEARIZABLE,
  plant: () => patch(WriteQuorum.prototype, { isNowhere: true }),
};

const fewerUnheard: PlantedBug = {
  name: 'N is lowered again before the remaining owners have caught up',
  run: explored({ strategy: 'fewer after a write', weights: ORDER_ONLY }),
  violation: NOT_COMMITTED,
  plant() {
    const { changes } = SlotOwners.prototype;
    return patch(SlotOwners.prototype, {
      changes() {
        return changes.call(this).map((change) => ({ ...change, catchingUp: change.gainers }));
      },
    });
  },
};

export const EPOCH_CUTOVER_BUGS: readonly PlantedBug[] = [
  notFenced,
  flipUnknown,
  nobodyHeard,
  oneIsEnough,
  givenUpVotes,
  settledUnasked,
  purgedEarly,
  oldVoteCounts,
  lostVouches,
  sentAnew,
  fewerUnheard,
];
