/** Makes contestants of running servers, for each protocol that a Quoral node speaks. */
import type { Address } from '../../../src/ports/network.ts';
import type { Shell } from '../../harness/shell.ts';
import { WORKLOADS } from '../../load/workload.ts';
import { connectionSettings, openEach } from '../../protocols/connection.ts';
import { openConnections } from '../../protocols/native-connection.ts';
import { PipelineConnection } from '../../protocols/pipeline-connection.ts';
import type { Contestant } from './contest.ts';
import type { ComparisonSettings } from './options.ts';

interface Servers {
  /** The servers that clients connect to. */
  readonly addresses: readonly Address[];
  readonly pids: readonly number[];
}

/** @param replicasAwaited the argument of the `WAIT` that follows writes; 0 sends no `WAIT`. */
export function redisContestant(
  { addresses, pids }: Servers,
  replicasAwaited: number,
  settings: ComparisonSettings,
  shell: Shell,
): Contestant {
  const shared = { ...connectionSettings(settings, shell), replicasAwaited };
  return {
    pids,
    connect: (count, pipeline) =>
      openEach(addresses, count, (address) => new PipelineConnection(address, { ...shared, pipeline })),
  };
}

/** Uses the native protocol, except for the workloads that need the Redis protocol. */
export function nativeContestant(nodes: Servers, settings: ComparisonSettings, shell: Shell): Contestant {
  const shared = connectionSettings(settings, shell);
  const overRedis = redisContestant(nodes, 0, settings, shell);
  return {
    pids: nodes.pids,
    connect: (count, pipeline, workload) =>
      WORKLOADS[workload].needsRedisProtocol
        ? overRedis.connect(count, pipeline, workload)
        : openConnections(nodes.addresses, count, { ...shared, pipeline }),
  };
}

/** Uses the protocol that `--protocol` selects. */
export function clusterContestant(
  nodes: Servers,
  settings: ComparisonSettings & { readonly protocol: string },
  shell: Shell,
): Contestant {
  return settings.protocol === 'redis'
    ? redisContestant(nodes, 0, settings, shell)
    : nativeContestant(nodes, settings, shell);
}
