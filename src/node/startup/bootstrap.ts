/** A new node's member entry, what it contributes to the first configuration of a cluster, and whether it may start one alone. */
import type { Member } from '../../membership/config/cluster-config.ts';
import { FLOOR_LEVEL, ownSupport, willingLevel } from '../../membership/config/feature-level.ts';
import type { Identity } from '../../membership/identity.ts';
import type { Founder } from '../../membership/startup/founders.ts';
import type { NodeOptions } from '../options.ts';

/** @param address the advertised address. */
export function ownMember({ weight, zone }: NodeOptions, { name, id }: Identity, address: string): Member {
  return { name, identity: id, address, weight, zone };
}

export function ownFounder(options: NodeOptions, member: Member): Founder {
  const { bootstrapExpect, replicas, readQuorum, writeQuorum } = options;
  const featureLevel = willingLevel(FLOOR_LEVEL, ownSupport(options));
  return { member, count: bootstrapExpect || 1, replicas, readQuorum, writeQuorum, featureLevel };
}

/**
 * Why the node may not serve alone; undefined if it may. A node that has lost its data cannot know whether it had peers,
 * and their silence proves nothing. It could start a second cluster, so beyond loopback the operator must ask for that.
 */
export function bootstrapProblem(
  { isExposed, bootstrap }: NodeOptions,
  data: 'empty' | 'damaged',
): string | undefined {
  if (isExposed !== true || bootstrap) return undefined;
  const join = 'If its cluster has other members, pass their addresses in --join';
  return data === 'empty'
    ? `this node has no data and no --join. ${join}. To start a new cluster, pass --bootstrap`
    : `the data directory is damaged or restored, and lists only this node. ${join}. If it has none, pass --bootstrap`;
}
