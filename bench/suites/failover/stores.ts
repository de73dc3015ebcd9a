/** Starts each store as its Sentinel clients see it. */
import type { Address } from '../../../src/ports/network.ts';
import type { Host } from '../../harness/host.ts';
import { integer } from '../../harness/options.ts';
import { DATA, selection } from '../../harness/shared-options.ts';
import { REDIS, rewriteInProgress, startRedis } from '../../servers/redis-group.ts';
import { FAILOVER_TIMEOUT_MS, startSentinels } from '../../servers/redis-sentinels.ts';

export interface Store {
  readonly sentinels: readonly Address[];
  /** The server that the first sentinel names. */
  readonly primary: Address;
  /** Of the servers that hold data. */
  readonly pids: readonly number[];
  /** Waits for a log rewrite, whose whole CPU time would count at the moment when its process exits. */
  settle?(): Promise<void>;
  killPrimary(): Promise<void>;
}

interface StoreSettings {
  readonly dataParent: string;
  readonly downAfterMs: number;
}

export const STORES = { quoral: startQuoral, redis: startMonitoredRedis };

/** At 1000, the sentinels sometimes declare the new primary down as well, and the second failover loses writes. */
const DOWN_AFTER_MS = 1500;

export const STORE_OPTIONS = {
  stores: selection('LIST', 'store', Object.keys(STORES), 'run only these stores: quoral,redis'),
  downAfterMs: integer(
    'down-after MS',
    DOWN_AFTER_MS,
    [100, 60_000],
    "the Redis sentinels' down-after-milliseconds",
  ),
  dataParent: DATA,
};

/** The last lines of a report. @param redisVersion null if Redis did not run. */
export function storeNotes(redisVersion: string | null, downAfterMs: number): string[] {
  const quoral = "quoral: three nodes. The killed one is also the clients' first sentinel.";
  if (redisVersion === null) return [quoral];
  return [
    quoral,
    `redis: version ${redisVersion}, two replicas, fsync always, no WAIT. All three sentinels survive, with`,
    `  down-after-milliseconds ${downAfterMs} and failover-timeout ${FAILOVER_TIMEOUT_MS}.`,
  ];
}

async function startQuoral(host: Host, { dataParent }: StoreSettings): Promise<Store> {
  const cluster = await host.startCluster({ dataParent });
  const node = cluster.nodes[0]!;
  return {
    sentinels: cluster.addresses,
    primary: node.address,
    pids: cluster.pids,
    killPrimary() {
      cluster.forget(node);
      return node.kill();
    },
  };
}

async function startMonitoredRedis(host: Host, { dataParent, downAfterMs }: StoreSettings): Promise<Store> {
  const group = await host.serverGroup(REDIS, dataParent);
  const primary = await startRedis(group);
  const { pids } = group;
  const sentinels = await startSentinels(group, primary, downAfterMs);
  return {
    sentinels,
    primary,
    pids,
    settle: () => group.untilReady(() => rewriteInProgress(group)),
    killPrimary: () => group.kill(primary),
  };
}
