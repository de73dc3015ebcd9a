/** `npm run bench -- collections` */
import type { Host } from '../../harness/host.ts';
import { decimal, integer, option, type Settings, toggle, usageError } from '../../harness/options.ts';
import { DATA, FSYNC, KVD, nodeCount, SEED, selection } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { duration, grouped, shown, textTable } from '../../harness/table.ts';
import { type CollectionCosts, measureAppends, measureHashLoads, measureType, type Router } from './loads.ts';
import type { Cost } from './meter.ts';
import { sizeTables } from './report.ts';
import { quoralRouters, redisRouter } from './stores.ts';
import { WORKLOADS } from './workloads.ts';

/** A sorted set of this many elements is within the default size limit of a collection. */
const ELEMENTS_MAX = 5_000_000;

const OPTIONS = {
  Cluster: {
    nodes: nodeCount(3),
    fsync: FSYNC,
    dataParent: DATA,
    kvd: KVD,
    isAlone: toggle('alone', 'do not measure Redis'),
  },
  Load: {
    types: selection(
      'TYPES',
      'type',
      WORKLOADS.map(({ type }) => type),
      'measure only these types',
    ),
    sizes: option('sizes N,N', '10,1000,100000,1000000', 'elements per collection', sizesOf),
    depth: integer('pipeline', 100, [2, 10_000], 'commands per pipeline or transaction'),
    durationS: decimal('duration SECONDS', 0.7, [0.01], 'measured time per figure'),
    warmupS: decimal('warmup SECONDS', 0.2, [0], 'unmeasured time before each figure'),
    sustainS: decimal('sustain SECONDS', 0, [0], 'time for a long run of scattered HSETs'),
    appendBytes: integer('append-size BYTES', 1_000_000, [1, 8_000_000], 'size of the value for APPEND'),
    seed: SEED,
  },
};

export const collectionsSuite = defineSuite({
  name: 'collections',
  summary: 'hashes, sets, sorted sets and lists by size',
  about: `
Measures reads and a write on a hash, a set, a sorted set and a list of each size, one at a time and
pipelined, and then APPENDs to a large string. SADD alternates with SREM, and RPUSH with LPOP.
One Redis connection drives a replica of the key and, with more than three nodes, a non-replica.
If redis-server is installed, a primary with two replicas gets the same load, with WAIT 1 after writes.`,
  options: OPTIONS,

  async run(settings, host) {
    const quoral = await host.scoped(async () => {
      host.shell.say(`starting ${settings.nodes} nodes`);
      const routers = await quoralRouters(host, settings);
      // The nodes compile their code while they run, so the first collections do not count.
      await measureType(WORKLOADS[0]!, routers, { ...settings, sizes: [10, 1000] });
      const measured = await measureStore('Quoral', routers, settings, host);
      return { ...measured, appends: await measureAppends(routers[0]!, settings) };
    });
    const router = settings.isAlone ? undefined : await redisRouter(host, settings.dataParent);
    const redis = router && (await measureStore('Redis', [router], settings, host));
    return {
      collections: quoral.byRouter[0]!,
      nonReplica: quoral.byRouter[1] ?? [],
      redis: redis?.byRouter[0] ?? [],
      hashLoads: [...quoral.hashLoads, ...(redis?.hashLoads ?? [])],
      appends: quoral.appends,
    };
  },

  report: (
    { collections, nonReplica, redis, hashLoads, appends },
    { nodes, fsync, depth, durationS, appendBytes },
  ) => [
    `${nodes} nodes, fsync ${fsync}, one connection, pipelines of ${depth}, ${durationS} s per figure; median latency, CPU and bytes of all servers`,
    '',
    ...sizeTables('Quoral through a replica', collections),
    ...sizeTables('Quoral through a non-replica', nonReplica),
    ...sizeTables('Redis', redis),
    ...textTable([
      ['pipelined HSETs', 'per second', 'latency', 'CPU/command', 'bytes/command'],
      ...hashLoads.map((row) => [
        `${row.store}: ${row.load}`,
        grouped(row.perSecond),
        ...cellsOf(row),
        shown(row.writtenBytes, grouped),
      ]),
    ]),
    '',
    ...textTable([
      [`APPEND to ${grouped(appendBytes)} bytes`, 'latency', 'CPU/command'],
      ['one', ...cellsOf(appends.sequential)],
      [`${depth} pipelined`, ...cellsOf(appends.pipelined)],
      [`${depth} in MULTI`, ...cellsOf(appends.transaction)],
    ]),
  ],
});

async function measureStore(
  store: string,
  routers: readonly Router[],
  settings: Settings<typeof OPTIONS>,
  host: Host,
) {
  const byRouter = routers.map((): CollectionCosts[] => []);
  for (const workload of WORKLOADS.filter(({ type }) => settings.types.includes(type))) {
    host.shell.say(`${store}: ${workload.type}`);
    for (const [i, costs] of (await measureType(workload, routers, settings)).entries())
      byRouter[i]!.push(...costs);
  }
  const hashLoads = settings.types.includes('hash') ? await measureHashLoads(routers[0]!, settings) : [];
  return { byRouter, hashLoads: hashLoads.map((row) => ({ store, ...row })) };
}

function cellsOf({ latencyUs, cpuUs }: Cost): string[] {
  return [duration(latencyUs), shown(cpuUs, duration)];
}

function sizesOf(text: string): number[] {
  const sizes = text.split(',').map(Number);
  if (sizes.every((size) => Number.isInteger(size) && size >= 1 && size <= ELEMENTS_MAX))
    return [...new Set(sizes)];
  throw usageError(`--sizes must be integers from 1 to ${ELEMENTS_MAX}, not "${text}"`);
}
