/** Whether other machines may be able to reach a node. */
import { BlockList, isIP } from 'node:net';
import { splitAddress } from '../ports/network.js';

const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8, 'ipv4');
LOOPBACK.addAddress('::1', 'ipv6');

/** Any host name but `localhost` counts as reachable. The address of a disabled port is empty. */
export function isExposed({
  listen,
  http,
  sentinelListen = '',
}: {
  readonly listen: string;
  readonly http: string;
  readonly sentinelListen?: string;
}): boolean {
  return [listen, http, sentinelListen].some(
    (address) => address !== '' && !isLoopback(splitAddress(address).host),
  );
}

function isLoopback(host: string): boolean {
  const family = isIP(host);
  if (family === 0) return host.toLowerCase() === 'localhost';
  return LOOPBACK.check(host, family === 4 ? 'ipv4' : 'ipv6');
}
