/**
 * The configuration of a fork: a separate cluster that is made of copies of another cluster's data directories. Each
 * copy derives it alone, so it depends only on the stored configuration and the fork's name. See `src/docs/membership.md`.
 */
import type { Crypto } from '../../ports/crypto.ts';
import type { ClusterConfig } from './cluster-config.ts';

/** The id contains the name, so every member recognizes the fork, including one that joined later. */
const FORK_ID = /^(.+)-[0-9a-f]{32}$/;
const HASH_BYTES = 16;
/** The domain is reserved (RFC 2606), and nothing listens on port 0. */
const UNKNOWN_SUFFIX = '.invalid:0';
export const UNKNOWN_ADDRESS =
  'its address in the fork is not known yet: start its copy, and name it in --join';

/** Keeps the epoch, because stored slot ownership refers to it. Forgets every address. */
export function forkOf(config: ClusterConfig, name: string, hasher: Pick<Crypto, 'sha256'>): ClusterConfig {
  const hash = hasher.sha256(new TextEncoder().encode(`${config.clusterId}/${name}`));
  const hex = Array.from(hash.subarray(0, HASH_BYTES), (byte) => byte.toString(16).padStart(2, '0')).join('');
  const members = config.members.map((member) => ({ ...member, address: member.name + UNKNOWN_SUFFIX }));
  return { ...config, clusterId: `${name}-${hex}`, members };
}

/** Undefined for a cluster that was bootstrapped. */
export function forkName({ clusterId }: Pick<ClusterConfig, 'clusterId'>): string | undefined {
  return FORK_ID.exec(clusterId)?.[1];
}

/** Whether this stands for the address of a fork's member that has not recorded its own yet. It is never dialled. */
export function isUnknownAddress(address: string): boolean {
  return address.endsWith(UNKNOWN_SUFFIX);
}

/** Whether the configuration may still be that of a single copy. Other copies may have a later one. */
export function isUnformedFork({ members }: ClusterConfig): boolean {
  return members.every(({ address }) => isUnknownAddress(address));
}
