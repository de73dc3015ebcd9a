/** The cluster as one node sees it: the configuration, and each member's liveness and share of the slots. */
import { SLOT_COUNT } from '../../ring/slot.js';
import type { Monitor } from '../../service/cluster/monitor.js';
import type { Body } from '../../wire/body.js';

/** @throws KvError `NOT_A_MEMBER`. */
export async function clusterView(monitor: Monitor): Promise<Body> {
  // Those two fields are for other nodes.
  const { run: _run, running: _running, ...ring } = await monitor.ring();
  const status = monitor.status();
  const shares = new Map(status.members?.map(({ name, share }) => [name, share]));
  const replicas = status.effectiveReplicas ?? 0;
  const members = ring.members.map((member) => {
    const share = shares.get(member.name) ?? 0;
    return {
      ...member,
      live: ring.live.includes(member.name),
      slots: Math.round(share * SLOT_COUNT * replicas),
      share,
    };
  });
  return { ...ring, members };
}
