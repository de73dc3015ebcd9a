/** The interfaces of a node's components and of its environment. `compose.ts` builds the components. */
import type { LegacyRetries } from '../legacy-retries/legacy-retries.js';
import type { Admission } from '../membership/admission.js';
import type { Agreement } from '../membership/agreement.js';
import type { ClusterState } from '../membership/cluster-state.js';
import type { SlotOwners } from '../membership/slot-owners.js';
import type { Clock } from '../ports/clock.js';
import type { CommitCounters } from '../ports/commit-counters.js';
import type { Credentials } from '../ports/credentials.js';
import type { Crypto } from '../ports/crypto.js';
import type { Disk } from '../ports/disk.js';
import type { Log } from '../ports/log.js';
import type { LuaBinary } from '../ports/lua-binary.js';
import type { Network } from '../ports/network.js';
import type { Random } from '../ports/random.js';
import type { StorageEngine } from '../ports/storage-engine.js';
import type { TlsStatus } from '../ports/tls.js';
import type { ProcessMemory, Usage } from '../ports/usage.js';
import type { BackupViews } from '../replication/backup/views.js';
import type { Coordinator } from '../replication/coordinator.js';
import type { Hints } from '../replication/hints/hints.js';
import type { AcceptedBound } from '../replication/replica/accepted-bound.js';
import type { KeyPromises } from '../replication/replica/acceptor/key-promises.js';
import type { HeldVersions } from '../replication/replica/held-versions.js';
import type { NonVotingSlots } from '../replication/replica/non-voting-slots.js';
import type { Replica } from '../replication/replica/replica.js';
import type { RecordCheck } from '../replication/replica/scan-range.js';
import type { KeyHasher } from '../ring/hash.js';
import type { Scheduler } from '../scheduling/scheduler.js';
import type { DiskWatch } from '../storage/disk-watch.js';
import type { DueIndex } from '../storage/due-index.js';
import type { GroupCommitter } from '../storage/group-committer.js';
import type { MemoryMonitor } from '../storage/memory-monitor.js';
import type { RecordStore } from '../storage/record-store.js';
import type { SlotTrees } from '../storage/slot-trees.js';
import type { SlotWatermarks } from '../storage/slot-watermarks.js';
import type { Space } from '../storage/space.js';
import type { Transactions } from '../transactions/transactions.js';
import type { HybridClock } from '../version/hybrid-clock.js';
import type { CheckedClock } from './checked-clock.js';
import type { Handshake } from './links/handshake.js';
import type { LinkContext } from './links/link-context.js';
import type { Peers } from './links/peers.js';
import type { SelfPeer } from './links/self-peer.js';
import type { LogHistory } from './log-history.js';

/** The environment of a node: real in `kvd`, virtual in the simulator. */
export interface NodePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  /** Absent for a node without TLS. */
  readonly tlsStatus?: (() => TlsStatus) | undefined;
  readonly engine: StorageEngine;
  /** Absent when the storage is not on a disk. */
  readonly disk?: Disk | undefined;
  readonly log: Log;
  readonly hasher: KeyHasher;
  readonly crypto: Crypto;
  readonly luaBinary: LuaBinary;
  /** Absent for a node that authenticates neither peers nor clients. */
  readonly credentials?: Credentials | undefined;
  readonly usage: () => Usage;
  readonly memory: ProcessMemory;
  /** Changes when the machine reboots. */
  readonly bootId: string;
  /** Absent when the storage is not on a volume. */
  readonly commitCounters?: CommitCounters | undefined;
}

/** The parts of a started node. */
export interface NodeParts {
  readonly clock: CheckedClock;
  readonly committer: GroupCommitter;
  readonly hybridClock: HybridClock;
  readonly store: RecordStore;
  readonly memory: MemoryMonitor;
  readonly space: Space;
  readonly diskWatch: DiskWatch;
  readonly isSound: RecordCheck;
  /** Non-voting slots: those being recovered (`unsynced`), and those moving to this node (`incoming`). */
  readonly unsynced: NonVotingSlots;
  readonly incoming: NonVotingSlots;
  readonly gcWatermarks: SlotWatermarks;
  readonly accepted: AcceptedBound;
  readonly history: LogHistory;
  readonly promises: KeyPromises;
  readonly trees: SlotTrees;
  readonly dueIndex: DueIndex;
  readonly replica: Replica;
  readonly legacy: LegacyRetries;
  readonly heldVersions: HeldVersions;
  readonly scheduler: Scheduler;
  readonly backupViews: BackupViews;
  readonly hints: Hints;
  readonly self: SelfPeer;
  readonly coordinator: Coordinator;
  readonly transactions: Transactions;
  readonly state: ClusterState;
  readonly peers: Peers;
  readonly agreement: Agreement;
  readonly admission: Admission;
  readonly handshake: Handshake;
  readonly links: LinkContext;
  /** Slot ownership under the current configuration; undefined while this node is not in a cluster. */
  slots: SlotOwners | undefined;
}
