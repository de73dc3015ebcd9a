import type { Peers } from '../../links/peers.js';
import type { SelfPeer } from '../../links/self-peer.js';
import type { Admission } from '../../membership/changes/admission.js';
import type { ClusterState } from '../../membership/cluster-state.js';
import type { SlotOwners } from '../../membership/config/slot-owners.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { Random } from '../../ports/random.js';
import type { BackupViews } from '../../replication/backup/views.js';
import type { Coordinator } from '../../replication/coordinator.js';
import type { KeyPromises } from '../../replication/replica/acceptor/key-promises.js';
import type { NonVotingSlots } from '../../replication/replica/non-voting-slots.js';
import type { RecordCheck } from '../../replication/replica/scan-range.js';
import type { KeyHasher } from '../../ring/hash.js';
import type { Scheduler } from '../../scheduling/scheduler.js';
import type { DueIndex } from '../../storage/due-index.js';
import type { GroupCommitter } from '../../storage/group-committer.js';
import type { RecordStore } from '../../storage/record-store.js';
import type { SlotTrees } from '../../storage/slot-trees.js';
import type { SlotWatermarks } from '../../storage/slot-watermarks.js';
import type { Transactions } from '../../transactions/transactions.js';
import type { HybridClock } from '../../version/hybrid-clock.js';
import type { Body } from '../../wire/body.js';

export interface ClusterPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly hasher: KeyHasher;
}

export interface ClusterParts {
  readonly clock: Clock;
  readonly self: SelfPeer;
  readonly peers: Peers;
  /** Requests a member's status on a connection of its own. */
  readonly statusAt: (address: string, name: string, request?: Body) => Promise<Body>;
  readonly committer: GroupCommitter;
  readonly hybridClock: HybridClock;
  readonly store: RecordStore;
  readonly isSound: RecordCheck;
  /** Non-voting slots: those being recovered (`unsynced`), and those moving to this node (`incoming`). */
  readonly unsynced: NonVotingSlots;
  readonly incoming: NonVotingSlots;
  readonly gcWatermarks: SlotWatermarks;
  readonly promises: KeyPromises;
  readonly trees: SlotTrees;
  readonly dueIndex: DueIndex;
  readonly scheduler: Scheduler;
  readonly backupViews: BackupViews;
  readonly coordinator: Coordinator;
  readonly transactions: Transactions;
  readonly state: ClusterState;
  readonly admission: Admission;
  /** Slot ownership under the current configuration; undefined while this node is not in a cluster. */
  slots: SlotOwners | undefined;
}
