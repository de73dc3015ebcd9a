/**
 * The text that `kvd dev` prints below its nodes once the cluster is up. Scripts wait for "nodes serve" or for the last
 * line, so keep their wording.
 */

import { plural } from '../../src/base/quantity.ts';
import { LOAD_RATE } from './load.ts';
import { LOAD_PREFIX } from './load-mix.ts';
import { secureCommands, secureProgram } from './secure-banner.ts';
import type { SecureFiles } from './secure-files.ts';

const KEY = 'greeting';
const DEFAULT_ADDRESS = '127.0.0.1:7400';

export interface Banner {
  readonly nodes: number;
  /** The node that the commands connect to. */
  readonly address: string;
  /** Undefined if HTTP is disabled. */
  readonly httpAddress: string | undefined;
  /** A shell command that defines `kvcli`, if it is not on the PATH or needs credentials. */
  readonly alias: string | undefined;
  readonly hasLoad: boolean;
  readonly latencyMs?: number | undefined;
  /** Set with `--sentinel-port`. */
  readonly sentinels: readonly string[] | undefined;
  /** Undefined if the cluster ports are disabled. */
  readonly clusterPorts?: readonly string[] | undefined;
  /** Set with `--secure`. */
  readonly secure?: SecureFiles | undefined;
}

export function renderBanner({
  nodes,
  address,
  httpAddress,
  alias,
  hasLoad,
  latencyMs,
  sentinels,
  clusterPorts,
  secure,
}: Banner): string {
  const kvcli = address === DEFAULT_ADDRESS ? '  kvcli' : `  kvcli -h ${address}`;
  const scheme = secure === undefined ? 'http' : 'https';
  const lines = [
    ...(httpAddress === undefined ? [] : [`Web console: ${scheme}://${httpAddress}/`, '']),
    `${plural(nodes, 'node serves', 'nodes serve')} requests. Try these in another terminal:`,
    '',
    ...(alias === undefined ? [] : [`  ${alias}`]),
    `${kvcli} set ${KEY} hello`,
    `${kvcli} get ${KEY}`,
    `${kvcli} status`,
    '',
  ];
  if (secure !== undefined) {
    const commands = secureCommands(secure, { address, httpAddress, key: KEY });
    lines.push('Other clients need the same credentials:', '', ...commands.map(indented), '');
    lines.push('From a Node.js program:', '', ...secureProgram(secure, address, KEY).map(indented), '');
  }
  if (clusterPorts !== undefined)
    lines.push(`Ports for Redis clients in cluster mode: ${clusterPorts.join(',')}`);
  if (sentinels !== undefined)
    lines.push(`Sentinel ports, for Java and .NET clients: ${sentinels.join(',')}`);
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
