/** Decides which options of a node `kvd dev` passes to all its nodes: every option that has no reason against it here. */
import { OPTION_SPECS, type OptionKey } from '../../src/options/table.ts';
import { type OptionSources, resolveNodeOptions } from '../node/node-options.ts';
import { UsageError } from '../usage-error.ts';

const MAIN_PORTS = 'each node has its own port on 127.0.0.1; set the first with --base-port';
const SENTINEL_PORTS = 'each node has its own sentinel port; set the first with --sentinel-port';
const CLUSTER_PORTS = 'each node serves cluster clients on its port plus 2000; move both with --base-port';
const FORMING = 'it forms its own cluster; set the size with --nodes';
const ONE_DIRECTORY = 'it applies to the data directory of one node; start that node with "kvd"';
const CREDENTIALS = 'use --secure, which creates the secret, the password and the certificates';

const REASONS: Readonly<Partial<Record<OptionKey, string>>> = {
  name: 'the nodes are named n1, n2 and so on',
  listen: MAIN_PORTS,
  advertise: MAIN_PORTS,
  http: 'each node serves HTTP on its port plus 1000; move both with --base-port',
  httpAdvertise: 'all nodes would advertise the same address; start the nodes with "kvd"',
  join: FORMING,
  bootstrap: FORMING,
  bootstrapExpect: FORMING,
  founderWait: FORMING,
  nodesPerHost: 'its nodes divide the memory already; set their number with --nodes',
  forkCluster: ONE_DIRECTORY,
  restored: ONE_DIRECTORY,
  reclaimIdentity: ONE_DIRECTORY,
  weight: 'all nodes would have the same weight; change one with "kvcli cluster weight"',
  zone: 'all nodes would be in one zone; use --latency, or move one with "kvcli cluster zone"',
  sentinelListen: SENTINEL_PORTS,
  sentinelAdvertise: SENTINEL_PORTS,
  redisClusterListen: CLUSTER_PORTS,
  redisClusterAdvertise: CLUSTER_PORTS,
  clusterSecretFile: CREDENTIALS,
  passwordFile: CREDENTIALS,
  allowNoPassword: 'its nodes listen only on loopback, where they need no password',
  tlsCert: CREDENTIALS,
  tlsKey: CREDENTIALS,
  tlsCa: CREDENTIALS,
  tlsClientAuth: '--secure creates no client certificates; start the nodes with "kvd"',
};
const NEED_SECURE: readonly OptionKey[] = ['authOptional', 'publicMetrics', 'tlsOptional'];

/** `kvd dev` has its own `--data`: the parent of the nodes' directories. */
export const FORWARDED_OPTIONS = OPTION_SPECS.filter(({ key }) => key !== 'data' && !(key in REASONS));
export const REFUSED_OPTIONS = OPTION_SPECS.filter(({ key }) => key in REASONS);

type Flags = OptionSources['commandLine'] & { readonly config?: string; readonly secure?: true };

/**
 * The arguments for every node. They are validated here, so that an error is printed once instead of by every node.
 * @throws UsageError for an option that is refused or invalid.
 */
export function forwardedArguments(flags: Flags, env: OptionSources['environment']): string[] {
  if (flags.config !== undefined)
    refuse('--config', 'the file describes one node; give the options as flags');
  for (const { key, flag } of OPTION_SPECS) {
    if (flags[key] === undefined) continue;
    const reason = REASONS[key];
    if (reason !== undefined) refuse(flag, reason);
    if (NEED_SECURE.includes(key) && !flags.secure)
      throw new UsageError(`${flag} has no effect without --secure`);
  }
  resolveNodeOptions({
    commandLine: { name: 'n1', ...Object.fromEntries(FORWARDED_OPTIONS.map(({ key }) => [key, flags[key]])) },
    // The nodes inherit these variables, and a flag such as --read-quorum may be valid only together with one.
    environment: Object.fromEntries(FORWARDED_OPTIONS.map(({ variable }) => [variable, env[variable]])),
  });
  return FORWARDED_OPTIONS.flatMap(({ key, flag }) => {
    const value = flags[key];
    if (value === undefined) return [];
    return value === true ? [flag] : [flag, value];
  });
}

function refuse(flag: string, reason: string): never {
  throw new UsageError(`${flag} cannot be used with "kvd dev": ${reason}`);
}
