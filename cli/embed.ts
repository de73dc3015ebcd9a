/**
 * `quoral/server`: runs a node inside a Node.js program, or a throwaway cluster for its tests.
 *
 * ```ts
 * const cluster = await startCluster();
 * const kv = await connect(cluster.url);
 * ```
 */
import { launchCluster } from './embed/cluster.ts';
import { launchNode } from './embed/node.ts';
import { planCluster, planNode } from './embed/options.ts';
import { Startup } from './embed/startup.ts';
import type { ClusterOptions, EmbeddedCluster, EmbeddedNode, NodeOptions } from './embed/types.ts';

export type {
  ClusterOptions,
  EmbeddedCluster,
  EmbeddedNode,
  LogEntry,
  MemberOptions,
  NodeOptions,
} from './embed/types.ts';

/**
 * Starts a node in this process: by default in memory, on a free loopback port, as a cluster of its own. Resolves when
 * it serves.
 *
 * @throws KvError `BAD_REQUEST` for an invalid or a missing option, `CONNECT_FAILED` for an address in use, `STORAGE_FAILED` for the
 *   data directory, `TIMEOUT` after `startTimeoutMs`, or the error with which a cluster refuses the node.
 */
export async function startNode(options: NodeOptions = {}): Promise<EmbeddedNode> {
  const plan = planNode(options);
  return Startup.run(plan, async (startup) => (await launchNode(plan.node, startup)).node);
}

/**
 * Starts a cluster in this process: by default three nodes in memory, on free loopback ports. Resolves when all nodes
 * serve and every key has all its replicas.
 *
 * @throws KvError as {@link startNode} does.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<EmbeddedCluster> {
  const plan = await planCluster(options);
  return Startup.run(plan, (startup) => launchCluster(plan.nodes, startup));
}
