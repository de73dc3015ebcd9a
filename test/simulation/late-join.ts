/**
 * A second watcher joins a prefix on node `w` right after a write was acknowledged, and before `w` knows of that write.
 * Each function returns the value in that watcher's first listing, which must be `new`.
 */
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { sessionAt, WatchRecorder } from '../support/watch-recorder.ts';

/** The notifications are on slow links. */
export async function joinBeforeNotification(seed: number): Promise<string | undefined> {
  const cluster = await watchedCluster({ seed, nodes: ['a', 'b', 'c', 'w'] });
  for (const name of ['a', 'b', 'c']) cluster.network.setDelay(name, 'w', [100, 100]);
  return writeAndJoin(cluster);
}

/** The write's majority has dropped the subscriptions of `w`, because their queues overflowed. */
export async function joinAfterOverflow(seed: number): Promise<string | undefined> {
  const options = { watchLimits: { queueBytesMax: 1 } };
  return writeAndJoin(await watchedCluster({ seed, nodes: ['a', 'b', 'c', 'w'], options }));
}

async function watchedCluster(options: ClusterOptions): Promise<Cluster> {
  const cluster = await Cluster.joined({
    ...options,
    optionsOf: (name) => ({ weight: name === 'w' ? 0 : 1 }),
  });
  await listing(cluster);
  await cluster.run(1000);
  return cluster;
}

async function writeAndJoin(cluster: Cluster): Promise<string | undefined> {
  const client = cluster.client('a');
  // The read of `k` queues behind those of the other keys.
  await cluster.until(Promise.all(Array.from({ length: 100 }, (_, i) => client.set(`k${i}`, 'other'))));
  await cluster.until(client.set('k', 'new'));
  return (await listing(cluster)).k;
}

async function listing(cluster: Cluster): Promise<Record<string, string>> {
  const recorder = new WatchRecorder(sessionAt(cluster, 'w'), 'k*');
  recorder.accepts = () => !recorder.isSynced;
  await cluster.eventually(() => recorder.isSynced);
  return recorder.values();
}
