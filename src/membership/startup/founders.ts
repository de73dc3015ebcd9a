/**
 * The founders of a cluster, which are the members of its first configuration: what each one contributes to that
 * configuration, and the pure checks of whether they can form a cluster together. `forming.ts` is the protocol.
 */

import * as s from '../../wire/schema.ts';
import { type ClusterConfig, type Member, memberSchema, quorumFields } from '../config/cluster-config.ts';
import { withAcceptors } from '../config/config-acceptors.ts';
import { FLOOR_LEVEL, levelSchema } from '../config/feature-level.ts';

/** The options that all founders must share. */
export interface FounderSettings extends Pick<ClusterConfig, 'replicas' | 'readQuorum' | 'writeQuorum'> {
  /** The number of founders. */
  readonly count: number;
}

export interface Founder extends FounderSettings {
  readonly member: Member;
  /** The highest feature level at which it agrees to start. */
  readonly featureLevel: number;
}

/** Each founder polls all the others. A larger cluster starts with some of its nodes, and the rest join. */
export const FOUNDERS_MAX = 64;

const FLAGS: Readonly<Record<keyof FounderSettings, string>> = {
  count: '--bootstrap-expect',
  replicas: '--replicas',
  readQuorum: '--read-quorum',
  writeQuorum: '--write-quorum',
};

/** The configuration of epoch 1. Every founder owns its slots from the start, so nothing has to move. */
export function firstConfig(founders: readonly Founder[], clusterId: string): ClusterConfig {
  const { replicas, readQuorum, writeQuorum } = founders[0]!;
  const members = founders
    .map(({ member }) => member)
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((member, i) => ({ ...member, number: i + 1 }));
  const config = { clusterId, epoch: 1, replicas, readQuorum, writeQuorum, members, numbers: members.length };
  const featureLevel = Math.min(...founders.map((founder) => founder.featureLevel));
  return withAcceptors({ ...config, featureLevel, redisBehavior: '7.4' });
}

/** Everything that {@link firstConfig} depends on, as text that does not depend on the order of the founders. */
export function foundersText(founders: readonly Founder[]): string {
  const lineOf = ({ member, replicas, readQuorum, writeQuorum, featureLevel }: Founder): string => {
    const { name, identity, address, weight, zone } = member;
    return JSON.stringify([
      name,
      identity,
      address,
      weight,
      zone,
      replicas,
      readQuorum,
      writeQuorum,
      featureLevel,
    ]);
  };
  return founders.map(lineOf).sort().join('\n');
}

/** Why `--bootstrap-expect count` is unsafe with this `--join` list; undefined if it is safe, or if `count` is 0. */
export function founderListProblem(count: number, addresses: readonly string[]): string | undefined {
  if (count === 0) return undefined;
  if (count === 1) {
    const cause = '--bootstrap-expect 1 cannot tell a new cluster from a lost disk';
    return `${cause}: list at least two nodes, or start a single node with --bootstrap instead of --bootstrap-expect and --join`;
  }
  const repeated = addresses.find((address, i) => addresses.indexOf(address) !== i);
  if (repeated !== undefined)
    return `--join lists ${repeated} twice: with --bootstrap-expect, list each node once`;
  if (addresses.length === count) return undefined;
  const cause = `--bootstrap-expect is ${count}, but --join lists ${addresses.length}`;
  return addresses.length > count
    ? `${cause}, so different groups of them could each form a cluster: list exactly ${count} nodes; further nodes join with the same list`
    : `${cause}: give --join one address for each of the ${count} nodes, including this one`;
}

/** How the settings of another founder differ from this node's; undefined if they do not. */
export function settingsProblem(own: FounderSettings, other: Founder): string | undefined {
  if (other.featureLevel < FLOOR_LEVEL) {
    const cause = `${other.member.name} would start the cluster at feature level ${other.featureLevel}`;
    return `${cause}, but this node needs level ${FLOOR_LEVEL}: start all nodes with the same release`;
  }
  const key = (Object.keys(FLAGS) as (keyof FounderSettings)[]).find((each) => own[each] !== other[each]);
  if (key === undefined) return undefined;
  const cause = `${other.member.name} has ${FLAGS[key]} ${other[key]}, but this node has ${own[key]}`;
  return `${cause}: start all nodes with the same value`;
}

/** Why two of the listed addresses cannot both be founders; undefined if they can. */
export function pairProblem({ member: a }: Founder, { member: b }: Founder): string | undefined {
  if (a.identity === b.identity) return `two addresses in --join lead to ${a.name}: list each node once`;
  if (a.name === b.name) return `two nodes are named ${a.name}: give each its own --name`;
  if (a.address !== b.address) return undefined;
  return `${a.name} and ${b.name} both advertise ${a.address}: give each its own --advertise`;
}

export const founderSchema: s.Schema<Founder> = s.map({
  member: s.convert(
    memberSchema,
    ({ name, identity, address, weight, zone }) => ({ name, identity, address, weight, zone }),
    (member) => member,
  ),
  count: s.integer(1, FOUNDERS_MAX),
  ...quorumFields,
  featureLevel: levelSchema,
});
