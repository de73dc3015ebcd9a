/** Starts each store with one server and one client per region. */
import type { Address } from '../../../src/ports/network.ts';
import type { Host } from '../../harness/host.ts';
import { EtcdClient } from '../../protocols/etcd-client.ts';
import { RedisPool } from '../../protocols/redis-pool.ts';
import type { DelayedLinks } from '../../servers/delayed-links.ts';
import { ETCD, leaderOf, startEtcd } from '../../servers/etcd-group.ts';
import { OPERATION_TIMEOUT_MS } from '../compare/kill-timeline.ts';

export interface RegionClient {
  get(key: string): Promise<string | null>;
  set(key: string, value: string): Promise<unknown>;
  increment(key: string): Promise<number>;
  /** Writes the keys in one transaction. */
  setAll(keys: readonly string[], value: string): Promise<unknown>;
}

export interface Store {
  /** The first region has etcd's leader or Quoral's arbiter, whose loss costs the most. */
  readonly clients: readonly RegionClient[];
  /** Pauses the server, because a region that is cut off closes no connections. */
  loseFirstRegion(): void;
}

interface StoreSettings {
  readonly links: DelayedLinks;
  readonly dataParent: string;
  readonly kvd: string | undefined;
}

export const STORES = { quoral: startNodes, etcd: startMembers };

async function startNodes(settings: StoreSettings, host: Host): Promise<Store> {
  const cluster = await host.startCluster(settings);
  return {
    clients: cluster.addresses.map((address) => nodeClient(address, host)),
    loseFirstRegion: () => cluster.nodes[0]!.signal('SIGSTOP'),
  };
}

function nodeClient(address: Address, host: Host): RegionClient {
  const pool = host.closing(new RedisPool(address, OPERATION_TIMEOUT_MS, host.shell));
  return {
    get: (key) => pool.send(['GET', key]),
    set: (key, value) => pool.send(['SET', key, value]),
    increment: (key) => pool.send(['INCR', key]).then(Number),
    setAll: (keys, value) => pool.send(['MULTI'], ...keys.map((key) => ['SET', key, value]), ['EXEC']),
  };
}

async function startMembers({ links, dataParent }: StoreSettings, host: Host): Promise<Store> {
  const group = await host.serverGroup(ETCD, dataParent);
  await startEtcd(group, links);
  const leader = await leaderOf(group);
  const addresses = [leader, ...group.addresses.filter((address) => address !== leader)];
  return {
    clients: await Promise.all(addresses.map((address) => memberClient(address, host))),
    loseFirstRegion: () => group.pause(leader),
  };
}

async function memberClient(address: Address, host: Host): Promise<RegionClient> {
  const etcd = host.closing(await EtcdClient.connect([address], OPERATION_TIMEOUT_MS, host.shell));
  return {
    async get(key) {
      const value = await etcd.getBuffer(Buffer.from(key));
      return value && Buffer.from(value).toString();
    },
    set: (key, value) => etcd.set(Buffer.from(key), Buffer.from(value)),
    increment: (key) => etcd.increment(Buffer.from(key)),
    setAll: (keys, value) =>
      etcd.setAll(
        keys.map((key) => Buffer.from(key)),
        Buffer.from(value),
      ),
  };
}
