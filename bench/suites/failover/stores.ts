/** Starts each store as its Sentinel clients see it. */
import type { Address } from '../../../src/ports/network.js';
import type { Host } from '../../harness/host.js';
import { REDIS, startRedis } from '../../servers/redis-group.js';
import { startSentinels } from '../../servers/redis-sentinels.js';

export interface Store {
  readonly sentinels: readonly Address[];
  /** The server that the first sentinel names. */
  readonly primary: Address;
  killPrimary(): Promise<void>;
}

interface StoreSettings {
  readonly dataParent: string;
  readonly downAfterMs: number;
}

export const STORES = { quoral: startQuoral, redis: startMonitoredRedis };

async function startQuoral(host: Host, { dataParent }: StoreSettings): Promise<Store> {
  const cluster = await host.startCluster({ dataParent });
  const node = cluster.nodes[0]!;
  return {
    sentinels: cluster.addresses,
    primary: node.address,
    killPrimary() {
      cluster.forget(node);
      return node.kill();
    },
  };
}

async function startMonitoredRedis(host: Host, { dataParent, downAfterMs }: StoreSettings): Promise<Store> {
  const group = await host.serverGroup(REDIS, dataParent);
  const primary = await startRedis(group);
  const sentinels = await startSentinels(group, primary, downAfterMs);
  return { sentinels, primary, killPrimary: () => group.kill(primary) };
}
