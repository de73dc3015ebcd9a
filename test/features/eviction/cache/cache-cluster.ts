/** A virtual cluster on the log engine whose prefix `c:` is a cache, with a Redis client on each node. */

import { LIVE_SHARE } from '../../../../src/features/eviction/cache/gauges.ts';
import { MEMORY_STORE_SIZES } from '../../../../src/storage/space/memory-store-budget.ts';
import { show } from '../../../clients/resp-reply.ts';
import { conditionTexts } from '../../../monitoring/condition-texts.ts';
import { setCapacity } from '../../../support/capacity.ts';
import { addressOf, Cluster } from '../../../support/cluster.ts';
import { RespClient } from '../../../support/resp-client.ts';

export const MIB = 1024 * 1024;
export const GRACE_MS = 15_000;

export const named = (prefix: string, length: number, from = 0) =>
  Array.from({ length }, (_, i) => `${prefix}${`${from + i}`.padStart(6, '0')}`);

export class CacheCluster {
  readonly cluster: Cluster;
  /** The error replies so far. */
  readonly errors: string[] = [];
  readonly #clients = new Map<string, RespClient>();

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** @param diskBytes the disk of node a. Without it, memory is limited instead. */
  static async start(nodes: readonly string[], diskBytes?: number): Promise<CacheCluster> {
    const memoryLimitBytes = diskBytes === undefined ? 128 * MIB : 0;
    const options = { tombstoneGraceMs: GRACE_MS, memoryLimitBytes, cacheBytes: 16 * 1024 };
    const cluster = new Cluster({ nodes, options });
    if (diskBytes !== undefined)
      for (const name of nodes) cluster.disk(name).limitTo(name === 'a' ? diskBytes : 1024 * MIB);
    return CacheCluster.#form(cluster);
  }

  /** One node that takes its files for a store in memory. @param memoryLimitBytes 0 for none. */
  static inMemory(memoryLimitBytes: number): Promise<CacheCluster> {
    const options = {
      tombstoneGraceMs: GRACE_MS,
      memoryLimitBytes,
      cacheBytes: 16 * 1024,
      storage: 'memory',
    };
    const cluster = new Cluster({ nodes: ['a'], options });
    cluster.disk('a').engineOptions = { fileBytesMax: 32 * MIB, ...MEMORY_STORE_SIZES };
    return CacheCluster.#form(cluster);
  }

  static async #form(cluster: Cluster): Promise<CacheCluster> {
    const nodes = cluster.names;
    const founders = nodes.length === 1 ? {} : { join: nodes.map(addressOf), bootstrapExpect: nodes.length };
    await cluster.until(Promise.all(nodes.map((name) => cluster.machine(name).start(founders))));
    await cluster.linked();
    await cluster.settled();
    const cache = new CacheCluster(cluster);
    await cache.declare('0:c:*');
    return cache;
  }

  async send(commands: readonly string[][], node = 'a'): Promise<string[]> {
    if (this.#clients.get(node)?.isClosed !== false)
      this.#clients.set(node, await RespClient.connect(this.cluster, node));
    const replies = (await this.cluster.until(this.#clients.get(node)!.pipeline(commands))).map((one) =>
      show(one!),
    );
    this.errors.push(...replies.filter((reply) => reply.startsWith('-')));
    return replies;
  }

  async declare(patterns: string, node = 'a'): Promise<void> {
    await this.send([['CONFIG', 'SET', 'cache-keys', patterns]], node);
  }

  async set(keys: readonly string[], value = 'v', node = 'a'): Promise<void> {
    await this.send(
      keys.map((key) => ['SET', key, value]),
      node,
    );
  }

  /** It reads the keys, which counts as a use. */
  async missing(keys: readonly string[], node = 'a'): Promise<string[]> {
    const replies = await this.send(
      keys.map((key) => ['EXISTS', key]),
      node,
    );
    return keys.filter((_, i) => !replies[i]!.endsWith('1'));
  }

  /** Lowers the nodes' memory limits, so that eviction keeps this many live keys, and waits until that counts. */
  async keepKeys(keys: number, nodes = this.cluster.names): Promise<void> {
    for (const name of nodes) setCapacity(this.cluster, name, Math.ceil(keys / LIVE_SHARE));
    await this.cluster.run(6000);
  }

  status(node = 'a') {
    return this.cluster.machine(node).node!.status();
  }

  total(counter: 'evicted' | 'spared' | 'examined'): number {
    const running = this.cluster.names.filter((name) => this.cluster.isRunning(name));
    return running.reduce((sum, name) => sum + this.status(name).eviction![counter], 0);
  }

  warnings(): string[] {
    return conditionTexts([{ name: 'a', address: '', status: this.status() }]).filter((line) =>
      /memory|disk/.test(line),
    );
  }
}
