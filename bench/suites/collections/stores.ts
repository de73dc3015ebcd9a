/** Starts the servers, and connects to them. */
import { spawnSync } from 'node:child_process';
import { connect } from '../../../src/client/index.ts';
import type { Address } from '../../../src/ports/network.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import { BatchConnection } from '../../protocols/batch-connection.ts';
import type { ClusterOptions } from '../../servers/cluster.ts';
import { REDIS, startRedis } from '../../servers/redis-group.ts';
import type { Router } from './loads.ts';

const REPLICAS = 3;
const READY_MS_MAX = 30_000;
const POLL_MS = 100;

/** A router to a replica of each key and, if there are enough nodes, one to a non-replica. */
export async function quoralRouters(host: Host, options: ClusterOptions): Promise<Router[]> {
  const { addresses, pids } = await host.startCluster(options);
  const connections = await Promise.all(addresses.map((address) => open(host, address)));
  for (const connection of connections) await untilCollectionsAreAccepted(host, connection);
  const client = host.closing(await connect(addresses));
  return (addresses.length > REPLICAS ? [true, false] : [true]).map((isReplica) => async (key) => {
    const { owners } = await client.owners(key);
    const at = addresses.findIndex((each) => owners.some(({ address }) => address === each) === isReplica);
    return { connection: connections[at]!, pids, needsWait: false };
  });
}

/** Undefined if Redis is not installed. */
export async function redisRouter(host: Host, dataParent: string): Promise<Router | undefined> {
  if (spawnSync(REDIS.name, ['--version']).error !== undefined) {
    host.shell.say(`to compare with Redis, ${REDIS.installAdvice}`);
    return undefined;
  }
  const group = await host.serverGroup(REDIS, dataParent);
  const connection = await open(host, await startRedis(group));
  return async () => ({ connection, pids: group.pids, needsWait: true });
}

async function open(host: Host, address: Address): Promise<BatchConnection> {
  const connection = host.closing(new BatchConnection(address, host.shell));
  await connection.open();
  return connection;
}

/** A new cluster raises its feature level after it has formed. */
async function untilCollectionsAreAccepted(
  { shell: { clock } }: Host,
  connection: BatchConnection,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + READY_MS_MAX;
  for (;;) {
    try {
      await connection.call(['SADD', 'probe', 'x']);
      return;
    } catch (error) {
      if (clock.monotonicMs() > deadlineMs) throw error;
      await pause(clock, POLL_MS);
    }
  }
}
