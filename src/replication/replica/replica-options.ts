/** The components that the parts of a replica share. */

import type { Clock } from '../../ports/clock.js';
import type { KeyRef } from '../../ring/key-ref.js';
import type { GroupCommitter } from '../../storage/group-committer.js';
import type { RecordStore } from '../../storage/record-store.js';
import type { SlotFloors } from '../../storage/slot-floors.js';
import type { SlotTrees } from '../../storage/slot-trees.js';
import type { LegacyTable } from '../legacy-hooks.js';
import type { AcceptedBound } from './accepted-bound.js';
import type { KeyPromises } from './acceptor/key-promises.js';
import type { VotelessSlots } from './voteless-slots.js';
import type { WrittenBack } from './written-back.js';

export interface ReplicaOptions {
  readonly clock: Clock;
  readonly store: RecordStore;
  readonly committer: GroupCommitter;
  readonly writtenBack: WrittenBack;
  readonly promises: KeyPromises;
  readonly legacyTable: LegacyTable;
  readonly unsynced: VotelessSlots;
  /** Slots that it takes over from others. */
  readonly incoming: VotelessSlots;
  readonly floors: SlotFloors;
  readonly accepted: AcceptedBound;
  /** Kept true with every record that is queued. */
  readonly trees: SlotTrees;
  /**
   * Called with a key whose stored record is corrupt, so that it is got back from the peers, and with the highest time that it can have.
   * Copy the key to keep it.
   */
  readonly onCorrupt: (key: KeyRef, bound: number) => void;
  /** Called with a key whose promise stands in the way and seems to be abandoned. Copy the key to keep it. */
  readonly onAbandoned: (key: KeyRef) => void;
}
