/** The components of a node that the cluster-wide services use. */

import type { JoinWait } from '../../base/join-waits.ts';
import type { Peers } from '../../links/peers.ts';
import type { SelfPeer } from '../../links/self-peer.ts';
import type { Admission } from '../../membership/changes/admission.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import type { SlotOwners } from '../../membership/config/slot-owners.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { Random } from '../../ports/random.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import type { PageFetcher } from '../../replication/pages/fetcher.ts';
import type { LocalParts } from '../../replication/replica/local-parts.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import type { MemoryMonitor } from '../../storage/space/memory-monitor.ts';
import type { Transactions } from '../../transactions/transactions.ts';
import type { Body } from '../../wire/body.ts';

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

/** The parts and ports of the store that one feature needs. */
export type StoreParts<Name extends Exclude<keyof (ClusterParts & ClusterPorts), 'slots' | 'joinWaits'>> =
  Pick<ClusterParts & ClusterPorts, Name>;
