/**
 * Rules of replicas that have forgotten something: when they may vote again, and from whom they take what they lack.
 *
 * That a barrier asks for the epoch and for what is in flight is no such rule, see `src/replication/recovery/replica-recovery.ts`: the exchange
 * that follows it sees to both.
 */

import { RollbackDetection } from '../../../src/node/background/rollback-detection.js';
import { StartConfirmation } from '../../../src/node/background/start-confirmation.js';
import { OwnMembership } from '../../../src/node/own-membership.js';
import { Coordinator } from '../../../src/replication/coordinator.js';
import { CorruptRecovery } from '../../../src/replication/recovery/corrupt-recovery.js';
import { LogHistory } from '../../../src/replication/recovery/log-history.js';
import { RecoveringSlots } from '../../../src/replication/recovery/recovering-slots.js';
import { RecoveryQuorum } from '../../../src/replication/recovery/recovery-quorum.js';
import { ReplicaRecovery } from '../../../src/replication/recovery/replica-recovery.js';
import { CorruptKeys } from '../../../src/replication/replica/corrupt-keys.js';
import { GroupCommitter } from '../../../src/storage/commit/group-committer.js';
import { LOSS_KEY, WITNESSED_KEY } from '../../../src/storage/keyspace.js';
import { LogBatch } from '../../../src/storage/log/log-batch.js';
import { ORDER_ONLY } from '../../explorer/exploration.js';
import { VirtualMachine } from '../../support/virtual-machine.js';
import type { LossKind } from '../beyond/site.js';
import { copyFromBeforeTheJoins } from '../scenarios/copy-from-before-the-joins.js';
import { corruptWipedAndStale } from '../scenarios/corrupt-wiped-and-stale.js';
import { corruptionRepairNeedsTwoReplicas } from '../scenarios/corruption-repair-needs-two-replicas.js';
import { corruptionRepairWaitsForRequests } from '../scenarios/corruption-repair-waits-for-requests.js';
import { killedAfterReportingARollback } from '../scenarios/killed-after-reporting-a-rollback.js';
import { oldCopyOfADisk } from '../scenarios/old-copy-of-a-disk.js';
import { oldFilesLostOnTwoReplicas } from '../scenarios/old-files-lost-on-two-replicas.js';
import { oldWriteMeetsACorruptRecord } from '../scenarios/old-write-meets-a-corrupt-record.js';
import { powerLossIsWaitedOut } from '../scenarios/power-loss-is-waited-out.js';
import { powerLossOfOneMachine } from '../scenarios/power-loss-of-one-machine.js';
import { rollbackSeenByARestartedPeer } from '../scenarios/rollback-seen-by-a-restarted-peer.js';
import { rollbackSeenByASlowPeer } from '../scenarios/rollback-seen-by-a-slow-peer.js';
import { rollbackSeenByItsMachine } from '../scenarios/rollback-seen-by-its-machine.js';
import { writeOfARollbackFails } from '../scenarios/write-of-a-rollback-fails.js';
import { beyond, explored, playing } from './finders.js';
import { type PlantedBug, patch } from './planted-bug.js';
import { NOT_COMMITTED } from './violations.js';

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
