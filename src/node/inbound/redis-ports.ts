/** Opens the optional ports for Sentinel and cluster clients. They share the main port's TLS, logins and connection limit. */
import type { RedisPort } from '../../gateway/inbound-connection.ts';
import { isWildcard, type Listener, type Network, splitAddress } from '../../ports/network.ts';
import type { NodeOptions } from '../options.ts';
import type { Inbound } from './inbound.ts';

type Addresses = Pick<NodeOptions, 'listen' | 'advertise'>;

/** The listener's address is the advertised one. @throws KvError `CONNECT_FAILED` */
export async function openRedisPort(
  kind: RedisPort['kind'],
  options: NodeOptions,
  network: Network,
  inbound: Inbound,
): Promise<Listener> {
  const own =
    kind === 'sentinel'
      ? { listen: options.sentinelListen, advertise: options.sentinelAdvertise }
      : { listen: options.redisClusterListen, advertise: options.redisClusterAdvertise };
  let address = own.listen;
  const listener = await network.listen(address, (connection) =>
    inbound.accept(connection, { kind, address }),
  );
  address = advertisedPort(options, own, splitAddress(listener.address).port);
  if (kind === 'sentinel') inbound.host.commonMaster.onSentinelPort(address);
  else inbound.host.clusterMap.onClusterPort(address);
  return { address, close: () => listener.close() };
}

/** On the main port's interface, the port has the node's advertised host, which its certificate names. */
export function advertisedPort(main: Addresses, own: Addresses, boundPort: number): string {
  if (own.advertise !== '') return own.advertise;
  const isShared = isWildcard(own.listen) || splitAddress(own.listen).host === splitAddress(main.listen).host;
  const address = isShared ? main.advertise || main.listen : own.listen;
  return `${address.slice(0, address.lastIndexOf(':'))}:${boundPort}`;
}
