/**
 * Rules of replicas that have forgotten something: when they may vote again, and from whom they take what they lack.
 *
 * That a barrier asks for the epoch and for what is in flight is no such rule, see `src/replication/recovery/replica-recovery.ts`: the exchange
 * that follows it sees to both.
 */

import { Coordinator } from '../../../src/replication/coordinator.js';
import { CorruptRecovery } from '../../../src/replication/recovery/corrupt-recovery.js';
import { LogHistory } from '../../../src/replication/recovery/log-history.js';
import { RecoveryQuorum } from '../../../src/replication/recovery/recovery-quorum.js';
import { ReplicaRecovery } from '../../../src/replication/recovery/replica-recovery.js';
import { CorruptKeys } from '../../../src/replication/replica/corrupt-keys.js';
import { LOSS_KEY } from '../../../src/storage/keyspace.js';
import { ORDER_ONLY } from '../../explorer/exploration.js';
import { latin1, VirtualDisk } from '../../support/virtual-disk.js';
import { corruptionRepairNeedsTwoReplicas } from '../scenarios/corruption-repair-needs-two-replicas.js';
import { corruptionRepairWaitsForRequests } from '../scenarios/corruption-repair-waits-for-requests.js';
import { oldCopyOfADisk } from '../scenarios/old-copy-of-a-disk.js';
import { oldWriteMeetsACorruptRecord } from '../scenarios/old-write-meets-a-corrupt-record.js';
import { powerLossIsWaitedOut } from '../scenarios/power-loss-is-waited-out.js';
import { powerLossOfOneMachine } from '../scenarios/power-loss-of-one-machine.js';
import { explored, playing } from './finders.js';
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
    const { write } = VirtualDisk.prototype;
    const note = latin1(LOSS_KEY);
    return patch(VirtualDisk.prototype, {
      write(changes, ...how) {
        write.call(
          this,
          changes.filter(([key]) => key !== note),
          ...how,
        );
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

export const FORGETTING_BUGS: readonly PlantedBug[] = [
  oneWordIsEnough,
  diskLikePower,
  lossNotWaitedOut,
  lossUnnoticed,
  oldCopyVotes,
  restoredAtOnce,
  restoredFromOne,
  anythingReplacesDamage,
];
