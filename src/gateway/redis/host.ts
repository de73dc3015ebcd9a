/** The node services that Redis commands depend on. */

import type { MultiKeyMode, PipelineMode } from '../../options/redis-modes.ts';
import type { Random } from '../../ports/random.ts';
import type { ClusterMap } from '../../service/routing/cluster-map.ts';
import type { CommonMaster } from '../../service/routing/common-master.ts';
import type { MapReaders } from '../../service/routing/map-readers.ts';
import type { GatewayHost } from '../host.ts';
import type { Clients } from './clients/clients.ts';
import type { ClusterClients } from './clients/cluster-clients.ts';
import type { PrefixScans } from './prefix-scans.ts';
import type { Scripts } from './scripts/scripts.ts';
import type { LatencyMonitor } from './statistics/latency-monitor.ts';
import type { Statistics } from './statistics/statistics.ts';

export interface RedisHost extends GatewayHost {
  /** The mode of a connection that has chosen none. It may change with the feature level. */
  readonly pipelineMode: () => PipelineMode;
  /** The mode that a connection starts in. */
  readonly multiKeyMode: MultiKeyMode;
  /** The `server` field of HELLO's reply. */
  readonly helloServer: string;
  /** The name under which Sentinel clients ask for a master. */
  readonly sentinelName: string;
  readonly commonMaster: CommonMaster;
  readonly clusterMap: ClusterMap;
  readonly mapReaders: MapReaders;
  readonly random: Random;
  readonly scripts: Scripts;
  readonly prefixScans: PrefixScans;
  readonly clients: Clients;
  readonly clusterClients: ClusterClients;
  readonly statistics: Statistics;
  readonly latency: LatencyMonitor;
  /** 40 random hex digits, regenerated at each start. */
  readonly runId: string;
  /** `always`, `everysec` or `never`. */
  readonly fsync: string;
  /** The storage engine's name, such as `memory`. */
  readonly storage: string;
  readonly cacheBytes: number;
  /** In bytes; 0 for none. A container's limit can change. */
  readonly memoryLimit: () => number;
}
