/** Opens the optional port on which a node is only a sentinel. It shares the main port's TLS, logins and connection limit. */
import { isWildcard, type Listener, type Network, splitAddress } from '../../ports/network.ts';
import type { NodeOptions } from '../options.ts';
import type { Inbound } from './inbound.ts';

type Addresses = Pick<NodeOptions, 'listen' | 'advertise' | 'sentinelListen' | 'sentinelAdvertise'>;

/** The listener's address is the advertised one. @throws KvError `CONNECT_FAILED` */
export async function openSentinelPort(
  options: Addresses,
  network: Network,
  inbound: Inbound,
): Promise<Listener> {
  let address = options.sentinelListen;
  const listener = await network.listen(address, (connection) => inbound.accept(connection, address));
  address = advertisedSentinel(options, splitAddress(listener.address).port);
  inbound.host.commonMaster.onSentinelPort(address);
  return { address, close: () => listener.close() };
}

/** On the main port's interface, the port has the node's advertised host, which its certificate names. */
export function advertisedSentinel(
  { listen, advertise, sentinelListen, sentinelAdvertise }: Addresses,
  boundPort: number,
): string {
  if (sentinelAdvertise !== '') return sentinelAdvertise;
  const isShared =
    isWildcard(sentinelListen) || splitAddress(sentinelListen).host === splitAddress(listen).host;
  const address = isShared ? advertise || listen : sentinelListen;
  return `${address.slice(0, address.lastIndexOf(':'))}:${boundPort}`;
}
