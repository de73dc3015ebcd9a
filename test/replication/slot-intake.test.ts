/** When a node that has taken slots over says so. How it gets there is for the explorer and the simulator. */

import t from 'tap';
import { FEATURE_LEVEL_MAX } from '../../src/membership/config/feature-level.ts';
import { SlotIntake, type SlotIntakeOptions } from '../../src/replication/moving/slot-intake.ts';
import type { Placement, ReplicaPeer } from '../../src/replication/peer.ts';
import type { Slot } from '../../src/ring/slot.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const ALL_PARTS = 2 ** 16 - 1;
const SILENT_SLOT = 2100 as Slot;
const PART_OF_IT = 1 << 8;

t.test('a part counts as voted once that is stored, and its last key is resolved', async (t) => {
  const clock = new VirtualClock();
  const silentSlots = new Set<Slot>([SILENT_SLOT]);
  const noted: (() => void)[] = [];
  const nothing = () => {};
  const options = {
    clock,
    engine: { getSync: () => undefined },
    storage: {
      mirror: nothing,
      generation: { putDurable: () => new Promise<void>((done) => noted.push(done)) },
    },
    space: { shortage: undefined },
    promises: {
      slotsWithNonVotingKeys: silentSlots,
      inherit: nothing,
    },
    state: { config: undefined, identity: { name: 'a' } },
    votes: { withholdOnly: nothing, grant: nothing },
    peers: () => [],
  } as unknown as SlotIntakeOptions;
  const intake = new SlotIntake(options);
  const self = { isSelf: true } as ReplicaPeer;
  const placement = {
    since: () => 5,
    previousOwners: () => [],
    owners: () => [self],
    incomingOwners: () => [],
    absences: new Map(),
    isLoading: false,
    loadEpoch: 0,
    lossAccepted: new Set(),
    featureLevel: FEATURE_LEVEL_MAX,
  } as unknown as Placement;
  intake.enter(placement);
  intake.wake();
  await clock.advanceAsync(1);
  t.equal(intake.votedParts, 0, 'the votes are not stored yet');
  noted.pop()!();
  await clock.advanceAsync(2000);
  t.equal(intake.votedParts, ALL_PARTS & ~PART_OF_IT);
  silentSlots.clear();
  t.equal(intake.votedParts, ALL_PARTS);
  await intake.stop();
});
