/** The background task for pages on a replica: serves and keeps them for peers, copies missing ones, and repairs lost ones. */
import type { AntiEntropy } from '../../replication/anti-entropy/schedule.ts';
import { PageServer } from '../../replication/pages/page-server.ts';
import { TreeRepair } from '../../replication/pages/tree-repair.ts';
import { SlotVerifier } from '../../replication/recovery/slot-verifier.ts';
import { TreeLeases } from '../../replication/transfers/tree-leases.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import type { NodeParts, NodePorts } from '../node-parts.ts';

export interface PageTasks extends BackgroundTask {
  readonly server: PageServer;
  readonly leases: TreeLeases;
  readonly treeRepair: TreeRepair;
  readonly verifier: SlotVerifier;
}

export function pageTasksOf(
  parts: NodeParts,
  { log, hasher }: NodePorts,
  antiEntropy: AntiEntropy,
): PageTasks {
  const { clock, storage, committer, pages, trees, space, scheduler } = parts;
  const { replica, incomplete, copier, completion, coordinator, self } = parts;
  const treeRepair = new TreeRepair({
    clock,
    pages,
    scheduler,
    copier,
    completion,
    incomplete,
    replica,
    log,
    placement: () => coordinator.placement,
  });
  const onDoubted = (key: KeyRef, root: Uint8Array) => treeRepair.onDoubted(key, root);
  const leases = new TreeLeases(
    { clock, committer, pages, space, completion, replica, hasher, onDoubted },
    self.name,
  );
  pages.onDamaged = (key, ref) => treeRepair.onDamaged(key, ref);
  return {
    server: new PageServer({ pages, scheduler, hasher }),
    leases,
    treeRepair,
    verifier: new SlotVerifier({
      storage,
      pages,
      trees,
      scheduler,
      incomplete,
      hasher,
      treeRepair,
      antiEntropy,
    }),
    onTick: (nowMs) => {
      for (const task of [leases, completion, treeRepair]) task.onTick(nowMs);
    },
    stop: async () => {
      await Promise.all([completion.stop(), treeRepair.stop()]);
    },
  };
}
