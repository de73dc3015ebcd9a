/** The command line of the load generator: one table serves parsing and `--help`. */
import { tmpdir } from 'node:os';
import { definite } from '../../../src/base/errors.js';
import { REPLICAS_MAX } from '../../../src/membership/cluster-config.js';
import type { Address } from '../../../src/ports/network.js';
import { GivenOptions, groupLines, type OptionSpecs, SHARED_SPECS } from '../../harness/options.js';
import { type Distribution, WORKLOADS, type WorkloadName } from '../../load/workload.js';
import type { ClusterOptions, Storage } from '../../servers/cluster.js';
import { ACCESS_SPECS, accessOf, type BenchAccess } from './access.js';
import type { RunSettings } from './result.js';

/** What the command line asks for. */
export interface BenchOptions {
  readonly help: boolean;
  /** Nodes of a cluster that runs already; undefined: start one. */
  readonly nodes: readonly Address[] | undefined;
  readonly access: BenchAccess;
  readonly preload: boolean;
  readonly matrix: boolean;
  readonly cluster: ClusterOptions;
  readonly runs: readonly RunSettings[];
  /** Where to save the result: a file, or `-` for standard output. */
  readonly json: string | undefined;
  /** A saved result to compare with. */
  readonly compare: string | undefined;
}

const NATIVE_WORKLOADS = Object.entries(WORKLOADS).filter(([, shape]) => !shape.needsRedisProtocol);

const SPECS: OptionSpecs = {
  nodes: {
    group: 'cluster',
    value: 'HOST:PORT,…',
    help: 'use a running cluster instead of starting one; may be a URL',
  },
  ...ACCESS_SPECS,
  'cluster-size': { group: 'cluster', value: 'N', fallback: '3', help: 'nodes to start' },
  fsync: SHARED_SPECS.fsync,
  storage: { group: 'cluster', value: 'ENGINE', fallback: 'log', help: 'log, level or memory' },
  data: SHARED_SPECS.data,
  workload: {
    group: 'load',
    value: 'NAME,…',
    fallback: 'get,set',
    help: 'workloads to run in order; see below',
  },
  matrix: {
    group: 'load',
    help: 'get and set at 50×1 and 16×16, then set at 256×1 with fsync=always',
  },
  keys: { group: 'load', value: 'N', fallback: '100000', help: 'number of keys' },
  distribution: { group: 'load', value: 'NAME', help: 'uniform or zipfian (θ 0.99); zipfian for a, b and c' },
  'value-size': SHARED_SPECS.valueSize,
  connections: {
    group: 'load',
    value: 'N',
    fallback: '50',
    help: 'client connections, spread evenly over the nodes',
  },
  pipeline: { group: 'load', value: 'N', fallback: '1', help: 'requests in flight per connection' },
  routed: {
    group: 'load',
    help: 'send each request to the key’s first replica, as the client library does',
  },
  rate: { group: 'load', value: 'N', help: 'open loop: operations per second over all connections' },
  duration: { group: 'load', value: 'SECONDS', fallback: '10', help: 'measured time per run' },
  warmup: { group: 'load', value: 'SECONDS', fallback: '2', help: 'unmeasured time before each run' },
  r: { group: 'load', value: 'N', fallback: '0', help: 'read quorum; 0 for the cluster default' },
  w: { group: 'load', value: 'N', fallback: '0', help: 'write quorum; 0 for the cluster default' },
  seed: SHARED_SPECS.seed,
  'no-preload': { group: 'load', help: 'skip writing the keys; reuse the data of an earlier run' },
  json: SHARED_SPECS.json,
  compare: { group: 'report', value: 'FILE', help: 'compare with a result saved by --json' },
  help: SHARED_SPECS.help,
};

const GROUP_TITLES = { cluster: 'Cluster', access: 'With --nodes', load: 'Load', report: 'Report' } as const;

export function helpText(): string {
  const lines = [
    'Usage: npm run bench -- [options]',
    '       npm run bench -- faults [options]          latency while nodes fail and restart',
    '       npm run bench -- healing [options]         cost of hints, anti-entropy and Merkle trees',
    '       npm run bench -- moving [options]          cost of adding, removing and replacing a node',
    '       npm run bench -- overload [options]        behaviour above peak throughput',
    '       npm run bench -- http [options]            HTTP compared with the native protocol',
    '       npm run bench -- scale [options]           scans, deletes and repair at millions of keys',
    '       npm run bench -- collections [options]     hashes, sets, sorted sets and lists by size',
    '       npm run bench -- heavy [options]           memory and delays under very large requests',
    '       npm run bench -- watch [options]           latency from a write to 10,000 watchers',
    '       npm run bench -- compare etcd [options]    the same load on etcd, then a kill of each',
    '       npm run bench -- compare redis [options]   the same load on Redis',
    '       npm run bench -- compare build [options]   the same load on another build',
    '',
    'Measures throughput, latency and CPU time of a temporary cluster, or of a running one.',
    'Each subcommand has its own --help.',
  ];
  lines.push(...groupLines(SPECS, GROUP_TITLES));
  lines.push('', 'Workloads:');
  for (const [name, { about, distribution }] of NATIVE_WORKLOADS) {
    lines.push(`  ${name.padEnd(9)} ${about} (${distribution})`);
  }
  lines.push('', 'Examples:');
  lines.push('  npm run bench -- --matrix --json before.json');
  lines.push('  npm run bench -- --matrix --compare before.json');
  lines.push('  npm run bench -- --nodes 127.0.0.1:7400,127.0.0.1:7401 --workload a --rate 5000');
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` saying which option is wrong, and what it may be. */
export function parseOptions(args: readonly string[]): BenchOptions {
  const given = new GivenOptions(SPECS, args);
  const matrix = given.isSet('matrix');
  const access = accessOf(given);
  return {
    help: given.isSet('help'),
    nodes: access.url?.addresses ?? given.addresses('nodes'),
    access,
    preload: !given.isSet('no-preload'),
    matrix,
    cluster: clusterOptions(given),
    runs: matrix ? matrixRuns(given) : workloadNames(given).map((name) => runSettings(given, name)),
    json: given.text('json'),
    compare: given.text('compare'),
  };
}

/** The run with fsync=always that the matrix makes on a cluster of its own. */
export function matrixSyncRun(base: RunSettings): RunSettings {
  return { ...base, workload: 'set', connections: 256, pipeline: 1 };
}

function matrixRuns(given: GivenOptions): RunSettings[] {
  for (const name of ['workload', 'connections', 'pipeline', 'rate', 'fsync']) {
    if (given.isExplicit(name)) throw definite('BAD_REQUEST', `--matrix cannot be combined with --${name}`);
  }
  const runs: RunSettings[] = [];
  for (const [connections, pipeline] of [
    [50, 1],
    [16, 16],
  ] as const) {
    for (const workload of ['get', 'set'] as const) {
      runs.push({ ...runSettings(given, workload), connections, pipeline });
    }
  }
  return runs;
}

function clusterOptions(given: GivenOptions): ClusterOptions {
  return {
    size: given.integer('cluster-size', 1, 50),
    fsync: given.fsync(),
    storage: given.oneOf<Storage>('storage', ['log', 'level', 'memory']),
    dataParent: given.text('data') ?? tmpdir(),
  };
}

function workloadNames(given: GivenOptions): WorkloadName[] {
  const known = NATIVE_WORKLOADS.map(([name]) => name);
  const names = given.text('workload')!.split(',');
  for (const name of names) {
    if (!known.includes(name)) {
      throw definite('BAD_REQUEST', `--workload must be one or more of ${known.join(', ')}, not "${name}"`);
    }
  }
  return names as WorkloadName[];
}

function runSettings(given: GivenOptions, workload: WorkloadName): RunSettings {
  const usual = WORKLOADS[workload];
  return {
    workload,
    distribution: given.isExplicit('distribution')
      ? given.oneOf<Distribution>('distribution', ['uniform', 'zipfian'])
      : usual.distribution,
    keys: usual.keys ?? given.integer('keys', 1, 2 ** 32 - 1),
    valueBytes: given.valueBytes(),
    connections: given.isExplicit('connections')
      ? given.integer('connections', 1, 20_000)
      : (usual.connections ?? given.integer('connections', 1, 20_000)),
    pipeline: given.integer('pipeline', 1, 65_536),
    rate: given.isExplicit('rate') ? given.number('rate', 0.01) : null,
    durationS: given.number('duration', 0.1),
    warmupS: given.number('warmup', 0),
    r: given.integer('r', 0, REPLICAS_MAX),
    w: given.integer('w', 0, REPLICAS_MAX),
    seed: given.seed(),
    ...(given.isSet('routed') && { routed: true }),
  };
}
