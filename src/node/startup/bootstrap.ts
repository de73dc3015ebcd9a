/** Builds a new node's member entry, and what it contributes to the first configuration of a cluster. */
import type { Member } from '../../membership/config/cluster-config.js';
import { BASE_LEVEL, ownSupport, willingLevel } from '../../membership/config/feature-level.js';
import type { Identity } from '../../membership/identity.js';
import type { Founder } from '../../membership/startup/founders.js';
import type { NodeOptions } from '../options.js';

/** @param address the advertised address. */
export function ownMember({ weight, zone }: NodeOptions, { name, id }: Identity, address: string): Member {
  return { name, identity: id, address, weight, zone };
}

export function ownFounder(options: NodeOptions, member: Member): Founder {
  const { bootstrapExpect, replicas, readQuorum, writeQuorum } = options;
  const featureLevel = willingLevel(BASE_LEVEL, ownSupport(options));
  return { member, count: bootstrapExpect || 1, replicas, readQuorum, writeQuorum, featureLevel };
}
