/** The command line of `npm run bench` without a subcommand. */
import { isUrlLike, parseUrl } from '../../../src/client/options/url.ts';
import { addressProblem, REPLICAS_MAX } from '../../../src/membership/config/cluster-config.ts';
import type { Address } from '../../../src/ports/network.ts';
import type { Arguments, Values } from '../../harness/options.ts';
import {
  decimal,
  integer,
  oneOf,
  option,
  optionalText,
  optionLines,
  parseOptions,
  toggle,
  usageError,
} from '../../harness/options.ts';
import {
  DATA,
  FSYNC,
  HELP,
  JSON_FILE,
  keyCount,
  maxWarmup,
  SEED,
  VALUE_SIZE,
} from '../../harness/shared-options.ts';
import type { Command } from '../../harness/suite.ts';
import type { WorkloadName } from '../../load/workload.ts';
import { WORKLOADS } from '../../load/workload.ts';
import { GET_SET_LOADS } from '../compare/loads.ts';
import { accessOf, LOGIN_OPTIONS } from './access.ts';
import type { RunSettings } from './result.ts';

const NATIVE_WORKLOADS = Object.entries(WORKLOADS).filter(([, shape]) => !shape.needsRedisProtocol);

const OPTIONS = {
  Cluster: {
    addresses: option(
      'nodes HOST:PORT,…',
      undefined,
      'use a running cluster instead of starting one; may be a URL',
      parseAddresses,
    ),
    tls: toggle('tls', 'use TLS; also between the nodes that it starts'),
    nodes: integer('cluster-size', 3, [1, 50], 'nodes to start'),
    fsync: FSYNC,
    storage: oneOf('storage ENGINE', 'log', ['log', 'memory'], 'log or memory'),
    dataParent: DATA,
  },
  'With --nodes': LOGIN_OPTIONS,
  Load: {
    workloads: option('workload NAME,…', 'get,set', 'workloads to run in order; see below', parseWorkloads),
    matrix: toggle('matrix', 'get and set at 50×1 and 16×16, then set at 256×1 with fsync=everysec'),
    keys: keyCount(100_000, 2 ** 32 - 1),
    distribution: oneOf(
      'distribution NAME',
      undefined,
      ['uniform', 'zipfian'],
      'uniform or zipfian (θ 0.99); zipfian for a, b and c',
    ),
    valueBytes: VALUE_SIZE,
    connections: integer('connections', 50, [1, 20_000], 'client connections, spread evenly over the nodes'),
    pipeline: integer('pipeline', 1, [1, 65_536], 'requests in flight per connection'),
    routed: toggle('routed', 'send each request to the key’s first replica, as the client library does'),
    rate: decimal('rate', undefined, [0.01], 'open loop: operations per second over all connections'),
    durationS: decimal('duration SECONDS', 10, [0.1], 'measured time per run'),
    warmupS: decimal('warmup SECONDS', 2, [0], 'unmeasured time before each run'),
    maxWarmupS: maxWarmup(30),
    r: integer('r', 0, [0, REPLICAS_MAX], 'read quorum; 0 for the cluster default'),
    w: integer('w', 0, [0, REPLICAS_MAX], 'write quorum; 0 for the cluster default'),
    seed: SEED,
    skipsPreload: toggle('no-preload', 'skip writing the keys; reuse the data of an earlier run'),
  },
  Report: {
    json: JSON_FILE,
    compare: optionalText('compare FILE', 'compare with a result saved by --json'),
    help: HELP,
  },
};

export type ThroughputOptions = ReturnType<typeof parseThroughputOptions>;

export function mainHelp(commands: readonly Command[]): string[] {
  return [
    'Usage: npm run bench -- [options]',
    ...commands.map(({ name, summary }) => `       npm run bench -- ${name} [options]`.padEnd(50) + summary),
    '',
    'Measures throughput, latency and CPU time of a temporary cluster, or of a running one.',
    'Each subcommand has its own --help.',
    ...optionLines(OPTIONS),
    '',
    'Workloads:',
    ...NATIVE_WORKLOADS.map(
      ([name, { about, distribution = 'uniform' }]) => `  ${name.padEnd(9)} ${about} (${distribution})`,
    ),
    '',
    'Examples:',
    '  npm run bench -- --matrix --json before.json',
    '  npm run bench -- --matrix --compare before.json',
    '  npm run bench -- --nodes 127.0.0.1:7400,127.0.0.1:7401 --workload a --rate 5000',
  ];
}

/** @throws KvError `BAD_REQUEST` for an unknown or invalid option. */
export function parseThroughputOptions(args: readonly string[]) {
  const { given, values } = parseOptions(OPTIONS, args);
  const conflict = ['workload', 'connections', 'pipeline', 'rate', 'fsync'].find((flag) => flag in given);
  if (values.matrix && conflict) throw usageError(`--matrix cannot be combined with --${conflict}`);
  const runOf = (workload: WorkloadName) => runSettings(workload, values, given);
  const runs = values.matrix
    ? GET_SET_LOADS.map(({ workload, connections, pipeline }) => ({
        ...runOf(workload),
        connections,
        pipeline,
      }))
    : values.workloads.map(runOf);
  return { ...values, access: accessOf(given), runs };
}

/** The run with fsync=everysec that the matrix makes on a cluster of its own. */
export function matrixEverysecRun(base: RunSettings): RunSettings {
  return { ...base, workload: 'set', connections: 256, pipeline: 1 };
}

function runSettings(workload: WorkloadName, values: Values<typeof OPTIONS>, given: Arguments): RunSettings {
  const { connections, valueBytes, pipeline, rate = null, durationS, warmupS, r, w, seed } = values;
  const shape = WORKLOADS[workload];
  return {
    workload,
    distribution: values.distribution ?? shape.distribution ?? 'uniform',
    keys: shape.keys ?? values.keys,
    connections: 'connections' in given ? connections : (shape.connections ?? connections),
    valueBytes,
    pipeline,
    rate,
    durationS,
    warmupS,
    maxWarmupS: values.maxWarmupS,
    r,
    w,
    seed,
    ...(values.routed && { routed: true }),
  };
}

function parseWorkloads(list: string): WorkloadName[] {
  const known = NATIVE_WORKLOADS.map(([name]) => name);
  const unknown = list.split(',').find((name) => !known.includes(name));
  if (unknown === undefined) return list.split(',') as WorkloadName[];
  throw usageError(`--workload must be one or more of ${known.join(', ')}, not "${unknown}"`);
}

function parseAddresses(list: string): readonly Address[] {
  if (isUrlLike(list)) return parseUrl(list).addresses;
  const problem = list
    .split(',')
    .map((address) => addressProblem(address))
    .find(Boolean);
  if (problem === undefined) return list.split(',');
  throw usageError(`--nodes: ${problem}`);
}
