/** The cluster as one node sees it: the configuration, and each member's liveness and share of the slots. */
import type { HttpRequest } from '../../ports/http.ts';
import type { Address } from '../../ports/network.ts';
import { SLOT_COUNT } from '../../ring/slot.ts';
import type { Monitor } from '../../service/cluster/monitor.ts';
import type { Body } from '../../wire/body.ts';
import { asReached } from '../own-address.ts';
import { hostNameOf } from './cross-site.ts';

/**
 * @param reached see {@link reachedAddress}. A view that several clients share has none.
 * @throws KvError `NOT_A_MEMBER`.
 */
export async function clusterView(monitor: Monitor, reached?: Address): Promise<Body> {
  // These fields are for other nodes.
  const { floor: _floor, run: _run, running: _running, failed: _failed, ...ring } = await monitor.ring();
  const status = monitor.status();
  const shares = new Map(status.members?.map(({ name, share }) => [name, share]));
  const replicas = status.effectiveReplicas ?? 0;
  const members = ring.members.map((member) => {
    const share = shares.get(member.name) ?? 0;
    return {
      ...asReached(member, ring.self, reached),
      live: ring.live.includes(member.name),
      slots: Math.round(share * SLOT_COUNT * replicas),
      share,
    };
  });
  return { ...ring, members };
}

/** The address that the client has used. Unlike the socket, the `Host` header also knows it behind a port mapping. */
export function reachedAddress({ headers: { host }, isTls }: HttpRequest): Address | undefined {
  if (typeof host !== 'string') return undefined;
  return /:\d+$/.test(host) ? host : `${hostNameOf(host)}:${isTls === true ? 443 : 80}`;
}
