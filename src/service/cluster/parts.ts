/** The components of a node that the cluster-wide services use. */

import type { JoinWait } from '../../base/join-waits.js';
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
import type { PageFetcher } from '../../replication/pages/fetcher.js';
import type { LocalParts } from '../../replication/replica/local-parts.js';
import type { KeyHasher } from '../../ring/hash.js';
import type { MemoryMonitor } from '../../storage/space/memory-monitor.js';
import type { Transactions } from '../../transactions/transactions.js';
import type { Body } from '../../wire/body.js';

export interface ClusterPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly hasher: KeyHasher;
}

export interface ClusterParts extends LocalParts {
  readonly self: SelfPeer;
  readonly peers: Peers;
  /** Requests a member's status on a connection of its own. */
  readonly statusAt: (address: string, name: string, request?: Body) => Promise<Body>;
  readonly backupViews: BackupViews;
  readonly fetcher: PageFetcher;
  readonly memory: MemoryMonitor;
  readonly coordinator: Coordinator;
  readonly transactions: Transactions;
  readonly state: ClusterState;
  readonly admission: Admission;
  /** Slot ownership under the current configuration; undefined while this node is not in a cluster. */
  slots: SlotOwners | undefined;
  /** Empty unless this node is forming or joining a cluster. */
  joinWaits: JoinWait[];
}
