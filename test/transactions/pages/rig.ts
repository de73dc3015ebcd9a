/** A cluster of four nodes, in which node `a` is no replica of the keys under test and has none of their pages. */

import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { KvClient } from '../../../src/client/kv-client.ts';
import { resolveSettings } from '../../../src/client/transport/settings.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { RunPages } from '../../../src/transactions/pages/run-pages.ts';
import { show } from '../../clients/resp-reply.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { addressOf, Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { bytes, sessionOn } from '../rig.ts';

const hasher = await loadKeyHasher();

export const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

export async function first<T>(items: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of items) return item;
  return undefined;
}

export async function pagedCluster(pageBytes: number, options?: ClusterOptions['options']) {
  const cluster = await Cluster.formed({ nodes: [...'abcd'], options: { ...options, pageBytes } });
  let keys = 0;

  async function connect(node: string) {
    const client = await RespClient.connect(cluster, node);
    const ask = async (...words: string[]) => show((await client.ask(...words))!);
    return { ask, run: (...words: string[]) => cluster.until(ask(...words)) };
  }
  const [a, b] = [await connect('a'), await connect('b')];

  async function newKey(): Promise<string> {
    const key = `k${keys++}:`;
    const { owners } = await sessionOn(cluster, 'a').owners(bytes(key));
    return owners.some(({ name }) => name === 'a') ? newKey() : key;
  }

  async function filled(command: string, args: string[]): Promise<string> {
    const key = await newKey();
    await b.run(command, key, ...args);
    return key;
  }

  return {
    cluster,
    a,
    b,
    connect,
    newKey,
    list: (size: number) => filled('RPUSH', numbers(size)),
    /** Field `f7` has the value 7. */
    hash: (size: number) =>
      filled(
        'HSET',
        numbers(size).flatMap((n) => [`f${n}`, n]),
      ),
    library() {
      const ports = {
        clock: cluster.clock,
        network: cluster.network.host('library'),
        random: new SeededRandom(1),
        hasher,
      };
      return new KvClient(ports, [addressOf('a')], resolveSettings({}));
    },
    /** The bytes that all hosts send for an action, including its cleanup. */
    async trafficOf(act: () => Promise<unknown>): Promise<number> {
      let sent = 0;
      await cluster.run(20);
      cluster.network.onWrite = (_socket, { length }) => {
        sent += length;
      };
      await cluster.until(act());
      await cluster.run(20);
      cluster.network.onWrite = undefined;
      return sent;
    },
  };
}

/** Calls `before` whenever a transaction is about to load pages during the action. */
export function beforeLoads<T>(before: () => unknown, act: () => Promise<T>): Promise<T> {
  const { load } = RunPages.prototype;
  const undo = patch(RunPages.prototype, {
    async load() {
      await before();
      return load.call(this);
    },
  });
  return act().finally(undo);
}
