/** Starts three Redis sentinels that monitor a primary. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Address } from '../../src/ports/network.ts';
import { freeAddresses } from './free-ports.ts';
import { REPLICAS, replyTo } from './redis-group.ts';
import type { ServerGroup } from './server-group.ts';

/** Also the default of a Quoral node. */
export const SERVICE_NAME = 'mymaster';
/** A split vote is repeated after twice this time, which by default is six minutes. */
export const FAILOVER_TIMEOUT_MS = 3000;
const SENTINELS = 3;
const QUORUM = 2;

/** Returns their addresses once each has discovered the replicas and the other sentinels. */
export async function startSentinels(
  group: ServerGroup,
  primary: Address,
  downAfterMs: number,
): Promise<Address[]> {
  const config = `sentinel monitor ${SERVICE_NAME} ${primary.replace(':', ' ')} ${QUORUM}
sentinel down-after-milliseconds ${SERVICE_NAME} ${downAfterMs}
sentinel failover-timeout ${SERVICE_NAME} ${FAILOVER_TIMEOUT_MS}
`;
  const addresses = await freeAddresses(SENTINELS);
  for (const address of addresses) {
    const [host, port] = address.split(':');
    await group.add(address, (data) => {
      // A sentinel needs a configuration file, in which it saves its state.
      const path = join(data, 'sentinel.conf');
      writeFileSync(path, config);
      return [path, '--sentinel', '--bind', host!, '--port', port!, '--dir', data];
    });
  }
  const expected = `status=ok,address=${primary},slaves=${REPLICAS},sentinels=${SENTINELS}`;
  for (const address of addresses) {
    await group.untilReady(async () => {
      const info = await replyTo(['INFO', 'sentinel'], address, group.shell);
      return info.includes(expected) ? undefined : `the sentinel at ${address} returned ${info}`;
    });
  }
  return addresses;
}
