/** Whether other machines may be able to reach a node. */
import { BlockList, isIP } from 'node:net';
import { splitAddress } from '../ports/network.ts';

const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8, 'ipv4');
LOOPBACK.addAddress('::1', 'ipv6');

/** The address of a disabled port is empty. */
interface ListenAddresses {
  readonly listen: string;
  readonly http: string;
  readonly sentinelListen: string;
  readonly redisClusterListen: string;
}

/** The addresses beyond loopback. Any host name but `localhost` counts as one. */
export function exposedAddresses({
  listen,
  http,
  sentinelListen,
  redisClusterListen,
}: ListenAddresses): string[] {
  return [listen, http, sentinelListen, redisClusterListen].filter(
    (address) => address !== '' && !isLoopback(splitAddress(address).host),
  );
}

function isLoopback(host: string): boolean {
  const family = isIP(host);
  if (family === 0) return host.toLowerCase() === 'localhost';
  return LOOPBACK.check(host, family === 4 ? 'ipv4' : 'ipv6');
}
