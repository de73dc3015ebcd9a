/**
 * The commands that `kvd dev` suggests once the cluster is up. They must work in the order shown: `dev add` comes before
 * the kill, because data cannot move while a member is down.
 */

import { plural } from '../../src/base/quantity.js';
import type { RingMember } from '../client.js';
import { sentinelLoginNote, sentinelSettings } from '../text/sentinel-settings.js';
import type { DevNode } from './dev-node.js';
import { LOAD_RATE } from './load.js';
import { LOAD_PREFIX } from './load-mix.js';
import { secureCommands, secureProgram } from './secure-banner.js';
import type { SecureFiles } from './secure-files.js';

/**
 * The names of the replicas of `key` in the target configuration of the cluster at `address`.
 * @param joining members to add to that configuration first.
 */
export type FetchOwners = (
  address: string,
  key: string,
  joining: readonly RingMember[],
) => Promise<readonly string[]>;

const KEY = 'greeting';
const DEFAULT_ADDRESS = '127.0.0.1:7400';

/**
 * A node that the user can kill to see replication at work, or undefined if there is none. It holds a replica of the key
 * both before and after `dev add`, a majority of the replicas survives it, and it is not the node that the commands use.
 * @param running the nodes that are up; the commands connect to the first.
 * @param next the node that `dev add` would start.
 */
export async function chooseVictim(
  running: readonly DevNode[],
  next: Pick<RingMember, 'name' | 'zone'>,
  fetchOwners: FetchOwners,
): Promise<DevNode | undefined> {
  const [first, ...candidates] = running;
  if (first === undefined) return undefined;
  const placements = await Promise.all([
    fetchOwners(first.address, KEY, []),
    fetchOwners(first.address, KEY, [{ ...next, address: '', weight: 1 }]),
  ]).catch(() => undefined);
  const up = new Set([...running.map(({ name }) => name), next.name]);
  const survivesLoss = (owners: readonly string[]) =>
    owners.filter((name) => up.has(name)).length - 1 > owners.length / 2;
  if (!placements?.every(survivesLoss)) return undefined;
  return candidates.find(({ name }) => placements.every((owners) => owners.includes(name)));
}

/** Printed before the nodes and the commands, so that those stay on a small screen. */
export function renderClientSettings(
  running: readonly DevNode[],
  sentinelName: string | undefined,
  isSecure: boolean,
): string {
  const addresses = running.map(({ address }) => address);
  const settings = sentinelSettings(addresses, sentinelName).map(indented);
  const login = isSecure ? ` ${sentinelLoginNote(true)}` : '';
  return `Redis clients fail over with these settings.${login}\n\n${settings.join('\n')}\n`;
}

export interface Banner {
  readonly nodes: number;
  /** The node that the commands connect to. */
  readonly address: string;
  /** Undefined if HTTP is disabled. */
  readonly httpAddress: string | undefined;
  /** A shell command that defines `kvcli`, if it is not on the PATH or needs credentials. */
  readonly alias: string | undefined;
  /** Whether `dev add` would work. It would wait for a member that is not running. */
  readonly canGrow: boolean;
  readonly hasLoad: boolean;
  readonly latencyMs?: number | undefined;
  readonly victim: DevNode | undefined;
  /** Set with `--secure`. */
  readonly secure?: SecureFiles | undefined;
}

export function renderBanner({
  nodes,
  address,
  httpAddress,
  alias,
  canGrow,
  hasLoad,
  latencyMs,
  victim,
  secure,
}: Banner): string {
  const curl = httpAddress === undefined ? [] : [`curl http://${httpAddress}/v1/kv/${KEY}`];
  const others = secure === undefined ? curl : secureCommands(secure, { address, httpAddress, key: KEY });
  const kvcli = address === DEFAULT_ADDRESS ? '  kvcli' : `  kvcli -h ${address}`;
  const scheme = secure === undefined ? 'http' : 'https';
  const lines = [
    ...(httpAddress === undefined ? [] : [`Web console: ${scheme}://${httpAddress}/`, '']),
    `${plural(nodes, 'node serves', 'nodes serve')} requests. Try these in another terminal:`,
    '',
    ...(alias === undefined ? [] : [`  ${alias}`]),
    `${kvcli} set ${KEY} hello`,
    `${kvcli} get ${KEY}`,
    ...others.map(indented),
    `${kvcli} status`,
    ...(canGrow ? [`${kvcli} dev add --wait`] : []),
    '',
  ];
  if (secure !== undefined)
    lines.push('From a Node.js program:', '', ...secureProgram(secure, address, KEY).map(indented), '');
  if (victim !== undefined) {
    const intro = `Then kill ${victim.name}, which holds a replica of "${KEY}", and read the key again:`;
    lines.push(intro, '', `  kill -9 ${victim.pid}`, `${kvcli} get ${KEY}`, '');
  }
  if (latencyMs !== undefined)
    lines.push(`A round trip between two nodes takes ${latencyMs} ms. Clients are not delayed.`);
  if (hasLoad)
    lines.push(
      `A demo load sends about ${LOAD_RATE} requests a second to keys that start with "${LOAD_PREFIX}".`,
    );
  return `${lines.join('\n')}\nCtrl-C stops all nodes and keeps their data.\n`;
}

function indented(line: string): string {
  return `  ${line}`;
}
