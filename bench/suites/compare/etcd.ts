/** `npm run bench -- compare etcd` */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from '../../../src/client/index.ts';
import type { Host } from '../../harness/host.ts';
import type { Arguments, Settings } from '../../harness/options.ts';
import { decimal, integer, mapped, oneOf, optionalText, unsaved, usageError } from '../../harness/options.ts';
import { DATA, maxWarmup } from '../../harness/shared-options.ts';
import type { Shell } from '../../harness/shell.ts';
import { defineSuite } from '../../harness/suite.ts';
import { duration, grouped, latencyColumns, table } from '../../harness/table.ts';
import { Payload } from '../../load/payload.ts';
import { transactionSize, WORKLOADS, Workload } from '../../load/workload.ts';
import { connectionSettings, openEach } from '../../protocols/connection.ts';
import { EtcdClient } from '../../protocols/etcd-client.ts';
import { EtcdConnection } from '../../protocols/etcd-connection.ts';
import { ETCD_VALUE_BYTES_MAX, transactionValueBytesMax } from '../../protocols/etcd-messages.ts';
import type { Cluster } from '../../servers/cluster.ts';
import { ETCD, leaderOf, MEMBERS, startEtcd } from '../../servers/etcd-group.ts';
import { cacheFiles } from '../../servers/page-cache.ts';
import type { ServerGroup } from '../../servers/server-group.ts';
import { programVersion } from '../../servers/server-process.ts';
import { IN_FLIGHT_MAX } from '../faults/phased-load.ts';
import { FAILURE_COLUMNS, phaseNotes } from '../faults/report.ts';
import { isPhaseCorrect } from '../faults/result.ts';
import { victimsOf } from '../faults/script.ts';
import { comparisonChart, killChart, STORES } from './charts.ts';
import type { Contestant } from './contest.ts';
import { runContest } from './contest.ts';
import { nativeContestant } from './contestants.ts';
import type { KillResult } from './kill-timeline.ts';
import { measureKill, OPERATION_TIMEOUT_MS } from './kill-timeline.ts';
import { GET_SET_LOADS, TRANSACTION_LOADS } from './loads.ts';
import { type ComparisonSettings, loadOptions } from './options.ts';
import { formatLoad, legendLines, methodLine } from './report.ts';
import type { Load } from './result.ts';
import { isComplete } from './result.ts';

const LOAD = loadOptions([...GET_SET_LOADS, ...TRANSACTION_LOADS]);
const CACHE_AGAIN_MS = 15_000;
const ETCD_VALUE_SIZE = integer('value-size BYTES', 100, [0, ETCD_VALUE_BYTES_MAX], 'value size');

const OPTIONS = {
  Load: {
    ...LOAD,
    loads: unsaved(mapped(LOAD.loads, fittingLoads)),
    valueBytes: ETCD_VALUE_SIZE,
    maxWarmupS: maxWarmup(120),
  },
  'Kill test': {
    killRate: decimal('kill-rate', 1000, [20, 10_000], 'operations per second, half of them gets'),
    killDurationS: decimal(
      'kill-duration',
      6,
      [1, 60],
      'measured seconds per store; the kill comes after a third',
    ),
  },
  Servers: {
    dataParent: DATA,
    /** The kill test always connects to all members. */
    endpoints: oneOf('endpoints WHICH', 'leader', ['leader', 'all'], 'etcd members to load: leader or all'),
  },
  Report: { charts: unsaved(optionalText('charts DIR', 'write etcd.svg and kill.svg to this directory')) },
};

type EtcdSettings = Settings<typeof OPTIONS>;

interface ContestantSettings extends ComparisonSettings, Pick<EtcdSettings, 'endpoints'> {
  readonly dataParent: string;
  readonly kvd?: string | undefined;
}

export const etcdSuite = defineSuite({
  name: 'compare etcd',
  summary: 'the same load on etcd, then a kill of each',
  about: `
Runs the same load on three Quoral nodes and on three etcd members, in alternating turns, each over
its native protocol. Both fsync before they acknowledge a write, and both serve linearizable reads.
Then kills the etcd leader and one Quoral node with SIGKILL under a constant load, and reports the
longest gap between responses. Requires etcd on the PATH (tested with 3.4 and 3.7). Both stores run on
loopback with temporary data.`,
  options: OPTIONS,

  async run(settings, host) {
    const { shell, environment } = host;
    const { charts } = settings;
    const etcdVersion = programVersion(ETCD);
    // Fail on an unusable path now, not after minutes of measuring.
    if (charts !== undefined) await mkdir(charts, { recursive: true });
    const { etcd, cluster, contestants } = await startContestants(settings, host);
    const loads = await runContest('etcd', contestants, settings, shell);
    const kills = {
      quoral: await host.scoped(() => killQuoralNode(cluster, settings, host)),
      etcd: await host.scoped(() => killEtcdLeader(etcd, settings, host)),
    };
    const result = { etcdVersion, loads, kills };
    if (charts !== undefined) {
      await writeFile(join(charts, 'etcd.svg'), comparisonChart({ ...result, settings, environment }));
      await writeFile(join(charts, 'kill.svg'), killChart({ ...result, settings, environment }));
    }
    return result;
  },

  isComplete: ({ loads, kills }) => isComplete(loads) && Object.values(kills).every(isPhaseCorrect),

  report(result, settings) {
    const endpoints = settings.endpoints === 'leader' ? 'the leader' : 'all members';
    const kills = STORES.map((store) => result.kills[store]);
    return [
      `Quoral: three nodes, fsync always. etcd ${result.etcdVersion}: three members, gRPC to ${endpoints}. Linearizable reads.`,
      methodLine(settings),
      ...result.loads.flatMap((load) => ['', ...formatLoad(load, 'etcd')]),
      '',
      ...table(kills, [
        [`kill -9 at ${grouped(settings.killRate)} ops/s`, (kill) => `  ${kill.name}`],
        ['longest gap', (kill) => duration(kill.longestGapMs * 1000)],
        ...latencyColumns('p50', 'p99', 'max'),
        ['succeeded', (kill) => grouped(kill.operations)],
        ...FAILURE_COLUMNS,
      ]),
      ...kills.flatMap(phaseNotes),
      '',
      ...legendLines('etcd'),
      '16×16: 16 connections with 16 requests in flight on each.',
      'txn-N: one transaction that writes N keys; MULTI and EXEC over the Redis protocol for Quoral, Txn for etcd.',
      'longest gap: the longest time without a successful response after the kill. Latencies in the kill test cover',
      'successful operations, from their scheduled start. Both clients retry reads, and neither resends an indeterminate write.',
    ];
  },
});

/** Leaves out the transactions that are too large for the gRPC client, unless `--only` asks for one. */
function fittingLoads(loads: readonly Load[], given: Arguments): Load[] {
  const valueBytes = ETCD_VALUE_SIZE.read(given);
  return loads.filter(({ workload }) => {
    const size = transactionSize(WORKLOADS[workload].writeKind);
    if (size === 0 || valueBytes <= transactionValueBytesMax(size)) return true;
    if (given.only === undefined) return false;
    throw usageError(`--value-size must be at most ${transactionValueBytesMax(size)} for ${workload}`);
  });
}

/** Starts both stores, which fsync before they reply. */
async function startContestants(settings: ContestantSettings, host: Host) {
  const { shell } = host;
  const { dataParent, kvd } = settings;
  shell.say(`starting etcd with ${MEMBERS} members`);
  const etcd = await host.serverGroup(ETCD, dataParent);
  await startEtcd(etcd);
  shell.say(`starting ${MEMBERS} nodes`);
  const cluster = await host.startCluster({ nodes: MEMBERS, dataParent, kvd });
  const contestants = {
    quoral: nativeContestant(cluster, settings, shell),
    etcd: etcdContestant(etcd, settings),
  };
  return { etcd, cluster, contestants };
}

function etcdContestant(etcd: ServerGroup, settings: ContestantSettings): Contestant {
  const shared = connectionSettings(settings, etcd.shell);
  const { clock } = etcd.shell;
  let cachedAtMs = clock.monotonicMs();
  return {
    pids: etcd.pids,
    async connect(count, pipeline) {
      // etcd reads through the page cache, and some systems drop idle pages although memory is free. This works only on Linux.
      if (clock.monotonicMs() - cachedAtMs > CACHE_AGAIN_MS) {
        await cacheFiles([etcd.directory]).catch(() => {});
        cachedAtMs = clock.monotonicMs();
      }
      const addresses = settings.endpoints === 'leader' ? [await leaderOf(etcd)] : etcd.addresses;
      return openEach(addresses, count, (address) => new EtcdConnection(address, { ...shared, pipeline }));
    },
  };
}

async function killQuoralNode(cluster: Cluster, settings: EtcdSettings, host: Host): Promise<KillResult> {
  host.shell.say('killing one Quoral node under load');
  const limits = { timeoutMs: OPERATION_TIMEOUT_MS, inFlightMax: IN_FLIGHT_MAX };
  const client = host.closing(await connect(cluster.addresses, limits));
  const { killed } = victimsOf(cluster.nodes);
  const kill = () => killed.kill().then(() => cluster.forget(killed));
  return measureKill({ ...killLoad(settings, host.shell), name: 'one Quoral node', client, kill });
}

async function killEtcdLeader(etcd: ServerGroup, settings: EtcdSettings, host: Host): Promise<KillResult> {
  host.shell.say('killing the etcd leader under load');
  const leader = await leaderOf(etcd);
  const client = host.closing(await EtcdClient.connect(etcd.addresses, OPERATION_TIMEOUT_MS, host.shell));
  const kill = () => etcd.kill(leader);
  return measureKill({ ...killLoad(settings, host.shell), name: 'etcd leader', client, kill });
}

/** The same sequence of operations for both stores. */
function killLoad(settings: EtcdSettings, shell: Shell) {
  const { keys, seed, valueBytes, killRate, killDurationS } = settings;
  return {
    clock: shell.clock,
    source: new Workload({ workload: 'a', keys, seed }),
    payload: new Payload(valueBytes, seed),
    rate: killRate,
    durationS: killDurationS,
  };
}
