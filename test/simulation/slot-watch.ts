/** Records the slots behind a repair report, which only counts them. */
import { TreeComparison } from '../../src/replication/anti-entropy/tree-comparison.ts';
import { Maintenance } from '../../src/replication/replica/maintenance.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { patch, undoAll } from './planted/planted-bug.ts';

export interface WatchedSlots {
  /** The slots whose Merkle roots differed in a comparison. */
  readonly differing: Set<number>;
  /** The slots from which a replica's GC removed a tombstone. */
  readonly collected: Set<number>;
}

/** Watches all nodes of the process until `body` settles. */
export async function watchSlots<T>(body: (slots: WatchedSlots) => Promise<T>): Promise<T> {
  const slots: WatchedSlots = { differing: new Set(), collected: new Set() };
  const { roots } = TreeComparison.prototype;
  const { dropTombstone } = Maintenance.prototype;
  const undo = undoAll(
    patch(TreeComparison.prototype, {
      async roots(...args) {
        const found = await roots.apply(this, args);
        for (const slot of found.differing) slots.differing.add(slot);
        return found;
      },
    }),
    patch(Maintenance.prototype, {
      dropTombstone(key, ...version) {
        const removed = dropTombstone.call(this, key, ...version);
        if (removed > 0) slots.collected.add(slotOf(key.hashHi));
        return removed;
      },
    }),
  );
  try {
    return await body(slots);
  } finally {
    undo();
  }
}
