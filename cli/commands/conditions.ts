/** Gathers what the conditions of a cluster need besides the members' statuses. */
import type { Condition } from '../../src/base/condition.ts';
import { KvError } from '../../src/base/errors.ts';
import { SlotOwners } from '../../src/membership/config/slot-owners.ts';
import { brokenLinkReason } from '../../src/monitoring/broken-links.ts';
import { conditionsOf } from '../../src/monitoring/conditions/conditions.ts';
import { type Availability, availabilityOf } from '../../src/monitoring/failure-tolerance.ts';
import type { NodeReport } from '../../src/monitoring/status-fields.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import type { Session } from '../session.ts';

/** @param queried null to name the node of every condition. */
export async function clusterConditions(
  session: Session,
  reports: readonly NodeReport[],
  queried: NodeReport | null,
): Promise<Condition[]> {
  const conditions = conditionsOf(reports, { queried });
  // Without any other condition, every member serves and has room.
  if (conditions.length === 0 || reports.every(({ status }) => status?.members === undefined))
    return conditions;
  return conditionsOf(reports, { queried, availability: await fetchAvailability(session, reports) });
}

/** The configuration, and the owners of its slots. @throws KvError */
export async function placementOf(session: Session) {
  const ring = await (await session.client()).ring();
  const config = { ...ring, members: ring.members.map((member) => ({ identity: '', ...member })) };
  return { config, slots: new SlotOwners(config, await loadKeyHasher()) };
}

/** Undefined if no node gives its configuration. */
async function fetchAvailability(
  session: Session,
  reports: readonly NodeReport[],
): Promise<Availability | undefined> {
  const placement = await placementOf(session).catch((error: unknown) => {
    if (!(error instanceof KvError)) throw error;
  });
  if (placement === undefined) return undefined;
  const { config, slots } = placement;
  const views = reports.flatMap(({ status }) => status?.members ?? []);
  const members = config.members.map(({ name }) => {
    const status = reports.find((report) => report.name === name)?.status;
    // A firewall may keep kvcli from a member that its peers reach.
    const isLive =
      status !== undefined ||
      views.some((view) => view.name === name && brokenLinkReason(view) === undefined);
    return { name, isLive, ...(status && { status }) };
  });
  return availabilityOf(config, slots, members);
}
