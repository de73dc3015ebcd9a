/** Bugs that the aimed faults must find. The first two leave out rules for slots in doubt (`src/docs/repair.md`). */

import { ClusterReads } from '../../../src/features/listing/cluster-reads.ts';
import { DoubtfulSlots } from '../../../src/replication/recovery/doubtful-slots.ts';
import { RecoveryQuorum } from '../../../src/replication/recovery/recovery-quorum.ts';
import { SlotTrees } from '../../../src/storage/trees/slot-trees.ts';
import { cellsMatching } from '../aimed/cells.ts';
import { runAimed } from '../aimed/run.ts';
import { type Finder, finder } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

/** The run of one cell. */
function aimed(name: string): Finder {
  const problems = async (seed: number) => (await runAimed(cellsMatching(name)[0]!, seed)).violations;
  return finder('simulator', problems, name);
}

export const AIMED_BUGS: readonly PlantedBug[] = [
  {
    name: 'a slot gets a tree without its nameless entry',
    run: aimed('resync/before/name-killed/source/other-down'),
    violation: /^lost write/,
    plant() {
      const { forget } = SlotTrees.prototype;
      return patch(SlotTrees.prototype, {
        forget(slot) {
          if (!this.isBuilding(slot)) forget.call(this, slot);
        },
      });
    },
  },
  {
    name: 'the nameless entry of a deleted key is never removed',
    run: aimed('resync/before/name-killed/member/all-up'),
    violation: /^no healing: with all nodes up, c is syncing/,
    plant: () => patch(DoubtfulSlots.prototype, { hasWaited: () => false }),
  },
  {
    name: 'a flush skips the first key that it lists',
    run: aimed('flush/listing/tail/holder/all-up'),
    violation: /^deleted key returned/,
    plant() {
      const { listVersions } = ClusterReads.prototype;
      return patch(ClusterReads.prototype, {
        async listVersions(...args) {
          const page = await listVersions.apply(this, args);
          return { ...page, keys: page.keys.slice(1) };
        },
      });
    },
  },
  {
    name: 'a second lost disk during a recovery is not logged',
    run: aimed('recovery/report/disk/holder/all-up'),
    violation: /^silent loss/,
    plant: () => patch(RecoveryQuorum.prototype, { mayHaveLostWrites: () => false }),
  },
];
