/**
 * A write that a watcher's node hears of too early. Replica `a` stores it and notifies `w`, whose read is answered by `b` and
 * `c`. Then `w` loses `b`, and the write commits there. No further notification can reach `w`.
 */
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { sessionAt, WatchRecorder } from '../support/watch-recorder.ts';

/** @returns what the watcher shows before the commit and long after it, and the write's outcome. */
export async function lateCommit(seed: number, pattern: string): Promise<string[]> {
  const cluster = await Cluster.joined({
    seed,
    nodes: ['a', 'b', 'c', 'w'],
    optionsOf: (name) => ({ weight: name === 'w' ? 0 : 1 }),
  });
  const client = cluster.client('a');
  await cluster.until(client.set('k', 'old'));
  const recorder = new WatchRecorder(sessionAt(cluster, 'w'), pattern);
  await cluster.run(1000);
  cluster.network.setDelay('a', 'w', [400, 400]);
  cluster.network.setDelay('a', 'b', [1500, 1500]);
  cluster.cut('a', 'c');
  cluster.cut('b', 'c');
  const write = client.set('k', 'new', { budgetMs: 10_000 });
  await cluster.run(1400);
  const before = recorder.values().k;
  cluster.cut('w', 'b');
  const outcome = brief(await cluster.until(write));
  await cluster.run(10_000);
  return [`${before}`, outcome, `${recorder.values().k}`];
}
