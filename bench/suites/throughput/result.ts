/** The result of a benchmark, as it is printed, saved (`--json`) and compared (`--compare`). */
import type { Environment } from '../../harness/environment.ts';
import type { RESULT_FORMAT } from '../../harness/suite.ts';
import type { LatencyBucket, LatencySummary } from '../../load/histogram.ts';
import type { WarmUp } from '../../load/warm-up.ts';
import type { Distribution, WorkloadName } from '../../load/workload.ts';
import type { Fsync, Storage } from '../../servers/cluster.ts';

export interface RunSettings {
  readonly workload: WorkloadName;
  readonly distribution: Distribution;
  readonly keys: number;
  readonly valueBytes: number;
  readonly connections: number;
  /** Requests in flight per connection. */
  readonly pipeline: number;
  /** Operations per second over all connections, or null for a closed loop. */
  readonly rate: number | null;
  readonly durationS: number;
  readonly warmupS: number;
  readonly maxWarmupS?: number;
  /** Quorums; 0 for the cluster default. */
  readonly r: number;
  readonly w: number;
  readonly seed: number;
  /** Each request goes to the first replica of its key. */
  readonly routed?: boolean;
}

/** `fsync` and `storage` are null for a cluster given with `--nodes`. */
export interface ClusterInfo {
  readonly nodes: number;
  readonly fsync: Fsync | null;
  readonly storage: Storage | null;
}

export interface CpuPerOperation {
  readonly us: number;
  readonly userUs: number;
  readonly systemUs: number;
}

export interface NodeResult {
  readonly name: string;
  readonly address: string;
  /** Cores kept busy during the window; null if the node did not report its CPU time. */
  readonly cores: number | null;
  readonly rssBytes: number | null;
}

export interface OpenLoopResult {
  /** Operations that were due by the end of the window and had not been sent: the cluster was slower than the rate. */
  readonly overdue: number;
  /** The send delay, which is part of the latency. */
  readonly sendDelayP50Us: number;
  readonly sendDelayP99Us: number;
}

export interface RunResult {
  /** Identifies the run within a result, such as `get 50×1`. */
  readonly name: string;
  readonly settings: RunSettings;
  readonly cluster: ClusterInfo;
  /** Measured length of the window. */
  readonly seconds: number;
  /** Operations that succeeded within the window. */
  readonly operations: number;
  readonly operationsPerSecond: number;
  readonly latencyUs: LatencySummary;
  /** Only for mixed workloads. */
  readonly readLatencyUs: LatencySummary | null;
  readonly writeLatencyUs: LatencySummary | null;
  readonly latencyBuckets: readonly LatencyBucket[];
  /** By code. */
  readonly errors: Readonly<Record<string, number>>;
  readonly warmupErrors: number;
  readonly warmUp?: WarmUp | undefined;
  readonly connectionsLost: number;
  /** The sum over all nodes; null if one did not report its CPU time. */
  readonly serverCpu: CpuPerOperation | null;
  readonly generatorCpu: CpuPerOperation;
  /** Cores that the generator kept busy; it has one thread, so near 1 it is the bottleneck. */
  readonly generatorCores: number;
  readonly nodes: readonly NodeResult[];
  /** Round trips to the replicas per atomic operation, below 1 with batching; null if unknown or there were none. */
  readonly rounds?: number | null;
  /** Null for a closed loop. */
  readonly openLoop: OpenLoopResult | null;
}

export interface BenchResult {
  readonly format: typeof RESULT_FORMAT;
  readonly environment: Environment;
  readonly runs: readonly RunResult[];
}

/** The workload, the load and any settings that differ from the defaults. */
export function runName(settings: RunSettings, cluster: ClusterInfo): string {
  const parts = [`${settings.workload} ${settings.connections}×${settings.pipeline}`];
  if (settings.routed === true) parts.push('routed');
  if (settings.rate !== null) parts.push(`at ${settings.rate}/s`);
  if (cluster.fsync !== null && cluster.fsync !== 'always') parts.push(`fsync=${cluster.fsync}`);
  if (cluster.storage === 'memory') parts.push('memory');
  return parts.join(' ');
}
