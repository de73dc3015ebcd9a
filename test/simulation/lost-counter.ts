/** Steps for the scenarios in which replicas lose a counter that holds 1000. An increment must return 1001 or fail. */
import type { Cluster, ClusterOptions } from '../support/cluster.ts';
import { increment, isVoting } from './restarts.ts';
import type { World } from './scenario.ts';

export const COUNTER = 'counter';
/** Longer than the waits of replica recovery and of corruption repair together. */
const REFUSAL_MS = 30_000;
/** Long enough for peers to learn a log position, and to fsync it. */
export const WITNESSED_MS = 3000;

export async function setCounter(world: World, node: string, quorum = 0): Promise<void> {
  world.equal(await world.set(node, COUNTER, '1000', { quorum }), 'done', 'the counter is set to 1000');
}

/** The new value, `refused` after a definite error, or the code of any other error. */
export async function incremented(world: World, node: string): Promise<string> {
  const answer = await world.until(increment(world.client(node), COUNTER));
  if (answer.kind === 'error') return answer.definite ? 'refused' : answer.code;
  return answer.kind === 'result' ? String(answer.body.value) : answer.kind;
}

/** Increments through a node at once and then every few seconds. Each attempt must be refused. */
export async function expectRefusals(world: World, node: string, when: string): Promise<void> {
  let outcome = 'refused';
  for (const endMs = world.nowMs + REFUSAL_MS; outcome === 'refused' && world.nowMs < endMs;) {
    outcome = await incremented(world, node);
    await world.cluster.run(3000);
  }
  world.equal(outcome, 'refused', `increments ${when}`);
}

/** Heals the network and waits until all nodes vote. The counter must have survived. */
export async function expectRecovery(world: World, node: string, next = '1001'): Promise<void> {
  const { cluster } = world;
  cluster.heal();
  await cluster.linked();
  await cluster.eventually(() => cluster.names.every((name) => isVoting(cluster, name)));
  world.equal(await incremented(world, node), next, 'an increment after the recovery');
}

/**
 * Nodes a and b acknowledge the counter while node c is partitioned, so only b witnesses a's later position. Then a is killed, and its
 * directory goes back to a copy from before the write. Node a is left down, and b and c cannot reach each other.
 */
export async function rollBackBehindPartition(
  world: World,
  boot: 'same boot' | 'rebooted',
  options: ClusterOptions = {},
  copied: 'stopped' | 'running' = 'stopped',
): Promise<Cluster> {
  const cluster = await world.formed({ options: { fsync: 'always' }, ...options });
  await cluster.run(WITNESSED_MS);
  cluster.isolate('c');
  if (copied === 'stopped') await cluster.stop('a');
  const putBack = cluster.disk('a').copy();
  if (copied === 'stopped') await world.until(cluster.start('a'));
  await cluster.run(WITNESSED_MS);
  await setCounter(world, 'a');
  await cluster.run(WITNESSED_MS);
  if (boot === 'rebooted') cluster.losePower('a');
  else cluster.crash('a');
  putBack();
  cluster.network.heal('a', 'c');
  world.note(`a goes back to a copy that was taken while it was ${copied} (${boot})`);
  return cluster;
}

/** Restarts node a while its witness b is reachable, and partitions b before it can repair the counter. */
export async function restartBesideWitness(world: World): Promise<void> {
  await world.until(world.cluster.start('a'));
  await world.quiet(200);
  world.cluster.isolate('b');
}
