/** Tells from the overview when the slot map may have changed. */
import type { Overview } from '../../../../src/base/overview.ts';

/** The time between anti-entropy rounds. A round may change which slots diverge, but not how many. */
const ROUND_MS = 5000;

/** Owners and moves follow from the epoch, and the states of the serving node's slots show in its counts. */
export function slotMapVersion({ node, atMs, cluster, members }: Overview): string {
  const { slots, sync } = members.find(({ name }) => name === node) ?? {};
  const round = slots?.divergent ? Math.floor(atMs / ROUND_MS) : 0;
  return [
    node,
    cluster.clusterId,
    cluster.epoch,
    slots?.inSync,
    slots?.divergent,
    sync?.slotsLeft,
    round,
  ].join();
}
