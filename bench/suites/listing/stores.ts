/** Starts each store with three servers and one client. */
import type { Host } from '../../harness/host.ts';
import { grouped } from '../../harness/table.ts';
import { EtcdClient } from '../../protocols/etcd-client.ts';
import { openLibrary } from '../../protocols/library.ts';
import type { ClusterOptions } from '../../servers/cluster.ts';
import { ETCD, leaderOf, startEtcd } from '../../servers/etcd-group.ts';

const TIMEOUT_MS = 10_000;
/** By default, etcd allows 128 operations in a transaction. */
const ETCD_PUTS = 100;
const KEYS_PER_TURN = 10_000;
export const VALUE = Buffer.alloc(100, 'v');

export interface Store {
  readonly pids: readonly number[];
  /** Sets each key to {@link VALUE}. */
  create(keys: readonly string[]): Promise<unknown>;
  list(prefix: string, values: boolean): Promise<{ key: Uint8Array; value?: Uint8Array | undefined }[]>;
  count(prefix: string): Promise<number>;
}

export const STORES = { quoral: startNodes, etcd: startMembers };

/** Writes the same keys to the stores in turns. The order alternates, because a store's background work spills into the next turn. */
export async function createKeys(
  stores: readonly Store[],
  count: number,
  keyAt: (index: number) => string,
  host: Host,
): Promise<void> {
  host.shell.say(`writing ${grouped(count)} keys`);
  for (let at = 0, turn = 0; at < count; at += KEYS_PER_TURN, turn++) {
    const keys = Array.from({ length: Math.min(KEYS_PER_TURN, count - at) }, (_, i) => keyAt(at + i));
    for (const store of turn % 2 === 0 ? stores : stores.toReversed()) await store.create(keys);
  }
}

async function startNodes(options: ClusterOptions, host: Host): Promise<Store> {
  const { addresses, pids } = await host.startCluster(options);
  const kv = await openLibrary(addresses[0]!, TIMEOUT_MS, host);
  return {
    pids,
    create: (keys) => kv.setMany(keys.map((key) => [key, VALUE] as const)),
    list: (prefix, values) => kv.list({ prefix, values }).toArray(),
    count: (prefix) => kv.count({ prefix }),
  };
}

async function startMembers({ dataParent }: ClusterOptions, host: Host): Promise<Store> {
  const group = await host.serverGroup(ETCD, dataParent);
  await startEtcd(group);
  const etcd = host.closing(await EtcdClient.connect([await leaderOf(group)], TIMEOUT_MS, host.shell));
  return {
    pids: group.pids,
    create(keys) {
      const left = keys.map((key) => Buffer.from(key));
      const puts: Promise<void>[] = [];
      while (left.length > 0) puts.push(etcd.setAll(left.splice(-ETCD_PUTS), VALUE));
      return Promise.all(puts);
    },
    list: (prefix, values) => etcd.list(prefix, values),
    count: (prefix) => etcd.count(prefix),
  };
}
