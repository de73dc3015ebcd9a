/** Sessions on a node of a virtual cluster, and the features of that node for them. */

import type { Origin } from '../../src/base/origin.ts';
import type { GatewayHost } from '../../src/gateway/host.ts';
import type { Caller } from '../../src/service/access/principal.ts';
import type { ServiceSession } from '../../src/service/session.ts';
import type { Body } from '../../src/wire/body.ts';

const hosts = new WeakMap<ServiceSession, GatewayHost>();

export function openSession(host: GatewayHost, origin: Origin, address: string, caller?: Partial<Caller>) {
  const session = host.service.open(Object.assign(host.service.newCaller(origin, address), caller));
  hosts.set(session, host);
  return session;
}

export const hostOf = (session: ServiceSession) => hosts.get(session)!;

export const listingOf = (session: ServiceSession) => hostOf(session).listing.of(session);

export const restoreStep = (session: ServiceSession, step: Body) =>
  hostOf(session).backup.restoresOf(session.access).run(step);
