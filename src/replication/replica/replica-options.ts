/** The components that the parts of a replica share. */

import type { Clock } from '../../ports/clock.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Commits } from '../../storage/commit/group-committer.ts';
import type { DueIndex } from '../../storage/due/due-index.ts';
import type { SlotWatermarks } from '../../storage/due/slot-watermarks.ts';
import type { OrderedKeys } from '../../storage/ordered/ordered-keys.ts';
import type { PageStore } from '../../storage/pages/page-store.ts';
import type { RecordStore } from '../../storage/records/record-store.ts';
import type { Space } from '../../storage/space/space.ts';
import type { Storage } from '../../storage/storage.ts';
import type { SlotTrees } from '../../storage/trees/slot-trees.ts';
import type { AcceptedBound } from './accepted-bound.ts';
import type { KeyPromises } from './acceptor/key-promises.ts';
import type { BacklogLimits } from './disk-backlog.ts';
import type { Holds } from './holds.ts';
import type { IncompleteKeys } from './incomplete-keys.ts';
import type { ReadonlySlots } from './non-voting-slots.ts';
import type { RecentRepairs } from './recent-repairs.ts';
import type { Votes } from './votes.ts';

export interface ReplicaParts {
  readonly clock: Clock;
  readonly store: RecordStore;
  readonly pages: PageStore;
  readonly storage: Storage;
  readonly committer: Commits;
  readonly space: Space;
  readonly promises: KeyPromises;
  readonly votes: Votes;
  readonly holds: Holds;
  /** Slots that the replica is recovering after data loss. Only {@link votes} decides what counts towards a quorum. */
  readonly unsynced: ReadonlySlots;
  /** Slots that the replica is taking over from their previous owners. */
  readonly incoming: ReadonlySlots;
  readonly incomplete: IncompleteKeys;
  readonly gcWatermarks: SlotWatermarks;
  readonly accepted: AcceptedBound;
  /** The Merkle trees, updated with every record that is queued. */
  readonly trees: SlotTrees;
  /** Updated together with the trees. */
  readonly dueIndex: DueIndex;
  /** Updated whenever a key is created, deleted or removed. */
  readonly orderedKeys: OrderedKeys;
}

/** What the acceptor asks of the running flushes (`coordinator/flush-fences.ts`). */
export interface FlushGuard {
  holds(key: KeyRef): boolean;
  onPromise(key: KeyRef, heldTime: number, ballotTime: number): number;
}

export interface ReplicaOptions extends ReplicaParts {
  readonly flushFences: FlushGuard;
  readonly diskBacklog?: BacklogLimits | undefined;
  /** Whether the replicas of a slot that are not short of space form a quorum. */
  readonly hasQuorumWithRoom: (slot: number) => boolean;
  /** Whether coordinators let an atomic operation add this key, or bytes to it. */
  readonly hasMajorityWithRoom: (key: KeyRef, growth: 'key' | 'bytes') => boolean;
  readonly recentRepairs: RecentRepairs;
  /**
   * Starts recovery of a corrupt record from the peers. Copy the key to keep it.
   * @param bound the highest version time that the record can have.
   */
  readonly onCorrupt: (key: KeyRef, bound: number) => void;
  /** Called with every record that is queued, because it may replace a corrupt one. */
  readonly onStored?: (key: KeyRef) => void;
  /** The replica, which votes on the key, has replaced a value with an expired form. */
  readonly onExpired?: (key: KeyRef) => void;
  /** Called when a prepare request competes with another node's write, unless the members share a LAN. */
  readonly onContention?: (key: KeyRef) => void;
  /** Called when an abandoned promise blocks a write to the key. Copy the key to keep it. */
  readonly onAbandoned: (key: KeyRef) => void;
}
