/** `npm run bench -- compare etcd`: the same load on Quoral and on etcd, then a kill of each. See {@link etcdHelp}. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from '../../../src/client/index.js';
import { type EtcdSettings, etcdHelp, parseEtcdOptions } from '../../etcd/options.js';
import { formatEtcdComparison } from '../../etcd/report.js';
import { ETCD_COMPARISON_FORMAT, type EtcdComparison } from '../../etcd/result.js';
import type { Shell } from '../../harness/shell.js';
import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import { Payload } from '../../load/payload.js';
import { Workload } from '../../load/workload.js';
import { EtcdClient } from '../../protocols/etcd-client.js';
import { EtcdConnection } from '../../protocols/etcd-connection.js';
import { openEach } from '../../protocols/native-connection.js';
import type { Cluster } from '../../servers/cluster.js';
import { ETCD, leaderOf, MEMBERS, startEtcd } from '../../servers/etcd-group.js';
import { type ServerGroup, withServerGroup } from '../../servers/server-group.js';
import { programVersion } from '../../servers/server-process.js';
import { wrongAnswers } from '../faults/result.js';
import { victimsOf } from '../faults/script.js';
import { IN_FLIGHT_MAX } from '../faults/start-load.js';
import { comparisonChart, killChart } from './charts.js';
import { Contest, type Contestants } from './contest.js';
import { connectionSettings, nativeContestant } from './contestants.js';
import { type KillResult, measureKill, OPERATION_TIMEOUT_MS } from './kill-timeline.js';
import { isComplete } from './result.js';

interface Setup {
  readonly cluster: Cluster;
  readonly etcd: ServerGroup;
  readonly settings: EtcdSettings;
  readonly shell: Shell;
}

export async function compareWithEtcd(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, loads, dataParent, json, charts } = parseEtcdOptions(args);
  if (help) return { text: etcdHelp(), isComplete: true };
  const { shell } = host;
  const etcdVersion = programVersion(ETCD);
  // Fail on an unusable path now, not after minutes of measuring.
  if (charts !== undefined) await mkdir(charts, { recursive: true });
  shell.say(`starting etcd ${etcdVersion} with ${MEMBERS} members`);
  return withServerGroup(ETCD, dataParent, host, async (etcd) => {
    await startEtcd(etcd);
    shell.say(`starting ${MEMBERS} nodes`);
    const options = { size: MEMBERS, fsync: 'always', storage: 'log', dataParent } as const;
    return withCluster(options, host, async (cluster) => {
      const setup = { cluster, etcd, settings, shell };
      const result: EtcdComparison = {
        format: ETCD_COMPARISON_FORMAT,
        command: 'compare etcd',
        environment: host.environment(),
        settings,
        etcdVersion,
        loads: await new Contest('etcd', contestants(setup), settings, shell).run(loads),
        kills: { quoral: await killQuoralNode(setup), etcd: await killEtcdLeader(setup) },
      };
      if (charts !== undefined) {
        await writeFile(join(charts, 'etcd.svg'), comparisonChart(result));
        await writeFile(join(charts, 'kill.svg'), killChart(result));
      }
      const allRunning = cluster.problem === undefined && etcd.problem === undefined;
      return { text: formatEtcdComparison(result), result, json, isComplete: allRunning && isValid(result) };
    });
  });
}

function isValid({ loads, kills }: EtcdComparison): boolean {
  return (
    isComplete(loads) && Object.values(kills).every((kill) => kill.operations > 0 && wrongAnswers(kill) === 0)
  );
}

function contestants({ cluster, etcd, settings, shell }: Setup): Contestants<'etcd'> {
  const shared = connectionSettings(settings, shell);
  return {
    quoral: nativeContestant(cluster, settings, shell),
    etcd: {
      pids: etcd.pids,
      async connect(count, pipeline) {
        const addresses = settings.endpoints === 'leader' ? [await leaderOf(etcd)] : etcd.addresses;
        return openEach(addresses, count, (address) => new EtcdConnection(address, { ...shared, pipeline }));
      },
    },
  };
}

async function killQuoralNode(setup: Setup): Promise<KillResult> {
  const { cluster, shell } = setup;
  shell.say('killing one Quoral node under load');
  const client = await connect(cluster.addresses, {
    timeoutMs: OPERATION_TIMEOUT_MS,
    inFlightMax: IN_FLIGHT_MAX,
  });
  const { killed } = victimsOf(cluster.nodes);
  const kill = async () => {
    await killed.kill();
    cluster.forget(killed);
  };
  try {
    return await measureKill({ ...killLoad(setup), name: 'one Quoral node', client, kill });
  } finally {
    await client.close();
  }
}

async function killEtcdLeader(setup: Setup): Promise<KillResult> {
  const { etcd, shell } = setup;
  shell.say('killing the etcd leader under load');
  const leader = await leaderOf(etcd);
  const client = await EtcdClient.connect(etcd.addresses, OPERATION_TIMEOUT_MS, shell);
  try {
    return await measureKill({
      ...killLoad(setup),
      name: 'etcd leader',
      client,
      kill: () => etcd.kill(leader),
    });
  } finally {
    client.close();
  }
}

/** The same sequence of operations for both stores. */
function killLoad({ settings, shell }: Setup) {
  const { keys, seed, valueBytes, killRate, killDurationS } = settings;
  return {
    clock: shell.clock,
    source: new Workload({ workload: 'a', distribution: 'uniform', keys, seed }),
    payload: new Payload(valueBytes, seed),
    rate: killRate,
    durationS: killDurationS,
  };
}
