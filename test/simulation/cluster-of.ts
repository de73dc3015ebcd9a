/** Builds the machines and the network of a run from its options. No node is started yet. */
import type { NodeOptions } from '../../src/node/options.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { Regions } from '../support/regions.ts';
import { backupOptionsOf } from './backup-taker.ts';
import { distancesOf } from './distances.ts';
import { orderedOptionsOf } from './listings/workload.ts';
import { type SimulationOptions, TINY_CACHE_BYTES } from './options.ts';
import { outageOptionsOf } from './outages/workload.ts';
import { pageOptionsOf } from './pages/page-watch.ts';
import { largeOptionsOf } from './transactions/large.ts';
import { watchLimitsOf } from './watches.ts';

/** The size of the last node's disk, in runs that fill it. */
const DISK_BYTES = 1024 * 1024 * 1024;

export function clusterOf(
  options: SimulationOptions,
  observers: Pick<ClusterOptions, 'audit' | 'onLog'>,
): Cluster {
  const { seed, delayMs, latencyMs } = options;
  const cluster = new Cluster({
    ...observers,
    seed,
    nodes: [],
    pageCacheShare: 0.5,
    coldPeriodMs: 500,
    options: nodeOptionsOf(options),
    delayMs,
  });
  const regions = latencyMs === undefined ? undefined : new Regions(seed, latencyMs);
  for (const [i, weight] of options.weights.slice(0, options.nodes).entries())
    cluster.add(String.fromCharCode(97 + i), { weight, ...(regions && { zone: regions.zoneOf(i) }) });
  cluster.network.distanceMs = regions && distancesOf(regions, cluster.names, seed);
  for (const disk of cluster.names.map((name) => cluster.disk(name)))
    disk.engineOptions = { groupEntriesMax: options.groupEntriesMax };
  const lastDisk = cluster.disk(cluster.names.at(-1)!);
  if (options.faults.includes('no-room')) lastDisk.limitTo(DISK_BYTES);
  if (seed % 5 < 2) cluster.believeOwnClocks();
  return cluster;
}

function nodeOptionsOf(options: SimulationOptions): Partial<NodeOptions> {
  const { replicas, fsync, cacheBytes, tombstoneGraceMs, hintsMax, requestsMax, rememberedMax } = options;
  return {
    replicas,
    fsync,
    cacheBytes,
    cachedRecordBytesMax: cacheBytes === TINY_CACHE_BYTES ? cacheBytes / 2 : undefined,
    tombstoneGraceMs,
    hintsMax,
    requestsMax,
    rememberedMax,
    watchLimits: watchLimitsOf(options),
    ...orderedOptionsOf(options),
    ...pageOptionsOf(options),
    ...largeOptionsOf(options),
    ...outageOptionsOf(options),
    ...backupOptionsOf(options),
    ...options.limits,
  };
}
