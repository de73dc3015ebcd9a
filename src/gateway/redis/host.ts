/** The node services that Redis commands depend on. */

import type { MultiKeyMode, PipelineMode } from '../../options/redis-modes.js';
import type { Random } from '../../ports/random.js';
import type { CommonMaster } from '../../service/routing/common-master.js';
import type { GatewayHost } from '../host.js';
import type { Clients } from './clients/clients.js';
import type { ClusterClients } from './clients/cluster-clients.js';
import type { PrefixScans } from './prefix-scans.js';
import type { Scripts } from './scripts/scripts.js';
import type { LatencyMonitor } from './statistics/latency-monitor.js';
import type { Statistics } from './statistics/statistics.js';

export interface RedisHost extends GatewayHost {
  /** The modes that a connection starts in. */
  readonly pipelineMode: PipelineMode;
  readonly multiKeyMode: MultiKeyMode;
  /** The `server` field of HELLO's reply. */
  readonly helloServer: string;
  /** The name under which Sentinel clients ask for a master. */
  readonly sentinelName: string;
  readonly commonMaster: CommonMaster;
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
