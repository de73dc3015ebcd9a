/** Three nodes on the log engine, with several times more records than their caches hold. */
import assert from 'node:assert/strict';
import type { NodeOptions } from '../../src/node/options.ts';
import { show } from '../clients/resp-reply.ts';
import { disksOf } from '../costs/meter.ts';
import { addressOf, Cluster } from './cluster.ts';
import { RespClient } from './resp-client.ts';

export const VALUE = 'v'.repeat(100);
const CACHE_BYTES = 10 * 1024;
/** Enough to evict every other record, also one that has had a hit. */
const FILLERS = Array.from({ length: 150 }, (_, i) => `filler${i}`);

export class ColdCluster {
  readonly cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static async start(options: Partial<NodeOptions> = {}): Promise<ColdCluster> {
    const cluster = new Cluster({
      delayMs: [0.125, 0.125],
      options: { cacheBytes: CACHE_BYTES, ...options },
    });
    // With the default file sizes, no merge runs.
    for (const disk of disksOf(cluster)) disk.limitTo(2 ** 34);
    const founders = { join: cluster.names.map(addressOf), bootstrapExpect: cluster.names.length };
    await cluster.until(Promise.all(cluster.names.map((name) => cluster.machine(name).start(founders))));
    await cluster.linked();
    await cluster.settled();
    return new ColdCluster(cluster);
  }

  /** Sends a command for each key in one pipeline. @returns the distinct replies. */
  async send(node: string, keys: readonly string[], command: string, ...args: string[]): Promise<string[]> {
    const redis = await RespClient.connect(this.cluster, node);
    const replies = await this.cluster.until(redis.pipeline(keys.map((key) => [command, key, ...args])));
    redis.close();
    await this.cluster.run(5);
    return [...new Set(replies.map((reply) => show(reply!)))];
  }

  /** Sets the keys, and evicts them from all caches. */
  async store(keys: readonly string[], ...setOptions: string[]): Promise<void> {
    assert.deepEqual(await this.send('a', keys, 'SET', VALUE, ...setOptions), ['+OK']);
    await this.evict();
  }

  async evict(): Promise<void> {
    for (let at = 0; at < FILLERS.length; at += 50)
      await this.send('a', FILLERS.slice(at, at + 50), 'SET', VALUE);
  }

  /** The file reads of each node. */
  async readsOf(act: () => Promise<unknown>): Promise<number[]> {
    const count = () => disksOf(this.cluster).map(({ fileReads }) => fileReads);
    const before = count();
    await act();
    return count().map((reads, i) => reads - before[i]!);
  }
}
