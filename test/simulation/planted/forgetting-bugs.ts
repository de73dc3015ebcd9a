/**
 * Rules of replicas that have forgotten something: when they may vote again, and from whom they take what they lack.
 *
 * That a barrier asks for the epoch and for what is in flight is no such rule, see `src/replication/recovery/replica-recovery.ts`: the exchange
 * that follows it sees to both.
 */

import { RollbackDetection } from '../../../src/node/background/rollback-detection.ts';
import { StartConfirmation } from '../../../src/node/background/start-confirmation.ts';
import { OwnMembership } from '../../../src/node/own-membership.ts';
import { Coordinator } from '../../../src/replication/coordinator.ts';
import { CorruptRecovery } from '../../../src/replication/recovery/corrupt-recovery.ts';
import { LogHistory } from '../../../src/replication/recovery/log-history.ts';
import { RecoveringSlots } from '../../../src/replication/recovery/recovering-slots.ts';
import { RecoveryQuorum } from '../../../src/replication/recovery/recovery-quorum.ts';
import { ReplicaRecovery } from '../../../src/replication/recovery/replica-recovery.ts';
import { CorruptKeys } from '../../../src/replication/replica/corrupt-keys.ts';
import { GroupCommitter } from '../../../src/storage/commit/group-committer.ts';
import { LOSS_KEY, WITNESSED_KEY } from '../../../src/storage/keyspace.ts';
import { LogBatch } from '../../../src/storage/log/log-batch.ts';
import { ORDER_ONLY } from '../../explorer/exploration.ts';
import { VirtualMachine } from '../../support/virtual-machine.ts';
import type { LossKind } from '../beyond/site.ts';
import { copyFromBeforeTheJoins } from '../scenarios/copy-from-before-the-joins.ts';
import { corruptWipedAndStale } from '../scenarios/corrupt-wiped-and-stale.ts';
import { corruptionRepairNeedsTwoReplicas } from '../scenarios/corruption-repair-needs-two-replicas.ts';
import { corruptionRepairWaitsForRequests } from '../scenarios/corruption-repair-waits-for-requests.ts';
import { killedAfterReportingARollback } from '../scenarios/killed-after-reporting-a-rollback.ts';
import { oldCopyOfADisk } from '../scenarios/old-copy-of-a-disk.ts';
import { oldFilesLostOnTwoReplicas } from '../scenarios/old-files-lost-on-two-replicas.ts';
import { oldWriteMeetsACorruptRecord } from '../scenarios/old-write-meets-a-corrupt-record.ts';
import { powerLossIsWaitedOut } from '../scenarios/power-loss-is-waited-out.ts';
import { powerLossOfOneMachine } from '../scenarios/power-loss-of-one-machine.ts';
import { rollbackSeenByARestartedPeer } from '../scenarios/rollback-seen-by-a-restarted-peer.ts';
import { rollbackSeenByASlowPeer } from '../scenarios/rollback-seen-by-a-slow-peer.ts';
import { rollbackSeenByItsMachine } from '../scenarios/rollback-seen-by-its-machine.ts';
import { writeOfARollbackFails } from '../scenarios/write-of-a-rollback-fails.ts';
import { beyond, explored, playing } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { NOT_COMMITTED } from './violations.ts';

const oneWordIsEnough: PlantedBug = {
  name: 'a recovering replica votes after one report',
  run: playing(powerLossOfOneMachine),
  violation: /^reads at b with a down: nothing stale: expected QUORUM_UNAVAILABLE! 20, found old 20$/,
  plant: () => patch(RecoveryQuorum.prototype, { decide: () => 'sure' }),
};

const diskLikePower: PlantedBug = {
  name: 'a recovering replica votes after one report from another recovering replica',
  run: explored({ strategy: 'one weak word', weights: ORDER_ONLY }),
  violation: NOT_COMMITTED,
  plant() {
    const { decide } = RecoveryQuorum.prototype;
    return patch(RecoveryQuorum.prototype, {
      decide(situation) {
        return decide.call(this, { ...situation, loss: 'end' });
      },
    });
  },
};

const lossNotWaitedOut: PlantedBug = {
  name: 'recovery begins while requests from before a power loss are in flight',
  run: playing(powerLossIsWaitedOut),
  violation: /^a read at b with a down: expected QUORUM_UNAVAILABLE!, found old$/,
  plant() {
    const { onTick } = ReplicaRecovery.prototype;
    return patch(ReplicaRecovery.prototype, {
      onTick() {
        onTick.call(this, Infinity);
      },
    });
  },
};

const lossUnnoticed: PlantedBug = {
  name: 'a power loss is not detected',
  run: playing(powerLossOfOneMachine),
  violation: /^reads at b with a down: nothing stale: expected QUORUM_UNAVAILABLE! 20, found old 20$/,
  plant() {
    const { put } = LogBatch.prototype;
    return patch(LogBatch.prototype, {
      put(key, value) {
        if (Buffer.compare(key, LOSS_KEY) !== 0) put.call(this, key, value);
      },
    });
  },
};

const oldCopyVotes: PlantedBug = {
  name: 'a rolled-back disk is not detected',
  run: playing(oldCopyOfADisk),
  violation: /^reads at b: nothing stale: expected QUORUM_UNAVAILABLE! 20, found old 20$/,
  plant: () => patch(LogHistory.prototype, { has: () => true }),
};

const restoredAtOnce: PlantedBug = {
  name: 'a corrupt record is restored while requests that counted on it are in flight',
  run: playing(corruptionRepairWaitsForRequests),
  violation: /^a read at c with b down: expected QUORUM_UNAVAILABLE!, found old$/,
  plant: () => patch(CorruptRecovery.prototype, { isDue: () => true }),
};

const restoredFromOne: PlantedBug = {
  name: 'a corrupt record is restored from one replica',
  run: playing(corruptionRepairNeedsTwoReplicas),
  violation: /^a read at c: expected QUORUM_UNAVAILABLE!, found old$/,
  plant() {
    return patch(Coordinator.prototype, {
      recover(key, _from, responder, token) {
        this.get(key, 1, 0, responder, token);
      },
    });
  },
};

const anythingReplacesDamage: PlantedBug = {
  name: 'any write replaces a corrupt record',
  run: playing(oldWriteMeetsACorruptRecord),
  violation: /^a read at c, with b down: expected QUORUM_UNAVAILABLE!, found early$/,
  plant: () => patch(CorruptKeys.prototype, { boundOf: () => 0 }),
};

const COUNTED_FROM_ZERO = /^increments without b: expected refused, found 1$/;

const damageIsATail: PlantedBug = {
  name: 'damage counts as a lost log tail',
  run: playing(oldFilesLostOnTwoReplicas),
  violation: /^increments while c is down: expected refused, found 1$/,
  plant() {
    const { markLost } = RecoveringSlots.prototype;
    return patch(RecoveringSlots.prototype, {
      markLost(loss, slots) {
        markLost.call(this, slots === undefined ? loss : 'end', slots);
      },
    });
  },
};

const votesUnconfirmed: PlantedBug = {
  name: 'a restarted node votes before it has heard its peers',
  run: playing(rollbackSeenByASlowPeer),
  violation: /^increments at c while a starts: expected refused, found 1$/,
  plant() {
    const { start } = StartConfirmation.prototype;
    return patch(StartConfirmation.prototype, {
      start() {
        start.call(this);
        // Uses up the time for which it waits.
        for (let i = 0; i < 100; i++) this.onTick();
      },
    });
  },
};

const witnessForgets: PlantedBug = {
  name: 'a restart erases the log positions that a node has witnessed',
  run: playing(rollbackSeenByARestartedPeer),
  violation: COUNTED_FROM_ZERO,
  plant() {
    const { put } = GroupCommitter.prototype;
    return patch(GroupCommitter.prototype, {
      put(key, value) {
        return key === WITNESSED_KEY ? 0 : put.call(this, key, value);
      },
    });
  },
};

const noMachineWitness: PlantedBug = {
  name: 'the machine does not witness the log position',
  run: playing(rollbackSeenByItsMachine),
  violation: /^increments without b \(copy of a stopped node\): expected refused, found 1$/,
  plant() {
    const { start } = VirtualMachine.prototype;
    return patch(VirtualMachine.prototype, {
      start() {
        this.positionNote = undefined;
        return start.call(this);
      },
    });
  },
};

const reportsTooEarly: PlantedBug = {
  name: 'a node reports its new position before its loss is stored',
  run: playing(killedAfterReportingARollback),
  violation: COUNTED_FROM_ZERO,
  plant: () => patch(RollbackDetection.prototype, { mayReport: () => true }),
};

const failedWriteIgnored: PlantedBug = {
  name: 'a failed write of the non-voting state is not repeated',
  run: playing(writeOfARollbackFails),
  violation: COUNTED_FROM_ZERO,
  plant: () => patch(RecoveringSlots.prototype, { storeAgain() {} }),
};

const soleMemberTrusted: PlantedBug = {
  name: 'a one-member configuration is trusted although a seed knows a later one',
  run: playing(copyFromBeforeTheJoins),
  violation: /^the first increment \(copy of a stopped node, with --join\): expected 1001, found 1$/,
  plant() {
    const { establish } = OwnMembership.prototype;
    return patch(OwnMembership.prototype, {
      establish() {
        return establish.call(this, undefined);
      },
    });
  },
};

const restoredFromWiped: PlantedBug = {
  name: 'a corrupt record is restored from a wiped and a stale replica',
  run: playing(corruptWipedAndStale),
  violation: /^increments while c has nothing: expected refused, found 1$/,
  plant: () => patch(CorruptRecovery.prototype, { losesNothing: () => true }),
};

/** The same bug, for the oracle of the runs beyond the tolerated faults. */
function foundBeyond(bug: PlantedBug, ...losses: LossKind[]): PlantedBug {
  const run = beyond({ nodes: 3, replicas: 3, fsync: 'always', losses });
  return { ...bug, name: `beyond the tolerated faults, ${bug.name}`, run, violation: /^lost write: / };
}

export const FORGETTING_BUGS: readonly PlantedBug[] = [
  oneWordIsEnough,
  diskLikePower,
  lossNotWaitedOut,
  lossUnnoticed,
  oldCopyVotes,
  restoredAtOnce,
  restoredFromOne,
  anythingReplacesDamage,
  damageIsATail,
  votesUnconfirmed,
  witnessForgets,
  noMachineWitness,
  reportsTooEarly,
  failedWriteIgnored,
  soleMemberTrusted,
  restoredFromWiped,
  foundBeyond(damageIsATail, 'damage'),
  foundBeyond(noMachineWitness, 'rollback'),
  foundBeyond(restoredFromWiped, 'corrupt', 'wipe'),
];
