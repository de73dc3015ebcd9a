/** Resolves the nodes that kvcli connects to: -h, then $QUORAL_HOSTS, then the local default. */
import { messageOf } from '../src/base/errors.ts';
import { type ClusterUrl, isUrlLike, PORT_DEFAULT, parseUrl } from '../src/client/options/url.ts';
import { addressProblem } from '../src/membership/config/cluster-config.ts';
import { UsageError } from './usage-error.ts';

const HOSTS_DEFAULT = `127.0.0.1:${PORT_DEFAULT}`;
/** A host without a port: a name, an IPv4 address, or an IPv6 address in brackets. */
const BARE_HOST = /^(\[[0-9A-Fa-f:.]+\]|[^\s:[\]]+)$/;

/**
 * The addresses to try, in order. The default port is 7400.
 * @throws UsageError
 */
export function hostsFrom(option: string | undefined, environment: string | undefined): string[] {
  const source = option !== undefined ? '-h' : '$QUORAL_HOSTS';
  const addresses = (option ?? (environment || HOSTS_DEFAULT))
    .split(',')
    .map((host) => host.trim())
    .filter((host) => host !== '')
    .map((host) => (BARE_HOST.test(host) ? `${host}:${PORT_DEFAULT}` : host));
  if (addresses.length === 0)
    throw new UsageError(`${source} is empty; expected HOST:PORT, such as ${HOSTS_DEFAULT}`);
  for (const address of addresses) {
    const problem = addressProblem(address);
    if (problem !== undefined) throw new UsageError(`${source}: ${problem}`);
  }
  return addresses;
}

/** The URL, if the nodes are given as one. @throws UsageError */
export function urlFrom(option: string | undefined, environment: string | undefined): ClusterUrl | undefined {
  const text = option ?? environment ?? '';
  try {
    return isUrlLike(text) ? parseUrl(text) : undefined;
  } catch (error) {
    throw new UsageError(`${option !== undefined ? '-h' : '$QUORAL_HOSTS'}: ${messageOf(error)}`);
  }
}

/** The redis-cli options that select this address, such as `-p 7400` for a local node. */
export function redisCliOptions(address: string): string {
  const [, host = '', port = ''] = /^(.*):(\d+)$/.exec(address) ?? [];
  return host === '127.0.0.1' || host === 'localhost'
    ? `-p ${port}`
    : `-h ${host.replace(/[[\]]/g, '')} -p ${port}`;
}
