/** `npm run bench -- heavy`: a node's memory, and the delay of another client's GET, under each of `loads.ts`. Linux only. */
import { readFileSync, writeFileSync } from 'node:fs';
import { definite, messageOf } from '../../../src/base/errors.js';
import { pause } from '../../../src/ports/pause.js';
import { GivenOptions, groupLines, type OptionSpecs, SHARED_SPECS } from '../../harness/options.js';
import type { Shell } from '../../harness/shell.js';
import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import { grouped, textTable } from '../../harness/table.js';
import type { Cluster } from '../../servers/cluster.js';
import { freeAddress } from '../../servers/free-ports.js';
import { preciseGroupCpuUs } from '../../servers/process-cpu.js';
import { environmentLine } from '../throughput/report.js';
import { Clients } from './clients.js';
import { HEAVY_LOADS, type HeavyLoad } from './loads.js';

const PROBE_PAUSE_MS = 5;

const SPECS: OptionSpecs = {
  nodes: { group: 'cluster', value: 'N', fallback: '3', help: 'nodes to start' },
  kvd: SHARED_SPECS.kvd,
  data: SHARED_SPECS.data,
  loads: { group: 'load', value: 'NAMES', help: 'the loads to run, separated by commas (default: all)' },
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

const HELP = [
  'Usage: npm run bench -- heavy [options]',
  '',
  'Runs each heavy load on a new cluster with --max-memory 512MiB. Reports the peak resident size of any node,',
  "and the most CPU time that the loaded node spent during another client's GET.",
  ...groupLines(SPECS, { cluster: 'Cluster', load: 'Load', report: 'Report' }),
];

interface HeavyResult {
  readonly peakMib: number;
  readonly delayCpuMs: number;
  readonly elapsedMs: number;
  readonly receivedMb: number;
  readonly outcome: string;
}

export async function heavy(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const given = new GivenOptions(SPECS, args);
  const { help, settings, dataParent, json } = given.withSettings({ nodes: given.integer('nodes', 1, 20) });
  if (help) return { text: `${HELP.join('\n')}\n`, isComplete: true };
  const [kvd, known] = [given.kvd(), Object.keys(HEAVY_LOADS)];
  const names = given.text('loads')?.split(',') ?? known;
  if (!names.every((name) => known.includes(name)))
    throw definite('BAD_REQUEST', `--loads takes ${known.join(', ')}`);
  const common = { size: settings.nodes, dataParent, kvd, flags: ['--max-memory', '512MiB'] };
  const loads: (HeavyResult & { name: string })[] = [];
  for (const name of names) {
    host.shell.say(name);
    const options = { ...common, fsync: 'everysec', storage: 'log', http: [await freeAddress()] } as const;
    loads.push({
      name,
      ...(await withCluster(options, host, (cluster) => measure(HEAVY_LOADS[name]!, cluster, host.shell))),
    });
  }
  const environment = host.environment();
  const table = textTable([
    ['load', 'peak RSS, MiB', 'GET delay, CPU ms', 'elapsed ms', 'received MB', 'outcome'],
    ...loads.map((load) => [
      load.name,
      ...[load.peakMib, load.delayCpuMs, load.elapsedMs, load.receivedMb].map(grouped),
      load.outcome,
    ]),
  ]);
  const text = `${[environmentLine(environment), '', ...table].join('\n')}\n`;
  const result = { format: 1, command: 'heavy', environment, settings, loads };
  return { text, result, json, isComplete: loads.every(({ outcome }) => outcome === 'ok') };
}

async function measure(load: HeavyLoad, cluster: Cluster, { clock }: Shell): Promise<HeavyResult> {
  const [address, http] = [cluster.addresses[0]!, cluster.options.http![0]!];
  const [clients, other] = [new Clients(address, http), new Clients(address, http)];
  const loaded = cluster.pids.slice(0, 1);
  try {
    const probe = other.open();
    await other.run([['SET', 'probe', '1']], probe);
    await load.prepare?.(clients);
    // Resets the peak resident size.
    for (const pid of cluster.pids) writeFileSync(`/proc/${pid}/clear_refs`, '5');
    const [startMs, startBytes] = [clock.monotonicMs(), clients.receivedBytes];
    let [outcome, probeProblem]: (string | undefined)[] = [];
    void load
      .run(clients)
      .then(() => 'ok', messageOf)
      .then((text) => (outcome = text));
    let delayCpuMs = 0;
    while (outcome === undefined) {
      await pause(clock, PROBE_PAUSE_MS);
      const beforeUs = preciseGroupCpuUs(loaded) ?? 0;
      await other
        .run([['GET', 'probe']], probe)
        .catch((error) => (probeProblem = `GET: ${messageOf(error)}`));
      delayCpuMs = Math.max(delayCpuMs, ((preciseGroupCpuUs(loaded) ?? 0) - beforeUs) / 1000);
    }
    return {
      peakMib: Math.max(0, ...cluster.pids.map(peakMibOf)),
      delayCpuMs,
      elapsedMs: clock.monotonicMs() - startMs,
      receivedMb: (clients.receivedBytes - startBytes) / 1e6,
      outcome: cluster.problem === undefined ? (probeProblem ?? outcome) : 'a node ended',
    };
  } finally {
    clients.close();
    other.close();
  }
}

function peakMibOf(pid: number): number {
  return Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1] ?? 0) / 1024;
}
